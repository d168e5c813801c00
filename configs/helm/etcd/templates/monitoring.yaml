{{- /* The alerts count the members of a job, so each release has its own, and the proxies are not in it. */}}
{{- $job := printf "etcd/%s/%s" .Release.Namespace (include "etcd.fullname" .) }}
{{- if .Values.metrics.serviceMonitor.enabled }}
apiVersion: v1
kind: Service
metadata: {{- include "etcd.metadata" (list $ "-metrics" "metrics") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "etcd.releaseSelector" . | nindent 4 }}
  ports:
    {{- /* The pods of jobs have no port of this name. */}}
    - {name: metrics, port: 2381, targetPort: metrics}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "etcd.metadata" (list $ "" "metrics") | nindent 2 }}
    {{- with .Values.metrics.serviceMonitor.additionalLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels: {{- include "etcd.selector" (list $ "metrics") | nindent 6 }}
  endpoints:
    - port: metrics
      interval: {{ .Values.metrics.serviceMonitor.interval }}
      relabelings:
        - {sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
        - {sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component], targetLabel: job, replacement: "${1}-proxy"}
        - {sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component], regex: member, targetLabel: job, replacement: {{ $job }}}
{{- end }}
{{- if .Values.metrics.prometheusRule.enabled }}
{{- $rules := .Files.Get "files/alerts.yml" | replace `job=~".*etcd.*"` (printf "job=%q" $job) }}
{{- /* The rules that cover proxies select no job. Their metrics come with and without other labels. */}}
{{- $selector := printf `namespace=%q,service="%s-metrics"` .Release.Namespace (include "etcd.fullname" .) }}
{{- $rules = regexReplaceAll `(etcd_(?:proxy|config)_\w+)\{` $rules (print "${1}{" $selector ",") }}
{{- $rules = regexReplaceAll `(etcd_(?:proxy|config)_\w+)([^\w{])` $rules (print "${1}{" $selector "}${2}") }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "etcd.metadata" (list $ "" "metrics") | nindent 2 }}
    {{- with .Values.metrics.prometheusRule.additionalLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  groups: {{- (fromYaml $rules).groups | required "files/alerts.yml has no rules. Use the chart that `make package` builds" | toYaml | nindent 4 }}
{{- end }}
