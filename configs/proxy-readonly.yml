# A readonly proxy in front of the three members of configs/cluster. It forwards reads and watches, and rejects
# writes. See docs/readonly-proxy.md; etcd.conf.yml describes each key.
proxy: readonly
data-dir: proxy.etcd
listen-client-urls: http://127.0.0.1:2379

# Peer URLs from which the proxy fetches the member list. The list is saved in proxy.etcd/proxy/cluster, which
# takes precedence over this setting on later starts.
initial-cluster: m1=http://127.0.0.1:12380,m2=http://127.0.0.1:22380,m3=http://127.0.0.1:32380

# In milliseconds: the member list refresh interval, the maximum backoff for a failed endpoint, and the connect and
# write timeouts. The read timeout is disabled because it would interrupt watches.
proxy-refresh-interval: 30000
proxy-failure-wait: 5000
proxy-dial-timeout: 1000
proxy-write-timeout: 5000
proxy-read-timeout: 0

# For downstream and upstream TLS, use https in listen-client-urls and set:
#client-transport-security:
#  cert-file: server.pem
#  key-file: server-key.pem
#  trusted-ca-file: ca.pem
#  client-cert-auth: true
# The proxy also uses these files to connect to the members' client ports. peer-transport-security applies to their
# peer ports, from which it fetches the member list.
