{{- if .Values.pdb.create }}
{{- range $component, $_ := include "etcd.servers" . | fromYaml }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "etcd.metadata" (list $ .suffix $component) | nindent 2 }}
spec:
  maxUnavailable: {{ eq $component "member" | ternary $.Values.pdb.maxUnavailable 1 }}
  selector:
    matchLabels: {{- include "etcd.selector" (list $ $component) | nindent 6 }}
{{- end }}
{{- end }}
