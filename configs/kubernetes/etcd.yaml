# A three-member cluster that forms and heals by itself, and a readonly proxy in front of it. See docs/join.md.
# Set the image in both workloads, and create the secret first:
#
#   kubectl create secret generic etcd-join --from-literal=secret="$(openssl rand -hex 32)"
#
# The secret secures the peer ports. Clients use no TLS, because the client URL says http. You can enable authentication
# (docs/users.md) without changing this file.
apiVersion: v1
kind: Service
metadata:
  name: etcd-peers
spec:
  clusterIP: None
  # A member is not ready until it has found the others, so it needs its DNS record before that.
  publishNotReadyAddresses: true
  selector: {app: etcd}
  ports:
    - {name: peer, port: 2380}
---
apiVersion: v1
kind: Service
metadata:
  name: etcd
spec:
  selector: {app: etcd}
  ports:
    - {name: client, port: 2379}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: etcd
spec:
  # Run `etcdctl cluster resize N --require-order` before you change this. Scale down only if it has succeeded.
  replicas: 3
  serviceName: etcd-peers
  # With the default policy, the second pod would wait for the first to become ready.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: etcd}
  template:
    metadata:
      labels: {app: etcd}
    spec:
      # Service links would add ETCD_* variables, which etcd reads as settings.
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: etcd}
      containers:
        - name: etcd
          image: etcd:3.7.1
          command:
            - etcd
            - --join=etcd-peers:2380
            - --cluster-size=3
            - --data-dir=/var/lib/etcd/data
            - --listen-client-urls=http://0.0.0.0:2379
            - --listen-metrics-urls=http://0.0.0.0:2381
          env:
            # As a variable, the path also reaches etcdctl in this container, which then acts as root.
            - {name: ETCD_JOIN_SECRET_FILE, value: /run/secrets/etcd-join/secret}
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
          # A member does not answer while it opens or repairs its store, which can take minutes for a large one.
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            timeoutSeconds: 5
            failureThreshold: 30
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
          volumeMounts:
            - {name: data, mountPath: /var/lib/etcd}
            - {name: join, mountPath: /run/secrets/etcd-join, readOnly: true}
      volumes:
        - name: join
          secret: {secretName: etcd-join}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 8Gi}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: etcd
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: etcd}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: etcd
spec:
  podSelector:
    matchLabels: {app: etcd}
  ingress:
    - ports: [{port: 2379}, {port: 2381}]
    - ports: [{port: 2380}]
      from:
        - podSelector:
            matchExpressions:
              - {key: app, operator: In, values: [etcd, etcd-readonly]}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: etcd-readonly
spec:
  replicas: 2
  selector:
    matchLabels: {app: etcd-readonly}
  template:
    metadata:
      labels: {app: etcd-readonly}
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532}
      containers:
        - name: proxy
          image: etcd:3.7.1
          command:
            - etcd
            - proxy
            - --readonly
            - --join=etcd-peers:2380
            - --data-dir=/var/lib/etcd/data
            - --listen-addr=0.0.0.0:2379
          ports:
            - {name: client, containerPort: 2379}
          livenessProbe:
            tcpSocket: {port: client}
          readinessProbe:
            httpGet: {path: /health, port: client}
            periodSeconds: 2
            timeoutSeconds: 5
          volumeMounts:
            - {name: state, mountPath: /var/lib/etcd}
      volumes:
        - name: state
          emptyDir: {}
---
apiVersion: v1
kind: Service
metadata:
  name: etcd-readonly
spec:
  selector: {app: etcd-readonly}
  ports:
    - {name: client, port: 2379}
