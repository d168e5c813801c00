{{- $annotations := dict }}
{{- if .Values.tenancy.enabled }}
{{- /* Nothing in a pod could send SIGHUP, so a new tenants file takes effect through a rolling update. */}}
{{- $_ := set $annotations "checksum/tenants" (toJson .Values.tenancy | sha256sum) }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "etcd.metadata" (list $ "-tenants" "tenants") | nindent 2 }}
data:
  tenants.yaml: |
    {{- pick .Values.tenancy "admins" "tenants" | toYaml | nindent 4 }}
{{- end }}
{{- range $kind, $proxy := .Values.proxies }}
{{- if .enabled }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "etcd.metadata" (list $ (print "-" $kind) $kind) | nindent 2 }}
spec:
  replicas: {{ .replicaCount }}
  selector:
    matchLabels: {{- include "etcd.selector" (list $ $kind) | nindent 6 }}
  template:
    {{- include "etcd.pod" (list $ $kind (dict "podAnnotations" (merge dict $annotations (.podAnnotations | default dict)))) | nindent 4 }}
      {{- include "etcd.placement" (list $ $kind $proxy) | nindent 6 }}
      containers:
        - name: proxy
          {{- include "etcd.container" (list $ $proxy) | nindent 10 }}
          command: [etcd]
          args:
            - proxy
            - --readonly={{ eq $kind "readonly" }}
            - --listen-addr={{ .requireClientCertificate | ternary "" "https://" }}0.0.0.0:2379
            - --metrics-addr=0.0.0.0:2381
            - --cert=/etc/etcd/proxy/tls.crt
            - --key=/etc/etcd/proxy/tls.key
            - --cacert=/etc/etcd/proxy/ca.crt
            {{- include "etcd.serverArgs" $ | nindent 12 }}
            - --advertise-self
            - --drain-delay=5s
            - --cert-file=/etc/etcd/proxy/tls.crt
            - --key-file=/etc/etcd/proxy/tls.key
            {{- if .requireClientCertificate }}
            {{- /* --client-cert-auth would also require a client's certificate to name the address of its pod. */}}
            - --trusted-ca-file=/etc/etcd/proxy/ca.crt
            {{- end }}
            {{- if .mirror.enabled }}
            - {{ print "--mirror=" (join "," .mirror.prefixes | default "all") | include "etcd.literal" }}
            - --stale={{ .mirror.stale }}
            {{- end }}
            {{- if .forwardIdentity }}
            - --forward-identity
            {{- end }}
            {{- if $.Values.tenancy.enabled }}
            - --tenants-file=/etc/etcd/tenants/tenants.yaml
            {{- end }}
            {{- if $.Values.tracing.enabled }}
            {{- include "etcd.tracingArgs" (list $ (print "-" $kind)) | nindent 12 }}
            {{- end }}
            {{- range .extraFlags }}
            - {{ quote . }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            {{- if and .mirror.enabled $.Values.auth.rbac.create }}
            - name: MIRROR_PASSWORD
              valueFrom:
                secretKeyRef:
                  name: {{ .mirror.existingSecret | default (printf "%s-user-%s-mirror" (include "etcd.fullname" $) $kind) | quote }}
                  key: password
            - {name: ETCD_PROXY_MIRROR_USER, value: "{{ $kind }}-mirror:$(MIRROR_PASSWORD)"}
            {{- end }}
          ports:
            - {name: client, containerPort: 2379}
            - {name: metrics, containerPort: 2381}
          {{- include "etcd.probes" $proxy | nindent 10 }}
          volumeMounts:
            - {name: state, mountPath: /var/lib/etcd}
            - {name: proxy, mountPath: /etc/etcd/proxy, readOnly: true}
            - {name: peer, mountPath: /etc/etcd/peer, readOnly: true}
            {{- if $.Values.tenancy.enabled }}
            - {name: tenants, mountPath: /etc/etcd/tenants, readOnly: true}
            {{- end }}
      volumes:
        - {name: state, emptyDir: {}}
        {{- if $.Values.tenancy.enabled }}
        - name: tenants
          configMap: {name: {{ include "etcd.fullname" $ }}-tenants}
        {{- end }}
        {{- include "etcd.tlsVolumes" (list $ "proxy" "peer") | trim | nindent 8 }}
{{- end }}
{{- end }}
