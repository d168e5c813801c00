{{/* The checks of validation.yaml for forwarded identities and tenants. */}}

{{- define "etcd.validateIdentity" -}}
{{- $name := .Values.identity.proxyCommonName }}
{{- if and .Values.identity.allowRoot (not $name) }}
  {{- fail "identity.allowRoot needs identity.proxyCommonName" }}
{{- end }}
{{- range (include "etcd.accounts" . | fromJson).users }}
  {{- if eq .name $name }}
    {{- fail (printf "identity.proxyCommonName must not be the name of a user, but is %q" $name) }}
  {{- end }}
{{- end }}
{{- range $kind, $proxy := .Values.proxies }}
  {{- if and .enabled .forwardIdentity (not (and $name .requireClientCertificate)) }}
    {{- fail (printf "proxies.%s.forwardIdentity needs identity.proxyCommonName and requireClientCertificate=true" $kind) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* What tenants need from the rest of the release. */}}
{{- define "etcd.validateTenancy" -}}
{{- $hasProxy := false }}
{{- $forwardsIdentity := false }}
{{- range .Values.proxies }}
  {{- $hasProxy = or $hasProxy .enabled }}
  {{- $forwardsIdentity = or $forwardsIdentity (and .enabled .forwardIdentity) }}
{{- end }}
{{- if not (and $hasProxy .Values.identity.proxyCommonName) }}
  {{- fail "tenancy.enabled needs an enabled proxy and identity.proxyCommonName" }}
{{- end }}
{{- if .Values.auth.rbac.create }}
  {{- $users := dict }}
  {{- range .Values.auth.rbac.users }}
    {{- $_ := set $users .name . }}
  {{- end }}
  {{- range $tenant := .Values.tenancy.tenants }}
    {{- range .users }}
      {{- if not (hasKey $users .) }}
        {{- fail (printf "tenancy.tenants: %q has the user %q, who is not in auth.rbac.users" $tenant.name .) }}
      {{- else if and (get $users .).noPassword (not $forwardsIdentity) }}
        {{- fail (printf "tenancy.tenants: the user %q has no password, and so needs a proxy with forwardIdentity=true" .) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Takes the tenants. The proxies check these rules too, but only when their pods start. */}}
{{- define "etcd.validateTenants" -}}
{{- $tenants := dict }}
{{- $users := dict }}
{{- $prefixes := list }}
{{- range $tenant := . }}
  {{- if hasKey $tenants .name }}
    {{- fail (printf "tenancy.tenants: %q is listed twice" .name) }}
  {{- end }}
  {{- $_ := set $tenants .name . }}
  {{- $prefixes = append $prefixes .prefix }}
  {{- range .users }}
    {{- if hasKey $users . }}
      {{- fail (printf "tenancy.tenants: the user %q belongs to both %q and %q" . (get $users .) $tenant.name) }}
    {{- end }}
    {{- $_ = set $users . $tenant.name }}
  {{- end }}
{{- end }}
{{- range $tenant := . }}
  {{- with get . "same-keys-as" }}
    {{- if not (dig . "prefix" "" $tenants) }}
      {{- fail (printf "tenancy.tenants: same-keys-as of %q must name a tenant with a prefix" $tenant.name) }}
    {{- else if pick $tenant "max-bytes" "max-keys" "max-leases" }}
      {{- fail (printf "tenancy.tenants: %q cannot set max-bytes, max-keys or max-leases, because those of %q apply" $tenant.name .) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- $previous := "" }}
{{- range compact $prefixes | sortAlpha }}
  {{- if and $previous (hasPrefix $previous .) }}
    {{- fail (printf "tenancy.tenants: the prefixes %q and %q overlap" $previous .) }}
  {{- end }}
  {{- $previous = . }}
{{- end }}
{{- end }}
