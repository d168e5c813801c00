{{- with .Values.disasterRecovery }}
{{- if and .enabled (not .s3.url) (not .pvc.existingClaim) }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  {{- include "etcd.metadata" (list $ "-backups" "backups") | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
spec:
  accessModes: [ReadWriteMany]
  {{- with .pvc.storageClassName }}
  storageClassName: {{ trimPrefix "-" . | quote }}
  {{- end }}
  resources:
    requests: {storage: {{ quote .pvc.size }}}
{{- end }}
{{- end }}
