{{- if eq .Values.tls.source "generated" }}
{{- $days := 3650 }}
{{- $authorities := dict }}
{{- range list "client" "peer" }}
  {{- $suffix := printf "-%s-ca" . }}
  {{- $data := (include "etcd.irreplaceableSecret" (list $ $suffix) | fromJson).data }}
  {{- if not $data }}
    {{- $new := genCAWithKey (print (include "etcd.fullname" $) $suffix) $days (genPrivateKey "ecdsa") }}
    {{- $data = dict "tls.crt" (b64enc $new.Cert) "tls.key" (b64enc $new.Key) }}
  {{- end }}
  {{- $_ := set $authorities . (buildCustomCert (get $data "tls.crt") (get $data "tls.key")) }}
  {{- include "etcd.secret" (list $ $suffix $data dict) }}
{{- end }}

{{- /* A certificate is issued again only if its names or its CA have changed. */}}
{{- range $name, $request := include "etcd.certificates" . | fromYaml }}
  {{- $suffix := printf "-%s-tls" $name }}
  {{- $ca := get $authorities .ca }}
  {{- $checksum := print (toJson $request) $ca.Cert | sha256sum }}
  {{- $stored := include "etcd.storedSecret" (list $ $suffix) | fromJson }}
  {{- $data := $stored.data }}
  {{- if ne $checksum (dig "metadata" "annotations" "checksum/request" "" $stored) }}
    {{- $new := genSignedCertWithKey (.commonName | default "") (.ipAddresses | default list) (.dnsNames | default list) $days $ca (genPrivateKey "ecdsa") }}
    {{- $data = dict "tls.crt" (b64enc $new.Cert) "tls.key" (b64enc $new.Key) "ca.crt" (b64enc $ca.Cert) }}
  {{- end }}
  {{- include "etcd.secret" (list $ $suffix $data (dict "checksum/request" $checksum)) }}
{{- end }}
{{- end }}
