apiVersion: v1
kind: Service
metadata: {{- include "etcd.metadata" (list $ "-headless" "member") | nindent 2 }}
spec:
  clusterIP: None
  {{- /* Members must find each other before they are ready, and during a recovery. */}}
  publishNotReadyAddresses: true
  selector: {{- include "etcd.selector" (list $ "member") | nindent 4 }}
  ports:
    - {name: client, port: 2379}
    - {name: peer, port: 2380}
{{- range $component, $_ := include "etcd.servers" . | fromYaml }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "etcd.metadata" (list $ .suffix $component) | nindent 2 }}
  {{- with .service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .service.type }}
  selector: {{- include "etcd.selector" (list $ $component) | nindent 4 }}
  ports:
    - {name: client, port: 2379}
{{- end }}
