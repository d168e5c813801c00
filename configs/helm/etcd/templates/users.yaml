{{- if .Values.auth.rbac.create }}
{{- $accounts := include "etcd.accounts" . | fromJson }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "etcd.metadata" (list $ "-users" "users") | nindent 2 }}
data:
  auth.yaml: |
    enabled: true
    roles: {{- toYaml $accounts.roles | nindent 6 }}
    users:
      {{- range $accounts.users }}
      - name: {{ toJson .name }}
        roles: {{ .roles | default list | toJson }}
        {{- if .secret }}
        password-file: /etc/etcd/users/{{ include "etcd.passwordFile" . }}
        {{- else }}
        no-password: true
        {{- end }}
      {{- end }}
{{- range $accounts.users }}
  {{- if hasKey . "suffix" }}
    {{- $stored := include "etcd.storedSecret" (list $ .suffix) | fromJson | dig "data" .key "" | b64dec }}
    {{- include "etcd.secret" (list $ .suffix (dict .key (coalesce .password $stored (randAlphaNum 32) | b64enc)) dict) }}
  {{- end }}
{{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "etcd.metadata" (list $ "-users" "users") | nindent 2 }}
  annotations:
    {{- /* After an installation, this hook makes Helm wait until authentication is enabled. */}}
    helm.sh/hook: {{ if include "etcd.bootstraps" . }}post-install,{{ end }}post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 2
  template:
    {{- include "etcd.pod" (list $ "users" .Values.jobs) | nindent 4 }}
      restartPolicy: Never
      containers: {{- include "etcd.usersContainer" (list $ (include "etcd.clientURL" .)) | nindent 8 }}
      volumes:
        {{- include "etcd.tlsVolumes" (list $ "root") | trim | nindent 8 }}
        {{- include "etcd.usersVolume" . | nindent 8 }}
{{- end }}
