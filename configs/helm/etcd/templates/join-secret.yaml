{{- if not .Values.joinSecret.existingSecret }}
{{- $stored := include "etcd.irreplaceableSecret" (list $ "-join") | fromJson }}
{{- include "etcd.secret" (list $ "-join" ($stored.data | default (dict "secret" (randAlphaNum 64 | b64enc))) dict) }}
{{- end }}
