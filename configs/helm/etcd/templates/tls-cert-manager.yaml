{{- if eq .Values.tls.source "cert-manager" }}
{{- $name := include "etcd.fullname" . }}
{{- $issuers := dict "client" .Values.tls.certManager.clientIssuerRef "peer" .Values.tls.certManager.peerIssuerRef }}
{{- if not (and $issuers.client $issuers.peer) }}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {{- include "etcd.metadata" (list $ "-self-signed" "tls") | nindent 2 }}
spec:
  selfSigned: {}
{{- end }}
{{- range $ca, $issuer := $issuers }}
{{- if not $issuer }}
{{- $suffix := printf "-%s-ca" $ca }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {{- include "etcd.metadata" (list $ $suffix "tls") | nindent 2 }}
spec:
  isCA: true
  commonName: {{ $name }}{{ $suffix }}
  secretName: {{ $name }}{{ $suffix }}
  duration: 87600h
  {{- /* With the same key, certificates from before and after a renewal of the CA work together. */}}
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Never}
  issuerRef: {kind: Issuer, name: {{ $name }}-self-signed}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {{- include "etcd.metadata" (list $ $suffix "tls") | nindent 2 }}
spec:
  ca: {secretName: {{ $name }}{{ $suffix }}}
{{- end }}
{{- end }}
{{- range $certificate, $request := include "etcd.certificates" . | fromYaml }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {{- include "etcd.metadata" (list $ (print "-" $certificate) "tls") | nindent 2 }}
spec:
  secretName: {{ include "etcd.tlsSecret" (list $ $certificate) }}
  duration: {{ $.Values.tls.certManager.duration }}
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  issuerRef: {{ get $issuers .ca | default (dict "kind" "Issuer" "name" (printf "%s-%s-ca" $name .ca)) | toJson }}
  usages: {{ prepend .usages "digital signature" | toJson }}
  {{- omit $request "ca" "usages" | toYaml | nindent 2 }}
{{- end }}
{{- end }}
