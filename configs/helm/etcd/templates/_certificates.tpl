{{/*
The certificates, whoever issues them. Members treat a common name as a user, so only root's has one, and the proxies' if
the members must recognize them.
Only the peer certificate is valid for the join name, which the peer port requires.
*/}}
{{- define "etcd.certificates" -}}
{{- $name := include "etcd.fullname" . }}
{{- $members := append .Values.tls.extraDnsNames "localhost" }}
{{- $proxies := $members }}
{{- range list "" (print "." .Release.Namespace) (print "." .Release.Namespace ".svc") (print "." (include "etcd.domain" .)) }}
  {{- $members = append $members (print $name .) }}
  {{- $proxies = concat $proxies (list (print $name "-readonly" .) (print $name "-readwrite" .)) }}
{{- end -}}
peer:
  ca: peer
  usages: [server auth, client auth]
  dnsNames: [{{ include "etcd.joinName" . }}]
server:
  ca: client
  usages: [server auth]
  dnsNames: {{ append $members (print "*." (include "etcd.joinName" .)) | toJson }}
  ipAddresses: [127.0.0.1]
proxy:
  ca: client
  usages: [server auth, client auth]
  {{- with .Values.identity.proxyCommonName }}
  commonName: {{ quote . }}
  {{- end }}
  dnsNames: {{ toJson $proxies }}
  ipAddresses: [127.0.0.1]
root:
  ca: client
  usages: [client auth]
  commonName: root
client:
  ca: client
  usages: [client auth]
  {{- /* A certificate without a subject needs an alternative name. */}}
  dnsNames: [{{ $name }}-client.invalid]
{{- end }}
