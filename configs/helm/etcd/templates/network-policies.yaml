{{- if .Values.networkPolicy.enabled }}
{{- range $component, $_ := include "etcd.servers" . | fromYaml }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "etcd.metadata" (list $ .suffix $component) | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "etcd.selector" (list $ $component) | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 2381}]
    - ports: [{port: 2379}]
      {{- if not $.Values.networkPolicy.allowExternal }}
      from:
        - podSelector:
            matchLabels: { {{- include "etcd.fullname" $ }}{{ .suffix }}-client: "true"}
      {{- end }}
    {{- if eq $component "member" }}
    - ports: [{port: 2379}, {port: 2380}]
      from:
        - podSelector:
            matchLabels: {{- include "etcd.releaseSelector" $ | nindent 14 }}
    {{- else if $.Values.tenancy.enabled }}
    {{- /* For `etcdctl tenant list` in a member's pod, which has root's certificate. */}}
    - ports: [{port: 2379}]
      from:
        - podSelector:
            matchLabels: {{- include "etcd.selector" (list $ "member") | nindent 14 }}
    {{- end }}
    {{- with $.Values.networkPolicy.extraIngress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
{{- end }}
