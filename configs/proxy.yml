# Settings for `etcd proxy --config-file proxy.yml`. Each key is a flag in `etcd proxy --help`. See docs/proxies.md.

# Client addresses of one or more members, here those of configs/cluster. The proxy finds the others.
# You can replace this key with discovery-srv, discovery or join.
endpoints: [127.0.0.1:12379, 127.0.0.1:22379, 127.0.0.1:32379]
listen-addr: localhost:2379
# With etcd-proxy.service, use /var/lib/etcd-proxy.
data-dir: default.proxy
# Set this to false to forward writes.
readonly: true

# Serve reads from a local copy. During an outage, keep serving it for an hour, although it may be stale.
#mirror: all
#stale: 1h

# TLS for clients, which then need a certificate from this CA. pki/certificates.sh creates these files.
#cert-file: proxy.pem
#key-file: proxy-key.pem
#trusted-ca-file: ca.pem

# TLS for the members' client ports.
#cert: proxy.pem
#key: proxy-key.pem
#cacert: ca.pem
