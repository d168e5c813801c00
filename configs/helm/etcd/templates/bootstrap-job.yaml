{{- /*
Members never bootstrap by themselves, because the loss of all volumes looks like a first start.

This job is not a hook: `helm install --wait` runs post-install hooks only when the members are ready, which they are not before this job.
It enables authentication itself, so that an interrupted installation leaves no open cluster. It also sets the size, because volumes from
an earlier installation may have another one.
*/}}
{{- define "etcd.bootstrapPod" }}
{{- $endpoint := printf "https://%s-0.%s:2379" (include "etcd.fullname" .) (include "etcd.joinName" .) }}
{{- include "etcd.pod" (list $ "bootstrap" .Values.jobs) }}
  restartPolicy: Never
  initContainers:
    {{- include "etcd.etcdctl" (list $ "init" (dict "ETCD_JOIN_SECRET_FILE" "/etc/etcd/join/secret") "cluster" "init"
      (print "--command-timeout=" .Values.jobs.timeoutSeconds "s") (print "--endpoints=" $endpoint)) | nindent 4 }}
        - {name: join, mountPath: /etc/etcd/join, readOnly: true}
    {{- if .Values.auth.rbac.create }}
    {{- include "etcd.usersContainer" (list $ $endpoint) | nindent 4 }}
    {{- end }}
  containers: {{- include "etcd.resizeContainer" (list $ $endpoint list) | nindent 4 }}
  volumes:
    {{- include "etcd.joinVolume" . | nindent 4 }}
    {{- include "etcd.tlsVolumes" (list $ "root") | trim | nindent 4 }}
    {{- if .Values.auth.rbac.create }}
    {{- include "etcd.usersVolume" . | nindent 4 }}
    {{- end }}
{{- end }}

{{- if include "etcd.bootstraps" . }}
{{- $pod := include "etcd.bootstrapPod" . }}
{{- /* A job can be neither changed nor restarted, so each version has its own name. */}}
{{- $suffix := print "-bootstrap-" (print .Release.Revision $pod | sha256sum | trunc 8) }}
apiVersion: batch/v1
kind: Job
metadata: {{- include "etcd.metadata" (list $ $suffix "bootstrap") | nindent 2 }}
spec:
  backoffLimit: 6
  template: {{- $pod | nindent 4 }}
{{- end }}
