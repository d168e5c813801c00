# All settings of a member, each at its default.
#
#   etcd --config-file etcd.conf.yml                  starts with them
#   etcd --config-file etcd.conf.yml --check-config   shows what they come to
#
# With a file, flags and ETCD_ variables are ignored. Leave out what you do not need.
#
# Every time may have a unit: 500ms, 10s, 168h. Go etcd accepts only plain numbers, which are
# nanoseconds unless the description names milliseconds or seconds.

# ---- Member ----

# Name of this member for people; it must stand in --initial-cluster.
name: 'default'

# Directory of everything the member keeps; empty means ${name}.etcd in the working directory.
data-dir:

# Directory of the write-ahead log alone, best on a disk of its own; empty keeps it in the data
# directory.
wal-dir:

# Applied entries after which the log is cut by a snapshot.
snapshot-count: 100000

# Entries kept behind a snapshot, so that a slow follower can catch up without one. Since 3.5.
# Also --snapshot-catchup-entries.
experimental-snapshot-catchup-entries: 5000

# Milliseconds between two heartbeats of the leader to its followers; about one round trip between
# members.
heartbeat-interval: 100

# Milliseconds without a leader until a follower stands for election; at least five heartbeats, at
# most 50000.
election-timeout: 1000

# Shorten the first wait for an election when a member starts; switch off where links between
# sites are slow.
initial-election-tick-advance: true

# URLs, separated by commas, on which other members are heard; numeric addresses or localhost.
listen-peer-urls: 'http://localhost:2380'

# URLs, separated by commas, on which clients are heard; numeric addresses or localhost.
listen-client-urls: 'http://localhost:2379'

# URLs, separated by commas, for HTTP: JSON, pages and the v2 API. --listen-client-urls then
# serves gRPC only. Since 3.4.25.
listen-client-http-urls:

# Snapshot files that are kept; 0 keeps all.
max-snapshots: 5

# Files of the write-ahead log that are kept; 0 keeps all.
max-wals: 5

# Size of the store at which writing stops and an alarm is raised; 0 means 2 GiB, a negative
# number no bound. Sizes may have a unit: 8GB, 8GiB.
quota-backend-bytes: 0

# Longest time until changes are committed to the store's file; 0 means 100ms.
backend-batch-interval: 0

# Changes after which they are committed to the store's file; 0 means 10000.
backend-batch-limit: 0

# Operations that one transaction may hold.
max-txn-ops: 128

# Largest request of a client, in bytes.
max-request-bytes: 1572864

# Streams that one client connection may hold open at a time.
max-concurrent-streams: 4294967295

# Shortest pause between two pings of a client; one that pings faster is sent away.
grpc-keepalive-min-time: 5000000000

# Pause after which the server pings a silent client; 0 never pings.
grpc-keepalive-interval: 7200000000000

# Time a pinged client has to answer before its connection is closed; 0 waits without end.
grpc-keepalive-timeout: 20000000000

# Keep the program's memory, and what it has read of the store, in RAM. Needs the right to lock
# memory. Since 3.5.
# Also --memory-mlock.
experimental-memory-mlock: false

# Defragment the store at the start if that frees this many megabytes; 0 never does. Since 3.5.
# Also --bootstrap-defrag-threshold-megabytes.
experimental-bootstrap-defrag-threshold-megabytes: 0

# Listen on an address although old connections of it are not forgotten yet. Since 3.5.
# Without effect: it is always on.
socket-reuse-address: false

# Listen on ports that another process uses with this option too: each gets a part of the
# connections. Since 3.5.
socket-reuse-port: false

# Time that a link to another member may be silent, at least 5s. Since 3.5.
raft-read-timeout: 5000000000

# Time that another member may accept nothing, at least 5s. Since 3.5.
raft-write-timeout: 5000000000

# ---- Backups ----

# Directory, or s3://BUCKET/PREFIX, to which the member writes backups by itself: any moment can
# be restored. Not in etcd.
backup-dir:

# Time between two full snapshots; the changes between them are written all the time.
backup-interval: 6h0m0s

# How long every moment can be restored, such as 168h; older backups of this member are removed, 0
# keeps all.
backup-retention: 168h0m0s

# File with keys from `openssl rand -hex 32`, one per line; the first one encrypts the backups.
# Empty: they are not encrypted.
backup-encryption-key-file:

# URL of an S3-compatible store; empty takes $AWS_ENDPOINT_URL, or Amazon's.
backup-s3-endpoint:

# Region of the bucket; empty takes $AWS_REGION, or us-east-1.
backup-s3-region:

# File with the keys or a credential_process, as AWS's tools write it; empty takes
# $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY, or ~/.aws/credentials and ~/.aws/config.
backup-s3-credentials-file:

# Where requests name the bucket: path, virtual (in the host name), or auto: path unless the store
# refuses it.
backup-s3-addressing: 'auto'

# ---- Clustering ----

# URLs under which other members reach this one; host names are allowed.
initial-advertise-peer-urls: 'http://localhost:2380'

# All first members, as name=URL separated by commas; a name with several URLs is repeated.
initial-cluster: 'default=http://localhost:2380'

# 'new' founds a cluster, 'existing' joins one that runs.
initial-cluster-state: 'new'

# Word that goes into the ids of cluster and members; give every cluster its own, so that members
# cannot stray.
initial-cluster-token: 'etcd-cluster'

# '3.4' starts a new cluster at this version and holds it there, so that Go members of 3.4 can
# join. 'etcdctl downgrade cancel' lets it go up. Not in 3.4.
initial-cluster-version:

# Version that a cluster without Go members goes up to. Go members of an earlier version cannot
# join it. Not in 3.4.
preferred-cluster-version: '3.5'

# URLs that are told to clients; they must reach the member from where the clients are.
advertise-client-urls: 'http://localhost:2379'

# URL of a token at a discovery service through which the first members find each other.
discovery:

# What a new member does if the discovered cluster is full: 'proxy' (v2 API only) or 'exit'.
discovery-fallback: 'proxy'

# HTTP proxy through which the discovery service is called.
discovery-proxy:

# DNS domain whose SRV records name the first members.
discovery-srv:

# Suffix to the name of the SRV records, where one domain holds several clusters.
discovery-srv-name:

# Time to wait for names in SRV records that cannot be resolved. Then the start fails. Not in 3.4.
discovery-timeout: 30000000000

# Be a discovery service for other clusters: /new?size=N makes a token on the client port, for
# everyone. Not in 3.4.
serve-discovery: false

# Refuse changes of membership that would cost the quorum.
strict-reconfig-check: true

# Learners that the cluster may have. Must be the same on all members. Since 3.5.
# Also --max-learners.
experimental-max-learners: 1

# Vote, but store no keys and never lead. Two members and a witness survive the loss of any one.
# Not in 3.4.
witness: false

# The leader hands over to a healthy member with a higher priority. 0: lead only while no other
# member can. Not in 3.4.
leader-priority: 1

# Ask whether an election could be won before calling it, so that a returning member disturbs
# nobody. Off in 3.4.
pre-vote: true

# What automatic compaction keeps; 0 switches it off.
auto-compaction-retention: '0'

# How the retention is meant: 'periodic' as a time (hours where no unit stands: '5m', '1'),
# 'revision' as a count of revisions.
auto-compaction-mode: 'periodic'

# Serve the v2 API to clients. Off in 3.4.
enable-v2: true

# 'write-only' and later stages switch --enable-v2 off, and refuse to start on keys of the v2 API.
# Since 3.5.
v2-deprecation: 'not-yet'

# Join a cluster of the following minor version, for a way back from 3.5. Since 3.4.31.
# Refused for now: the member does not serve it yet.
next-cluster-version-compatible: false

# Token in another cluster by which the first members find each other; needs
# --discovery-endpoints. Since 3.6.
discovery-token:

# Client URLs of that cluster, separated by commas. Since 3.6.
discovery-endpoints: []

# Time to connect there, before the request is repeated; 0 waits for --discovery-request-timeout.
# Since 3.6.
discovery-dial-timeout: 2000000000

# Time for a request there, before it is repeated. Since 3.6.
discovery-request-timeout: 5000000000

# Silence after which a connection there is pinged. Since 3.6.
discovery-keepalive-time: 2000000000

# Time for the reply to such a ping. Since 3.6.
discovery-keepalive-timeout: 6000000000

# Without certificate files, call that cluster in clear text. Since 3.6.
discovery-insecure-transport: true

# Do not check that cluster's certificates. For tests only. Since 3.6.
discovery-insecure-skip-tls-verify: false

# Certificate (PEM) shown to that cluster. Since 3.6.
discovery-cert:

# Private key (PEM) of --discovery-cert. Since 3.6.
discovery-key:

# CA certificates (PEM) that vouch for that cluster. Since 3.6.
discovery-cacert:

# User of that cluster, as NAME or NAME:PASSWORD. Since 3.6.
discovery-user:

# Password of --discovery-user, if that holds none. Since 3.6.
discovery-password:

# ---- Auth ----

# Kind of token that a signed-in user gets: 'simple',
# 'jwt,pub-key=FILE,priv-key=FILE,sign-method=RS256,ttl=5m', or nothing for none.
auth-token: 'simple'

# Work that goes into the hash of a password, 4 to 31; each step doubles it.
bcrypt-cost: 10

# Seconds that a simple token stays good without being used.
auth-token-ttl: 300

# ---- Profiling and Monitoring ----

# Serve run-time profiles to clients under /debug/pprof/.
enable-pprof: false

# Detail of the metrics: 'basic', or 'extensive' for histograms of every call.
metrics: 'basic'

# Further URLs, separated by commas, that serve /metrics and /health alone.
listen-metrics-urls:

# Serve the JSON form of the v3 API under /v3/.
enable-grpc-gateway: true

# ---- Logging ----

# Form of the log: 'capnslog' for plain lines, 'zap' for one JSON object a line.
logger: 'capnslog'

# Lines of --logger=zap: 'json', or 'console' for people. Selects --logger=zap if no logger is
# named. Since 3.6.
log-format: 'json'

# Where the log goes: 'default' (the journal under systemd, else stderr), 'stderr', 'stdout'; also
# 'systemd/journal', a file, or several outputs separated by commas, which select --logger=zap if
# no logger is named.
log-outputs: [default]

# Least level that is logged: debug, info, warn, error, dpanic, panic or fatal.
log-level: 'info'

# Begin a new log file when the present one is full; --log-outputs must name one file. Selects
# --logger=zap if no logger is named. Since 3.5.
enable-log-rotation: false

# When a log file is full (maxsize in MB), and which old ones are kept: maxage in days, maxbackups
# as a count, 0 for all. Since 3.5.
log-rotation-config-json: '{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}'

# ---- Client ports ----

# File that gets a line for each request, or 'stdout' or 'stderr'; opened again after SIGHUP.
# Empty writes none. Not in 3.4.
access-log:

# Form of these lines: 'text' for the Common Log Format with further fields, 'json' for one object
# a line. Not in 3.4.
access-log-format: 'text'

# Learn the clients' addresses from a load balancer by the PROXY protocol: 'on' requires its
# header, 'optional' accepts it. Not in 3.4.
proxy-protocol: 'off'

# Addresses or networks (10.0.0.0/8) of proxies whose X-Forwarded-For names the client, for the
# access log and limits per client. Not in 3.4.
trusted-proxies: []

# Requests, watches included, that one user of a certificate or one address may have open; 0 sets
# no limit. Not in 3.4.
max-open-requests-per-client: 0

# Requests that the same client may begin in a second; 0 sets no limit. Not in 3.4.
max-requests-per-second-per-client: 0

# Threads for the connections of clients: 1 leaves them to the main thread, 0 chooses by the
# number of processors. Not in 3.4.
threads: 0

# Serve a page for browsers at /, with the state of the cluster and its keys. Not in 3.4.
enable-console: true

# ---- v2 Proxy (deprecated) ----

# Run as an HTTP proxy in front of a cluster instead of a member: 'off', 'readonly' or 'on'.
proxy: 'off'

# Longest pause, in milliseconds, before an endpoint that failed is tried again.
proxy-failure-wait: 5000

# Milliseconds between two fetches of the list of members.
proxy-refresh-interval: 30000

# Milliseconds to connect to a member; 0 for no bound.
proxy-dial-timeout: 1000

# Milliseconds to write to a member; 0 for no bound.
proxy-write-timeout: 5000

# Milliseconds that a member may be silent while a request over HTTP/1.1 waits; 0 for no bound, as
# watches need.
proxy-read-timeout: 0

# Shares of requests by a member's client address: 10.0.0.1:2379=5. Members that are not named
# have 1. Empty: all are equal.
proxy-endpoint-weights: []

# Use the members with the shortest round trip, and others only when those cannot be reached.
proxy-nearest-first: false

# Let clients of a proxy share watches, lease renewals and replies to serializable reads, as
# behind 'etcd grpc-proxy'.
proxy-share: false

# Put in front of every key of every request.
proxy-namespace:

# Hide the leases of other namespaces, and refuse what concerns the whole cluster: compaction,
# snapshots, maintenance, changes of members and users, and the v2 API.
proxy-namespace-isolation: false

# Never answer a serializable read with an older revision than was answered before.
proxy-serializable-ordering: false

# Key prefix under which proxies own keys, to answer linearizable reads of them alone. The proxy
# itself writes keys under this prefix and holds a lease, even if it is readonly.
proxy-leasing-prefix:

# Answer reads and watches of keys with these prefixes, separated by commas, from a copy that the
# proxy keeps. 'all' means every key.
proxy-mirror: []

# Disk space for the copy and five minutes of history.
proxy-mirror-max-bytes: 8589934592

# NAME:PASSWORD of a user who may read the copied keys, if the cluster has authentication enabled.
proxy-mirror-user:

# How old a reply may be while the cluster cannot be reached: 'never', 'always' or a time such as
# '10m'.
proxy-stale: 'never'

# How old a reply to a serializable read may be.
proxy-max-staleness: 10000000000

# ---- Experimental feature ----

# Features by their names in etcd 3.6 and 3.7, such as
# InitialCorruptCheck=true,LeaseCheckpoint=true.
feature-gates:

# Hash all stored data, and compare it with the other members, before serving.
# Also --initial-corrupt-check.
experimental-initial-corrupt-check: false

# Pause between two comparisons of the data with the other members; 0 for none.
# Also --corrupt-check-time.
experimental-corrupt-check-time: 0

# Serve the v2 API from v3 keys under this prefix.
# Refused for now: the v2 API over v3 keys is not built yet.
experimental-enable-v2v3:

# How bbolt keeps its free pages, 'array' or 'map'; without effect, this store is another.
# Also --backend-bbolt-freelist-type. Without effect: the store keeps no such list.
experimental-backend-bbolt-freelist-type: 'array'

# Let the leader tell its followers the remaining time of leases, so that a change of leader does
# not renew them.
experimental-enable-lease-checkpoint: false

# Keep these times on disk as well; needs --experimental-enable-lease-checkpoint.
experimental-enable-lease-checkpoint-persist: false

# Revisions that one step of a compaction removes.
# Also --compaction-batch-limit.
experimental-compaction-batch-limit: 128

# Pause between two steps of a compaction while clients wait. Since 3.5.
# Also --compaction-sleep-interval.
experimental-compaction-sleep-interval: 1000000

# Let the leader compare the hashes of compactions with its followers'. Since 3.5.
experimental-compact-hash-check-enabled: false

# Pause between two comparisons of the hashes of compactions. Since 3.5.
# Also --compact-hash-check-time.
experimental-compact-hash-check-time: 60000000000

# Interval between checks whether a downgrade of the cluster is complete. Since 3.5.
# Also --downgrade-check-time.
experimental-downgrade-check-time: 5000000000

# Report NOT_SERVING to gRPC health checks during a defragmentation, so that clients go to other
# members. Since 3.5.
experimental-stop-grpc-service-on-defrag: false

# Pause between progress notices of a silent watch, at least 100ms.
# Also --watch-progress-notify-interval.
experimental-watch-progress-notify-interval: 600000000000

# Time that a request may take to apply before a warning is logged.
# Also --warning-apply-duration.
experimental-warning-apply-duration: 100000000

# Time that a call may take before a warning is logged; 0 for no warnings. Since 3.5.
# Also --warning-unary-request-duration.
experimental-warning-unary-request-duration: 300000000

# ---- Unsafe feature ----

# Disaster recovery only: restart as a one-member cluster. Writes held only by other members are
# lost.
force-new-cluster: false

# Never wait for the disk. A crash of the machine loses writes that were answered.
unsafe-no-fsync: false

# ---- Of etcd 3.5 and 3.6, not built ----

# Refused for now: the store has no such buffer; leave the flag out.
experimental-txn-mode-write-with-shared-buffer: true

# Also --enable-distributed-tracing. Refused for now: the member sends no traces; --access-log and --warning-unary-request-duration tell how long calls take.
experimental-enable-distributed-tracing: false

# Also --distributed-tracing-address. Without effect: distributed tracing is off.
experimental-distributed-tracing-address: 'localhost:4317'

# Also --distributed-tracing-service-name. Without effect: distributed tracing is off.
experimental-distributed-tracing-service-name: 'etcd'

# Also --distributed-tracing-instance-id. Without effect: distributed tracing is off.
experimental-distributed-tracing-instance-id:

# Also --distributed-tracing-sampling-rate. Without effect: distributed tracing is off.
experimental-distributed-tracing-sampling-rate: 0

# ---- TO BE DEPRECATED ----

# Old name of --log-outputs.
#log-output: [default]

# Log everything; --log-level=debug says the same.
#debug: false

# Levels of single packages of the plain log, such as 'etcdmain=CRITICAL,etcdserver=DEBUG'.
#log-package-levels:

# ---- Security ----

# Years that a certificate of --auto-tls or --peer-auto-tls is valid. Since 3.5.
self-signed-cert-validity: 1

# Cipher suites for TLS up to 1.2, by their IANA names, separated by commas, best first; empty
# leaves the choice to the TLS library.
cipher-suites: []

# Oldest version of TLS that is spoken: 'TLS1.2' or 'TLS1.3'. Since 3.4.25.
tls-min-version: 'TLS1.2'

# Newest version of TLS that is spoken; empty sets no bound. Since 3.4.25.
tls-max-version:

# Origins of web pages that may call the HTTP API, separated by commas; '*' allows all, empty none
# but its own.
cors:

# Host names under which unencrypted HTTP may be called, separated by commas; empty or '*' allows
# all.
host-whitelist: '*'

# TLS toward clients.
client-transport-security:

  # Certificate (PEM) shown to clients; read anew for every handshake.
  cert-file:

  # Private key (PEM) of --cert-file.
  key-file:

  # Certificate (PEM) that --proxy shows to members instead of --cert-file. A member itself opens
  # no such connection. Since 3.5.
  client-cert-file:

  # Private key (PEM) of --client-cert-file. Since 3.5.
  client-key-file:

  # Serve only clients that show a certificate of the trusted CA.
  client-cert-auth: false

  # Revocation lists for client certificates (PEM or DER), each applied to its issuer; reloaded
  # when the file changes.
  crl-file:

  # Names, separated by commas, of which a client's certificate must carry one.
  allowed-hostname: []

  # CA certificates (PEM) that vouch for clients; setting it already asks clients for
  # certificates. Reloaded when the file changes.
  trusted-ca-file:

  # Show clients a certificate made and signed by the member itself.
  auto-tls: false

  # Old name: means --trusted-ca-file and --client-cert-auth together.
  # Deprecated; use --trusted-ca-file and --client-cert-auth.
  #ca-file:

# TLS between members.
peer-transport-security:

  # Certificate (PEM) shown to other members, as server and as client.
  cert-file:

  # Private key (PEM) of --peer-cert-file.
  key-file:

  # Certificate (PEM) shown to members that this one calls, instead of --peer-cert-file. Since
  # 3.5.
  client-cert-file:

  # Private key (PEM) of --peer-client-cert-file. Since 3.5.
  client-key-file:

  # Hear only members that show a certificate of the trusted CA.
  client-cert-auth: false

  # CA certificates (PEM) that vouch for other members. Reloaded when the file changes.
  trusted-ca-file:

  # Encrypt between members with self-made certificates.
  auto-tls: false

  # Revocation lists for member certificates (PEM or DER), each applied to its issuer; reloaded
  # when the file changes.
  crl-file:

  # Common names, separated by commas, of which a member's certificate must carry one.
  allowed-cn: []

  # Names, separated by commas, of which a member's certificate must carry one; not together with
  # --peer-cert-allowed-cn.
  allowed-hostname: []

  # Old name: means --peer-trusted-ca-file and --peer-client-cert-auth together.
  # Deprecated; use --peer-trusted-ca-file and --peer-client-cert-auth.
  #ca-file:

  # Do not compare a member's address with the names in its certificate.
  # Also --peer-skip-client-san-verification.
  skip-client-san-verification: false
