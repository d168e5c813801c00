{{- /* The checks that values.schema.json cannot express, or not with a clear message. */}}
{{- $name := include "etcd.fullname" . }}
{{- if not (regexMatch "^[a-z]([-a-z0-9]*[a-z0-9])?$" $name) }}
  {{- fail (printf "%q is not a valid name for a Service: set fullnameOverride" $name) }}
{{- end }}

{{- /* The schema lets this value through, because `--reuse-values` carries over an empty one. */}}
{{- range $kind, $proxy := .Values.proxies }}
  {{- if .extraArgs }}
    {{- fail (printf "proxies.%s.extraArgs has been removed. Move its flags to extraFlags, with their names in `etcd proxy --help`" $kind) }}
  {{- end }}
{{- end }}

{{- include "etcd.validateIdentity" . }}
{{- if .Values.tenancy.enabled }}
  {{- include "etcd.validateTenancy" . }}
  {{- include "etcd.validateTenants" .Values.tenancy.tenants }}
{{- else if .Values.tenancy.tenants }}
  {{- fail "tenancy.tenants needs tenancy.enabled=true" }}
{{- end }}

{{- $rbac := .Values.auth.rbac }}
{{- if and (not $rbac.create) (or $rbac.users $rbac.roles $rbac.rootPassword $rbac.existingSecret) }}
  {{- fail "users, roles and the root password need auth.rbac.create=true" }}
{{- end }}
{{- if and $rbac.rootPassword $rbac.existingSecret }}
  {{- fail "set only one of auth.rbac.rootPassword and auth.rbac.existingSecret" }}
{{- end }}
{{- $accounts := include "etcd.accounts" . | fromJson }}
{{- $known := dict "users" list "roles" (list "root") }}
{{- range $kind, $entries := $accounts }}
  {{- range $entries }}
    {{- if has .name (get $known $kind) }}
      {{- fail (printf "auth.rbac.%s: %q is listed twice, or is defined by the chart" $kind .name) }}
    {{- end }}
    {{- $_ := set $known $kind (append (get $known $kind) .name) }}
  {{- end }}
{{- end }}
{{- range $user := $accounts.users }}
  {{- if and .noPassword .existingSecret }}
    {{- fail (printf "auth.rbac.users: %q has both noPassword and existingSecret" .name) }}
  {{- end }}
  {{- if and .suffix (not (regexMatch "^[-a-z0-9]{0,62}[a-z0-9]$" .name)) }}
    {{- fail (printf "auth.rbac.users: %q cannot be part of a Secret's name, so it needs existingSecret or noPassword" .name) }}
  {{- end }}
  {{- range .roles }}
    {{- if not (has . $known.roles) }}
      {{- fail (printf "auth.rbac.users: %q has the role %q, which is not in auth.rbac.roles" $user.name .) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- with .Values.tls }}
  {{- if and (ne .source "existing") (values .existingSecrets | compact) }}
    {{- fail "tls.existingSecrets needs tls.source=existing" }}
  {{- end }}
  {{- if and (ne .source "cert-manager") (or .certManager.clientIssuerRef .certManager.peerIssuerRef) }}
    {{- fail "the issuers in tls.certManager need tls.source=cert-manager" }}
  {{- end }}
{{- end }}
{{- with .Values.disasterRecovery }}
  {{- if and .s3.url .pvc.existingClaim }}
    {{- fail "set only one of disasterRecovery.s3.url and disasterRecovery.pvc.existingClaim" }}
  {{- end }}
  {{- if and (not .s3.url) (values .s3 | compact) }}
    {{- fail "the settings in disasterRecovery.s3 need disasterRecovery.s3.url" }}
  {{- end }}
{{- end }}
{{- if and .Values.metrics.prometheusRule.enabled (not .Values.metrics.serviceMonitor.enabled) }}
  {{- fail "metrics.prometheusRule needs metrics.serviceMonitor.enabled=true, which sets the labels that the alerts select" }}
{{- end }}
{{- if and .Values.pdb.create (gt (int .Values.pdb.maxUnavailable) (max 1 (div (sub .Values.replicaCount 1) 2))) }}
  {{- fail "pdb.maxUnavailable would let evictions take the quorum" }}
{{- end }}

{{- with include "etcd.statefulSet" . | fromJson }}
  {{- $domain := dig "metadata" "annotations" "etcd-swift/cluster-domain" "" . }}
  {{- $source := dig "metadata" "annotations" "etcd-swift/tls-source" "" . }}
  {{- if not $source }}
    {{- fail (printf "the StatefulSet %s was not created by this chart. Install under another name, and restore a snapshot" $name) }}
  {{- end }}
  {{- if and .status.readyReplicas (ne $domain $.Values.clusterDomain) }}
    {{- fail (printf "clusterDomain must remain %s, because members with different join names reject each other" $domain) }}
  {{- end }}
  {{- /* The hook shrinks the cluster before the API server sees the other changes, and no hook runs if it rejects them. */}}
  {{- $shrinks := and .status.readyReplicas (lt (int $.Values.replicaCount) (int .spec.replicas)) }}
  {{- $changesSettings := ne (dig "metadata" "annotations" "checksum/settings" "" .) (include "etcd.settingsChecksum" $) }}
  {{- $changesVolumes := ne (dig "metadata" "annotations" "checksum/volumes" "" .) (include "etcd.volumesChecksum" $) }}
  {{- if and $shrinks (or $changesVolumes (and $.Values.shrinkSeparately $changesSettings)) }}
    {{- fail (printf "lower replicaCount in an upgrade of its own, so that a failure of the other changes cannot leave a smaller cluster. First upgrade with replicaCount=%d" (int .spec.replicas)) }}
  {{- end }}
  {{- if not (has $.Values.tls.source (list $source "existing")) }}
    {{- fail (printf "tls.source is %s, and can change only to existing, because the running members would reject a new CA" $source) }}
  {{- end }}
{{- end }}
