{{- $name := include "etcd.fullname" . }}
{{- $backup := .Values.disasterRecovery.enabled | ternary .Values.disasterRecovery dict }}
{{- $hasBackupVolume := and $backup (not $backup.s3.url) }}
{{- /* The size is outside the pod template, so that a resize restarts no member. */ -}}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "etcd.metadata" (list $ "-size" "member") | nindent 2 }}
data:
  size: {{ quote .Values.replicaCount }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "etcd.metadata" (list $ "" "member") | nindent 2 }}
  annotations:
    etcd-swift/cluster-domain: {{ quote .Values.clusterDomain }}
    etcd-swift/tls-source: {{ .Values.tls.source }}
    checksum/volumes: {{ include "etcd.volumesChecksum" . | quote }}
    checksum/settings: {{ include "etcd.settingsChecksum" . | quote }}
spec:
  replicas: {{ .Values.replicaCount }}
  serviceName: {{ $name }}-headless
  {{- /* With the default policy, the second pod would wait for the first to become ready. */}}
  podManagementPolicy: Parallel
  updateStrategy:
    {{- if eq .Values.updateStrategy.type "OnDelete" }}
    type: OnDelete
    {{- else }}
    type: RollingUpdate
    rollingUpdate: {partition: {{ (.Values.updateStrategy.rollingUpdate).partition | int }}}
    {{- end }}
  minReadySeconds: {{ .Values.minReadySeconds }}
  selector:
    matchLabels: {{- include "etcd.selector" (list $ "member") | nindent 6 }}
  template:
    {{- include "etcd.pod" (list $ "member" .Values) | nindent 4 }}
      {{- include "etcd.placement" (list $ "member" .Values) | nindent 6 }}
      containers:
        - name: etcd
          {{- include "etcd.container" (list $ .Values) | nindent 10 }}
          command: [etcd]
          args:
            {{- include "etcd.serverArgs" . | nindent 12 }}
            - --listen-client-urls=https://0.0.0.0:2379
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --name=$(POD_NAME)
            - --join-bootstrap=manual
            - --advertise-client-urls=https://$(POD_NAME).{{ include "etcd.joinName" . }}:2379
            - --cert-file=/etc/etcd/server/tls.crt
            - --key-file=/etc/etcd/server/tls.key
            - --trusted-ca-file=/etc/etcd/server/ca.crt
            - --client-cert-auth
            - --peer-client-cert-auth
            - --peer-cert-allowed-hostname={{ include "etcd.joinName" . }}
            {{- /*
            That name identifies a peer. Its address need not be in DNS: it may be of the other IP family, a sidecar's, or newer than a cache.
            The user's own setting takes precedence.
            */}}
            {{- if not (list .Values.extraArgs .Values.extraEnvVars | toJson | regexMatch "(?i)peer.skip.client.san.verification") }}
            - --peer-skip-client-san-verification
            {{- end }}
            - --enable-v2=false
            - --auto-compaction-mode={{ .Values.autoCompactionMode }}
            - --auto-compaction-retention={{ toJson .Values.autoCompactionRetention | trimAll "\"" }}
            {{- with .Values.identity.proxyCommonName }}
            - --identity-proxies={{ . }}
            {{- end }}
            {{- if .Values.identity.allowRoot }}
            - --identity-proxies-allow-root
            {{- end }}
            {{- if .Values.tracing.enabled }}
            {{- include "etcd.tracingArgs" (list $ "") | nindent 12 }}
            {{- end }}
            {{- with $backup }}
            - {{ print "--backup-dir=" (.s3.url | default "/var/backups/etcd") | include "etcd.literal" }}
            - --backup-interval={{ .interval }}
            - --backup-retention={{ .retention }}
            {{- with .s3.endpoint }}
            - {{ print "--backup-s3-endpoint=" . | include "etcd.literal" }}
            {{- end }}
            {{- with .s3.region }}
            - {{ print "--backup-s3-region=" . | include "etcd.literal" }}
            {{- end }}
            {{- if .encryptionKeySecret }}
            - --backup-encryption-key-file=/etc/etcd/backup/keys
            {{- end }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - {name: MEMBER_HELM_RELEASE, value: {{ .Release.Name | quote }}}
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: ETCD_CLUSTER_SIZE
              valueFrom:
                configMapKeyRef: {name: {{ $name }}-size, key: size}
            - {name: ETCD_JOIN_SECRET_FILE, value: /etc/etcd/join/secret}
            {{- include "etcd.rootEnv" . | nindent 12 }}
            {{- with .Values.extraEnvVars }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with dig "s3" "existingSecret" "" $backup }}
          envFrom:
            - secretRef: {name: {{ quote . }}}
          {{- end }}
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
          {{- include "etcd.probes" .Values | nindent 10 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/etcd}
            - {name: tmp, mountPath: /tmp}
            {{- range list "join" "server" "peer" "root" }}
            - {name: {{ . }}, mountPath: /etc/etcd/{{ . }}, readOnly: true}
            {{- end }}
            {{- if $hasBackupVolume }}
            - {name: backups, mountPath: /var/backups/etcd}
            {{- end }}
            {{- if $backup.encryptionKeySecret }}
            - {name: backup-keys, mountPath: /etc/etcd/backup, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        {{- include "etcd.joinVolume" . | nindent 8 }}
        {{- include "etcd.tlsVolumes" (list $ "server" "peer" "root") | trim | nindent 8 }}
        {{- if $hasBackupVolume }}
        - name: backups
          persistentVolumeClaim: {claimName: {{ $backup.pvc.existingClaim | default (print $name "-backups") | quote }}}
        {{- end }}
        {{- with $backup.encryptionKeySecret }}
        - name: backup-keys
          secret: {secretName: {{ quote . }}}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: {{ toJson .Values.persistence.accessModes }}
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ trimPrefix "-" . | quote }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.persistence.size }}}
