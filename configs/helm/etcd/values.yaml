# docs/helm.md explains how to install, resize and recover a cluster with this chart.

# No registry has the image. Build it with `make package`, and push it to yours.
image:
  # Defaults to global.imageRegistry, unless the repository starts with a registry.
  registry: ""
  repository: etcd-swift
  # Defaults to the chart's appVersion.
  tag: ""
  # Takes precedence over the tag.
  digest: ""
  pullPolicy: IfNotPresent
  # Names of Secrets, in addition to global.imagePullSecrets.
  pullSecrets: []

# Do not change these three after the installation.
nameOverride: ""
fullnameOverride: ""
clusterDomain: cluster.local

commonLabels: {}

# The number of members, from 1 to 9. Change it with `helm upgrade`, never with `kubectl scale`.
replicaCount: 3

# Whether members without data may form an empty cluster: "new" allows it, "existing" does not, and "" allows it only at installation.
initialClusterState: ""

# The Secret with which members recognize each other, under the key `secret`. Generated if empty.
joinSecret:
  existingSecret: ""

tls:
  # generated, cert-manager or existing.
  source: generated
  # Further names for the certificates of the members' and proxies' client ports.
  extraDnsNames: []
  certManager:
    # Such as {kind: ClusterIssuer, name: internal}. The issuer must provide ca.crt. If empty, the chart creates a CA.
    clientIssuerRef: {}
    peerIssuerRef: {}
    duration: 2160h
  # With the source `existing`: Secrets with tls.crt, tls.key and ca.crt.
  existingSecrets:
    server: ""
    peer: ""
    root: ""
    proxy: ""

auth:
  rbac:
    # Enable authentication, and manage the users and roles below. If false, the chart leaves all of that as it is.
    create: true
    # Generated if both this and existingSecret are empty.
    rootPassword: ""
    existingSecret: ""
    existingSecretPasswordKey: etcd-root-password
    # - name: shop
    #   permissions:
    #     - {type: readwrite, prefix: /shop/}
    #     - {type: read, key: /a, range-end: /b}
    roles: []
    # - {name: shop, roles: [shop]}    # with a generated password
    # - {name: audit, roles: [shop], existingSecret: audit, existingSecretPasswordKey: password}
    # - {name: batch, roles: [shop], noPassword: true}    # for a client certificate with this common name
    users: []
    # Delete the users and roles that are not listed.
    prune: false

logLevel: info
autoCompactionMode: periodic
# "0" keeps all revisions.
autoCompactionRetention: "0"

# Kubernetes does not allow changing these after the installation.
persistence:
  # "" is the default class, and "-" is no class.
  storageClass: ""
  accessModes: [ReadWriteOnce]
  size: 8Gi

# Continuous backup: to a bucket if s3.url is set, and otherwise to a ReadWriteMany volume.
disasterRecovery:
  enabled: false
  interval: 6h
  retention: 168h
  # A Secret with backup encryption keys, under the key `keys`.
  encryptionKeySecret: ""
  pvc:
    existingClaim: ""
    storageClassName: ""
    size: 20Gi
  s3:
    # s3://BUCKET/PREFIX. Give each release its own prefix.
    url: ""
    endpoint: ""
    region: ""
    # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
    existingSecret: ""

# Refuse an upgrade that lowers replicaCount and changes other values, because Kubernetes may reject those after the shrink.
shrinkSeparately: false

# The members' pods. A rolling update pauses after each one, so that DNS caches can learn its new address.
minReadySeconds: 30
updateStrategy:
  # RollingUpdate, optionally with rollingUpdate.partition, or OnDelete.
  type: RollingUpdate
# Each takes the timing fields of a probe, such as periodSeconds. `enabled` turns the startup probe on, or the liveness probe off.
startupProbe: {}
livenessProbe: {}
readinessProbe: {}
# Kubernetes expands $(NAME) in extraArgs, extraFlags and extraEnvVars. All other values are literal.
extraArgs: []
extraEnvVars: []
extraVolumes: []
extraVolumeMounts: []
podAnnotations: {}
resources:
  requests: {cpu: 100m, memory: 256Mi}
affinity: {}
# If empty, the pods are spread over nodes and zones where possible.
topologySpreadConstraints: []
service:
  type: ClusterIP
  annotations: {}

# All pods, including those of proxies and jobs.
podLabels: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
serviceAccount:
  create: false
  # Defaults to the release's name if the chart creates the account, and otherwise to "default".
  name: ""
  annotations: {}
# On OpenShift, the three IDs are omitted unless you change runAsUser.
podSecurityContext:
  enabled: true
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
containerSecurityContext:
  enabled: true
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

proxies:
  readonly: &proxy
    enabled: false
    replicaCount: 2
    # If false, clients need only the CA certificate and a password.
    requireClientCertificate: true
    # Let clients authenticate with the common name of their certificate. Needs identity.proxyCommonName.
    forwardIdentity: false
    mirror:
      enabled: false
      # If empty, all keys are mirrored.
      prefixes: []
      # For how long the mirror serves reads during an outage: never, always, or a duration.
      # To let users log in during one, add --cache-credentials to extraFlags.
      stale: never
      # A Secret with the password of the mirror's user, under the key `password` and without a line break. Generated if empty.
      existingSecret: ""
    startupProbe: {}
    livenessProbe: {}
    readinessProbe: {}
    # Further flags of `etcd proxy`.
    extraFlags: []
    podAnnotations: {}
    resources:
      requests: {cpu: 50m, memory: 64Mi}
    affinity: {}
    topologySpreadConstraints: []
    service:
      type: ClusterIP
      annotations: {}
  readwrite: *proxy

identity:
  # The common name of the proxies' certificate. If it is set, the members let the proxies act for users and serve tenants.
  proxyCommonName: ""
  # Let the proxies also act for users with the root role.
  allowRoot: false

# Confine the clients of all proxies to their tenants. Needs identity.proxyCommonName.
tenancy:
  enabled: false
  # The users who can see the usage of all tenants.
  admins: [root]
  # The entries of the tenants file, which docs/tenants.md describes. A change replaces the proxies' pods.
  tenants: []

# OpenTelemetry spans from members and proxies.
tracing:
  enabled: false
  # HOST:PORT of a collector that receives OTLP over gRPC without TLS.
  address: ""
  # For requests without a trace context. Other requests follow their caller's decision.
  samplesPerMillion: 0

# The jobs that bootstrap the cluster, resize it, and apply the users.
jobs:
  # For how long each command waits for the cluster. Keep Helm's --timeout above twice this time plus one minute.
  timeoutSeconds: 110
  podAnnotations: {}
  resources:
    requests: {cpu: 10m, memory: 32Mi}

pdb:
  create: true
  maxUnavailable: 1

networkPolicy:
  enabled: true
  # If false, a client pod must be in this namespace and have the label SERVICE-client=true for the Service that it uses.
  allowExternal: true
  # Further ingress rules for members and proxies.
  extraIngress: []

# Both need the Prometheus Operator.
metrics:
  serviceMonitor:
    enabled: false
    interval: 30s
    additionalLabels: {}
  prometheusRule:
    enabled: false
    additionalLabels: {}
