{{/* What the pods of members, proxies and jobs share. Nothing here may depend on replicaCount, or a resize would restart the members. */}}

{{/* The start of a pod template, which ends inside `spec`. Arguments: the component, and its values. */}}
{{- define "etcd.pod" -}}
{{- $ := first . -}}
metadata:
  labels:
    {{- merge (include "etcd.selector" (initial .) | fromYaml) $.Values.podLabels $.Values.commonLabels | toYaml | nindent 4 }}
  {{- with (last .).podAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- /* Service links would add ETCD_* variables, which etcd reads as settings. */}}
  enableServiceLinks: false
  automountServiceAccountToken: false
  {{- /* The resize hook may run before the chart has created the account. */}}
  {{- if not (and $.Values.serviceAccount.create (eq (index . 1) "resize")) }}
  serviceAccountName: {{ include "etcd.serviceAccountName" $ | quote }}
  {{- end }}
  {{- /* All names are fully qualified, so they need not go through the search domains first. */}}
  dnsConfig:
    options: [{name: ndots, value: "2"}]
  {{- if $.Values.podSecurityContext.enabled }}
  securityContext: {{- include "etcd.podSecurityContext" $ | nindent 4 }}
  {{- end }}
  {{- with concat (($.Values.global).imagePullSecrets | default list) ($.Values.image.pullSecrets | default list) }}
  imagePullSecrets:
    {{- $names := list }}
    {{- range . }}
      {{- if kindIs "map" . }}{{ $names = append $names .name }}{{ else }}{{ $names = append $names . }}{{ end }}
    {{- end }}
    {{- range uniq $names }}
    - name: {{ quote . }}
    {{- end }}
  {{- end }}
  {{- range $field, $value := pick $.Values "nodeSelector" "tolerations" "priorityClassName" }}
  {{- if $value }}
  {{ $field }}: {{ toJson $value }}
  {{- end }}
  {{- end }}
{{- end }}

{{/* OpenShift assigns IDs from the namespace's range, and rejects the default ones. A release whose pods it has admitted with them keeps them. */}}
{{- define "etcd.podSecurityContext" -}}
{{- $context := omit .Values.podSecurityContext "enabled" }}
{{- $mode := (((.Values.global).compatibility).openshift).adaptSecurityContext | default "auto" }}
{{- $adapts := eq $mode "force" }}
{{- if and (eq $mode "auto") (.Capabilities.APIVersions.Has "security.openshift.io/v1") }}
  {{- $set := include "etcd.statefulSet" . | fromJson }}
  {{- $adapts = not (and (dig "status" "replicas" 0 $set) (dig "spec" "template" "spec" "securityContext" "runAsUser" 0 $set)) }}
{{- end }}
{{- if and $adapts (eq (int $context.runAsUser) 65532) }}
  {{- $context = omit $context "runAsUser" "runAsGroup" "fsGroup" }}
{{- end }}
{{- toYaml $context }}
{{- end }}

{{/* Arguments: the component, and its values. */}}
{{- define "etcd.placement" -}}
topologySpreadConstraints:
  {{- with (last .).topologySpreadConstraints }}
  {{- toYaml . | nindent 2 }}
  {{- else }}
  {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
  - topologyKey: {{ . }}
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {{- include "etcd.selector" (initial $) | nindent 8 }}
  {{- end }}
  {{- end }}
affinity:
  {{- with (last .).affinity }}
  {{- toYaml . | nindent 2 }}
  {{- else }}
  {{- /* The constraints above have no effect on nodes without a zone label. */}}
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: {{- include "etcd.selector" (initial $) | nindent 14 }}
  {{- end }}
{{- end }}

{{/* Argument: the component's values. */}}
{{- define "etcd.container" -}}
{{- $ := first . }}
{{- $image := $.Values.image }}
{{- $registry := $image.registry }}
{{- if not (or $registry (regexMatch "^([^/]*[.:][^/]*|localhost)/" $image.repository)) }}
  {{- $registry = ($.Values.global).imageRegistry }}
{{- end }}
{{- $version := empty $image.digest | ternary (print ":" ($image.tag | default $.Chart.AppVersion)) (print "@" $image.digest) -}}
image: {{ print (list $registry $image.repository | compact | join "/") $version | quote }}
imagePullPolicy: {{ $image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
resources: {{- toYaml (last .).resources | nindent 2 }}
{{- if $.Values.containerSecurityContext.enabled }}
securityContext: {{- omit $.Values.containerSecurityContext "enabled" | toYaml | nindent 2 }}
{{- end }}
{{- end }}

{{/* A member that waits for a recovery command passes /livez, so it keeps running. */}}
{{- define "etcd.defaultProbes" -}}
startupProbe:
  enabled: false
  httpGet: {path: /livez, port: metrics}
  timeoutSeconds: 5
  failureThreshold: 60
livenessProbe:
  httpGet: {path: /livez, port: metrics}
  timeoutSeconds: 5
  failureThreshold: 30
readinessProbe:
  httpGet: {path: /readyz, port: metrics}
  periodSeconds: 2
  timeoutSeconds: 5
{{- end }}

{{/* Takes the component's values. */}}
{{- define "etcd.probes" -}}
{{- $probes := dict }}
{{- range $name, $probe := include "etcd.defaultProbes" . | fromYaml }}
  {{- $probe = mergeOverwrite $probe (get $ $name | default dict) }}
  {{- if dig "enabled" true $probe }}
    {{- $_ := set $probes $name (omit $probe "enabled") }}
  {{- end }}
{{- end }}
{{- toYaml $probes }}
{{- end }}

{{/* Quotes an argument that contains free text, in which Kubernetes would otherwise expand $(NAME) and $$. */}}
{{- define "etcd.literal" -}}
{{ replace "$" "$$" . | quote }}
{{- end }}

{{- define "etcd.serverArgs" -}}
- --join={{ include "etcd.joinName" . }}:2380
- --data-dir=/var/lib/etcd/data
- --log-level={{ .Values.logLevel }}
- --peer-cert-file=/etc/etcd/peer/tls.crt
- --peer-key-file=/etc/etcd/peer/tls.key
- --peer-trusted-ca-file=/etc/etcd/peer/ca.crt
{{- end }}

{{/* Argument: the suffix of the component's name. The container must define POD_NAME. */}}
{{- define "etcd.tracingArgs" -}}
{{- $ := first . -}}
- --enable-distributed-tracing
- {{ print "--distributed-tracing-address=" (required "tracing.enabled needs tracing.address" $.Values.tracing.address) | quote }}
- --distributed-tracing-service-name={{ include "etcd.fullname" $ }}{{ last . }}
- --distributed-tracing-instance-id={{ $.Release.Namespace }}/$(POD_NAME)
- --distributed-tracing-sampling-rate={{ int $.Values.tracing.samplesPerMillion }}
{{- end }}

{{/* Unlike a password, a certificate identifies root before authentication is enabled, without a quorum, and after a restore. */}}
{{- define "etcd.rootEnv" -}}
- {name: ETCDCTL_CACERT, value: /etc/etcd/root/ca.crt}
- {name: ETCDCTL_CERT, value: /etc/etcd/root/tls.crt}
- {name: ETCDCTL_KEY, value: /etc/etcd/root/tls.key}
{{- end }}

{{/* Members sign with this secret, and so do `etcdctl cluster init` and the recovery commands. */}}
{{- define "etcd.joinVolume" -}}
- name: join
  secret: {secretName: {{ .Values.joinSecret.existingSecret | default (print (include "etcd.fullname" .) "-join") | quote }}}
{{- end }}

{{/* Arguments: the names of certificates. */}}
{{- define "etcd.tlsVolumes" -}}
{{- range rest . }}
- name: {{ . }}
  secret: {secretName: {{ include "etcd.tlsSecret" (list (first $) .) | quote }}}
{{- end }}
{{- end }}

{{/* The start of a job's container, which ends inside `volumeMounts`. Arguments: its name, its variables, and the arguments of etcdctl. */}}
{{- define "etcd.etcdctl" -}}
{{- $ := first . -}}
- name: {{ index . 1 }}
  {{- include "etcd.container" (list $ $.Values.jobs) | nindent 2 }}
  command: [etcdctl]
  args: {{- slice . 3 | compact | toYaml | nindent 4 }}
  env: {{- include "etcd.rootEnv" $ | nindent 4 }}
    {{- range $name, $value := index . 2 }}
    - {name: {{ $name }}, value: {{ quote $value }}}
    {{- end }}
  volumeMounts:
    - {name: root, mountPath: /etc/etcd/root, readOnly: true}
{{- end }}

{{/* Arguments: the endpoint, and a list of further flags. */}}
{{- define "etcd.resizeContainer" -}}
{{- $ := first . }}
{{- include "etcd.etcdctl" (concat (list $ "resize" dict "cluster" "resize" (toString $.Values.replicaCount) "--require-order"
  (print "--wait=" $.Values.jobs.timeoutSeconds "s") "--command-timeout=30s" (print "--endpoints=" (index . 1))) (last .)) }}
{{- end }}
