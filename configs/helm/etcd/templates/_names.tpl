{{/* Names and labels. A template with several arguments takes a list that starts with the root context. */}}

{{- define "etcd.name" -}}
{{ .Values.nameOverride | default .Chart.Name }}
{{- end }}

{{/* The longest suffix has 19 characters. A hash keeps shortened names distinct. */}}
{{- define "etcd.fullname" -}}
{{- $chart := include "etcd.name" . }}
{{- $name := .Values.fullnameOverride | default (contains $chart .Release.Name | ternary .Release.Name (print .Release.Name "-" $chart)) }}
{{- if gt (len $name) 44 }}{{ trunc 35 $name }}-{{ sha256sum $name | trunc 8 }}{{ else }}{{ $name }}{{ end }}
{{- end }}

{{- define "etcd.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The namespace in this name keeps releases apart even if they share a join secret or a CA. */}}
{{- define "etcd.joinName" -}}
{{ include "etcd.fullname" . }}-headless.{{ include "etcd.domain" . }}
{{- end }}

{{- define "etcd.clientURL" -}}
https://{{ include "etcd.fullname" . }}.{{ include "etcd.domain" . }}:2379
{{- end }}

{{- define "etcd.serviceAccountName" -}}
{{- $account := .Values.serviceAccount }}
{{- $account.name | default (empty $account.create | ternary "default" (include "etcd.fullname" .)) }}
{{- end }}

{{/* Argument: the name of a certificate. */}}
{{- define "etcd.tlsSecret" -}}
{{- $ := first . }}
{{- if eq $.Values.tls.source "existing" }}
{{- get $.Values.tls.existingSecrets (last .) | required (printf "tls.source=existing needs tls.existingSecrets.%s" (last .)) }}
{{- else }}
{{- include "etcd.fullname" $ }}-{{ last . }}-tls
{{- end }}
{{- end }}

{{- define "etcd.releaseSelector" -}}
app.kubernetes.io/name: {{ include "etcd.name" . | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Argument: the component. */}}
{{- define "etcd.selector" -}}
{{ include "etcd.releaseSelector" (first .) }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* Arguments: the suffix of the name, and the component. The labels come last, so that the caller can add more. */}}
{{- define "etcd.metadata" -}}
{{- $ := first . -}}
name: {{ include "etcd.fullname" $ }}{{ index . 1 }}
namespace: {{ $.Release.Namespace | quote }}
labels:
  {{- $own := dict "app.kubernetes.io/managed-by" $.Release.Service "app.kubernetes.io/version" $.Chart.AppVersion }}
  {{- merge (include "etcd.selector" (list $ (last .)) | fromYaml) $own $.Values.commonLabels | toYaml | nindent 2 }}
{{- end }}

{{/* The components that serve clients, each with the suffix of its Service and that Service's values. */}}
{{- define "etcd.servers" -}}
member: {suffix: "", service: {{ toJson .Values.service }}}
{{- range $kind, $proxy := .Values.proxies }}
{{- if $proxy.enabled }}
{{ $kind }}: {suffix: "-{{ $kind }}", service: {{ toJson $proxy.service }}}
{{- end }}
{{- end }}
{{- end }}
