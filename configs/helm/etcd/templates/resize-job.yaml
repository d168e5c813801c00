{{- /*
The cluster must shrink before the StatefulSet does. If this hook fails, Helm changes nothing and no pod stops.
It runs even if replicaCount is unchanged, because a failed upgrade may have left the cluster with another size.
*/ -}}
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
      containers: {{- include "etcd.resizeContainer" (list $ (include "etcd.clientURL" .)) | nindent 8 }}
      volumes: {{- include "etcd.tlsVolumes" (list $ "root") | trim | nindent 8 }}
