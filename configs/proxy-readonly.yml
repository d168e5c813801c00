# A readonly proxy for the three members of configs/cluster, in the form of Go etcd: `etcd --config-file`. etcd.conf.yml
# describes each key. For a new installation, or for a mirror, a namespace or tenants, use proxy.yml.
proxy: readonly
data-dir: proxy.etcd
listen-client-urls: http://127.0.0.1:2379

# Peer URLs from which the proxy fetches the member list. The list is saved in proxy.etcd/proxy, so the proxy
# still finds the cluster after these members have been replaced.
initial-cluster: m1=http://127.0.0.1:12380,m2=http://127.0.0.1:22380,m3=http://127.0.0.1:32380

# In milliseconds: the member list refresh interval, the maximum backoff for a failed endpoint, and the connect and
# write timeouts. The read timeout is disabled because it would interrupt watches.
proxy-refresh-interval: 30000
proxy-failure-wait: 5000
proxy-dial-timeout: 1000
proxy-write-timeout: 5000
proxy-read-timeout: 0

# For TLS, create the certificates with pki/certificates.sh --peer-ca, use https in listen-client-urls, and set the
# following. Clients then need a certificate from the trusted CA. The proxy also presents its certificate to the
# members, so server.pem, which lacks client authentication, is not enough. See docs/tls.md#certificate-profiles.
#client-transport-security:
#  cert-file: proxy.pem
#  key-file: proxy-key.pem
#  trusted-ca-file: ca.pem

# If the members' peer ports use TLS, use https in initial-cluster and set:
#peer-transport-security:
#  cert-file: peer.pem
#  key-file: peer-key.pem
#  trusted-ca-file: peer-ca.pem
