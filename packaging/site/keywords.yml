# The subject index of the manual: the words under which the search ranks a page first, including the synonyms that the text avoids.
README.md: overview introduction features drop-in replacement compatible build source compile demo
docs/tutorial.md: getting started quickstart first steps beginner local put get read write delete watch key prefix transaction lock
docs/install.md: install installation download package deb apt debian ubuntu tarball binary docker podman container image arm64 uninstall
docs/concepts.md: glossary meaning revision mvcc lease ttl raft leader election learner linearizable serializable transaction
docs/guarantees.md: consistency durability lose loss linearizable stale ordering fencing lock expiry partition split brain safe
docs/limitations.md: production ready maturity unsupported known issues license windows macos
docs/service-discovery.md: register service discovery registration follow configuration file confd consul consul-template nginx upstream tini health check
docs/swift-client.md: swift client library sdk code application session lock election
docs/json-api.md: curl http rest json websocket base64 grpc gateway
docs/deploy.md: deploy set up setup create three 3 node cluster production
docs/deploy-cluster.md: cfssl external systemd static
docs/bootstrap.md: bootstrap discovery token url dns srv
docs/join.md: join autoscaling self-healing compose standby
docs/helm.md: helm chart kubernetes k8s statefulset bitnami values
docs/kubernetes.md: kubeadm kube-apiserver control plane kubernetes
docs/witness.md: witness two 2 node tiebreaker arbiter
docs/sizing.md: hardware requirements memory ram cpu disk ssd capacity tuning timeout heartbeat latency zone region large
docs/client-ports.md: log logging access rate limit throttle load balancer haproxy nginx signal
docs/security.md: security secure hardening firewall port open network encryption rest audit
docs/secret.md: secret leaked convert peer-port client-tls
docs/tls.md: tls ssl https mtls x509 certificate cert ca renew rotate expired revoke crl
docs/users.md: authentication auth rbac user role permission password access root login
docs/proxies.md: proxy readonly read-only reject block writes
docs/mirror.md: mirror cache outage offline stale down unavailable
docs/tenants.md: tenant tenancy multi-tenant namespace isolate isolation prefix team share
docs/identity.md: identity forwarding common name
docs/reload.md: reload sighup drain graceful zero-downtime
docs/failover.md: failover retry balancing hedge weight
docs/proxy-compatibility.md: grpc-proxy gateway legacy
docs/monitoring.md: monitor monitoring prometheus grafana dashboard scrape metrics events
docs/alerts.md: alert alerting rules runbook alertmanager firing
docs/health.md: health healthy check liveness readiness probe livez readyz status restart stop safely
docs/doctor.md: troubleshoot troubleshooting diagnose debug problem wrong unhealthy broken slow error timed out mismatch
docs/console.md: web ui gui browser console
docs/tracing.md: tracing trace opentelemetry otel otlp jaeger span
docs/members.md: add remove replace member node machine server scale grow shrink resize promote learner ip address failed dead
docs/quota.md: quota nospace mvcc database space exceeded full disk size auto compact compaction compacted retention defrag defragment reclaim alarm
docs/upgrade.md: upgrade update rolling rollback downgrade version release
docs/go-etcd.md: migrate migration switch existing upstream original mixed
docs/backup.md: backup back up restore snapshot save take s3 bucket point time pitr schedule encrypt
docs/undelete.md: undelete undo accidental accidentally deleted mistake
docs/recovery.md: disaster recovery recover lost quorum majority force-new-cluster
docs/corruption.md: corruption corrupt corrupted damaged checksum repair
docs/flags.md: flag option command line environment variable configuration setting default yaml
docs/etcdctl.md: etcdctl cli command
docs/limits.md: limit maximum max largest value request size
docs/differences.md: differences different compare compatibility incompatible
docs/performance.md: performance benchmark throughput fast faster speed
HACKING.md: contribute contributing develop test
