{{- /*
The cluster must shrink before the StatefulSet does, and must survive the rolling update. If this hook fails, Helm changes nothing and no pod stops.
It runs even if replicaCount is unchanged, because a failed upgrade may have left the cluster with another size.

A rollback runs the hook as it was rendered at the time, and Argo CD renders it without lookups, so the job itself must find out whether the
release exists. Members cannot start without the ConfigMap with the size, so there is nothing to protect until that has been created.
*/ -}}
{{- $flags := list "--if-exists=/etc/etcd/release/size" "--atomic" (print "--rolling-update=" (ne .Values.updateStrategy.type "OnDelete")) -}}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "etcd.metadata" (list $ "-resize" "resize") | nindent 2 }}
  annotations:
    helm.sh/hook: {{ if not (include "etcd.bootstraps" .) }}pre-upgrade,{{ end }}pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  {{- /* One retry covers an election. The deadline keeps a pod that starts late from resizing after Helm has given up. */}}
  backoffLimit: 1
  activeDeadlineSeconds: {{ mul 2 .Values.jobs.timeoutSeconds | add 60 }}
  template:
    {{- include "etcd.pod" (list $ "resize" .Values.jobs) | nindent 4 }}
      restartPolicy: Never
      containers: {{- include "etcd.resizeContainer" (list $ (include "etcd.clientURL" .) $flags) | nindent 8 }}
            - {name: release, mountPath: /etc/etcd/release, readOnly: true}
      volumes:
        - name: root
          secret: {secretName: {{ include "etcd.tlsSecret" (list $ "root") | quote }}, optional: true}
        - name: release
          configMap: {name: {{ include "etcd.fullname" . }}-size, optional: true}
