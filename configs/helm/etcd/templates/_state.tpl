{{/* What the chart reads from the API server. Under `helm template`, every lookup returns nothing, not even an empty list. */}}

{{- define "etcd.statefulSet" -}}
{{ lookup "apps/v1" "StatefulSet" .Release.Namespace (include "etcd.fullname" .) | toJson }}
{{- end }}

{{/* Not empty if lookups work, and find no trace of this release. */}}
{{- define "etcd.isAbsent" -}}
{{- $name := include "etcd.fullname" . }}
{{- $namespace := .Release.Namespace }}
{{- if and (lookup "apps/v1" "StatefulSet" $namespace "") (not (or (include "etcd.statefulSet" . | fromJson)
  (lookup "v1" "ConfigMap" $namespace (print $name "-size")) (lookup "v1" "Secret" $namespace (print $name "-join")))) }}true{{ end }}
{{- end }}

{{/*
Not empty if this revision may create an empty cluster. An upgrade may do so if it enables this chart as a subchart, or to complete an
installation that has failed.
*/}}
{{- define "etcd.bootstraps" -}}
{{- if or (eq .Values.initialClusterState "existing") (include "etcd.statefulSet" . | fromJson | dig "status" "readyReplicas" 0) }}
{{- else if or .Release.IsInstall (eq .Values.initialClusterState "new") (include "etcd.isAbsent" .) }}true
{{- else }}
{{- range (lookup "batch/v1" "Job" .Release.Namespace "").items }}
{{- $isOurs := regexMatch (printf "^%s-bootstrap-[0-9a-f]{8}$" (include "etcd.fullname" $)) .metadata.name }}
{{- if and $isOurs (not (dig "status" "succeeded" 0 .)) }}true{{ end }}
{{- end }}
{{- end }}
{{- end }}

{{/* Covers the values whose change the API server always rejects. */}}
{{- define "etcd.volumesChecksum" -}}
{{ .Values.persistence | toJson | sha256sum | trunc 8 }}
{{- end }}

{{/* Covers the values that `shrinkSeparately` keeps unchanged. The checksum is not secret, so it omits those that may have a password. */}}
{{- define "etcd.settingsChecksum" -}}
{{ omit .Values "replicaCount" "shrinkSeparately" "pdb" "initialClusterState" "jobs" "auth" "global" | toJson | sha256sum | trunc 8 }}
{{- end }}

{{/* A Secret as JSON, or an empty object. Argument: the suffix of its name. */}}
{{- define "etcd.storedSecret" -}}
{{- $ := first . }}
{{- lookup "v1" "Secret" $.Release.Namespace (print (include "etcd.fullname" $) (last .)) | toJson }}
{{- end }}

{{/* The same for a Secret whose replacement would split a running cluster. */}}
{{- define "etcd.irreplaceableSecret" -}}
{{- $stored := include "etcd.storedSecret" . }}
{{- if and (not (fromJson $stored)) (include "etcd.statefulSet" (first .) | fromJson) }}
{{- fail (printf "the Secret %s%s is missing, and the running members would reject a new one. Restore it, or uninstall and install the release again, which keeps the data"
  (include "etcd.fullname" (first .)) (last .)) }}
{{- end }}
{{- $stored }}
{{- end }}

{{/*
A Secret that outlives the release, as the volumes do. Arguments: the suffix of its name, its data, and annotations.
Without lookups, each rendering has other random values. The Secret is then immutable, so that the API server rejects them.
*/}}
{{- define "etcd.secret" }}
{{- $ := first . }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "etcd.metadata" (list $ (index . 1) "secret") | nindent 2 }}
  annotations: {{- merge (dict "helm.sh/resource-policy" "keep") (last .) | toYaml | nindent 4 }}
{{- if not (lookup "apps/v1" "StatefulSet" $.Release.Namespace "") }}
immutable: true
{{- end }}
data: {{- index . 2 | toYaml | nindent 2 }}
{{- end }}
