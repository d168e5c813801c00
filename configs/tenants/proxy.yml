# A proxy that serves the tenants in tenants.yml on one port. See docs/tenants.md.
#
# The members need client TLS and ETCD_IDENTITY_PROXIES, as in etcd.env, and the users in users.yml.
# Copy these files to the directory in which you ran pki/certificates.sh, add the certificates, and start the proxy:
#   sh "$CONFIGS"/pki/named-certificate.sh etcd-proxy 127.0.0.1
#   for user in root apiserver-blue apiserver-green dashboard; do sh "$CONFIGS"/pki/named-certificate.sh $user; done
#   etcd proxy --config-file proxy.yml
listen-addr: 127.0.0.1:23790
metrics-addr: 127.0.0.1:23791
tenants-file: tenants.yml
forward-identity: true

# Connections from clients
cert-file: etcd-proxy.pem
key-file: etcd-proxy-key.pem
trusted-ca-file: ca.pem

# Connections to members
endpoints: ["https://127.0.0.1:2379"]
cert: etcd-proxy.pem
key: etcd-proxy-key.pem
cacert: ca.pem

# To export OpenTelemetry spans (see docs/tracing.md), set:
#enable-distributed-tracing: true
#distributed-tracing-address: 127.0.0.1:4317
#distributed-tracing-service-name: etcd-proxy
