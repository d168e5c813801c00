{{/*
All users and roles: root, those of the values, one of each for every mirror, and a role for every tenant.
A user with a password has its `secret` and `key`, and also the `suffix` of the Secret's name if the chart creates it.
*/}}
{{- define "etcd.accounts" -}}
{{- $rbac := deepCopy .Values.auth.rbac }}
{{- $root := dict "name" "root" "roles" (list "root") "password" $rbac.rootPassword }}
{{- $users := prepend $rbac.users (merge $root (pick $rbac "existingSecret" "existingSecretPasswordKey")) }}
{{- $roles := $rbac.roles }}
{{- range $kind, $proxy := .Values.proxies }}
  {{- if and $proxy.enabled $proxy.mirror.enabled }}
    {{- $name := print $kind "-mirror" }}
    {{- $permissions := list }}
    {{- range $proxy.mirror.prefixes | default (list "") }}
      {{- $permissions = append $permissions (dict "type" "read" "prefix" .) }}
    {{- end }}
    {{- $roles = append $roles (dict "name" $name "permissions" $permissions) }}
    {{- $users = append $users (dict "name" $name "roles" (list $name) "existingSecret" $proxy.mirror.existingSecret) }}
  {{- end }}
{{- end }}
{{- $prefixes := dict }}
{{- range .Values.tenancy.tenants }}
  {{- $_ := set $prefixes .name .prefix }}
{{- end }}
{{- $tenantRoles := dict }}
{{- range .Values.tenancy.tenants }}
  {{- $name := print "tenant-" .name }}
  {{- $permission := dict "type" (empty .readonly | ternary "readwrite" "read") "prefix" (.prefix | default (get $prefixes (get . "same-keys-as"))) }}
  {{- $roles = append $roles (dict "name" $name "permissions" (list $permission)) }}
  {{- range .users }}
    {{- $_ := set $tenantRoles . $name }}
  {{- end }}
{{- end }}
{{- range $users }}
  {{- if hasKey $tenantRoles .name }}
    {{- $_ := set . "roles" (append (.roles | default list) (get $tenantRoles .name) | uniq) }}
  {{- end }}
  {{- $_ := set . "key" (.existingSecretPasswordKey | default "password") }}
  {{- if .existingSecret }}
    {{- $_ = set . "secret" .existingSecret }}
  {{- else if not .noPassword }}
    {{- $_ = set . "suffix" (eq .name "root" | ternary "" (print "-user-" .name)) }}
    {{- $_ = set . "secret" (print (include "etcd.fullname" $) .suffix) }}
  {{- end }}
{{- end }}
{{- dict "users" $users "roles" $roles | toJson }}
{{- end }}

{{/* Argument: the endpoint. */}}
{{- define "etcd.usersContainer" -}}
{{- $ := first . }}
{{- include "etcd.etcdctl" (list $ "users" dict "auth" "apply" "/etc/etcd/users/auth.yaml" ($.Values.auth.rbac.prune | ternary "--prune" "")
  (print "--wait=" $.Values.jobs.timeoutSeconds "s") (print "--endpoints=" (last .))) }}
    - {name: users, mountPath: /etc/etcd/users, readOnly: true}
{{- end }}

{{- define "etcd.usersVolume" -}}
- name: users
  projected:
    sources:
      - configMap: {name: {{ include "etcd.fullname" . }}-users}
      {{- range (include "etcd.accounts" . | fromJson).users }}
      {{- if .secret }}
      - secret:
          name: {{ quote .secret }}
          items: [{key: {{ quote .key }}, path: {{ include "etcd.passwordFile" . }}}]
      {{- end }}
      {{- end }}
{{- end }}

{{/* Takes a user, whose name may contain any character. */}}
{{- define "etcd.passwordFile" -}}
password-{{ sha256sum .name | trunc 16 }}
{{- end }}
