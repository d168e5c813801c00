# A three-member cluster behind a proxy on 127.0.0.1:2379. See docs/join.md.
# The secret secures the peer ports. Clients use no TLS, because the client URL says http.
# You can enable authentication (docs/users.md) without changing this file.
#
#   openssl rand -hex 32 > join.secret
#   docker compose up --scale etcd=3
services:
  etcd:
    image: etcd:3.7.1
    command: [etcd, "--join=etcd:2380", --cluster-size=3, "--listen-client-urls=http://0.0.0.0:2379"]
    # As a variable, the path also reaches etcdctl in the container, which then acts as root.
    environment: {ETCD_JOIN_SECRET_FILE: /run/secrets/join}
    deploy: {replicas: 3}
    restart: unless-stopped
    secrets: [join]
    # Each replica needs a volume of its own, so it must be anonymous. After `docker compose down`, new containers do not get the old ones.
    volumes: [/var/lib/etcd]
    healthcheck:
      test: [CMD, etcdctl, endpoint, health]
      interval: 5s
  proxy:
    image: etcd:3.7.1
    command:
      - etcd
      - proxy
      - --join=etcd:2380
      - --listen-addr=0.0.0.0:2379
      - --data-dir=/var/lib/etcd/proxy
    restart: unless-stopped
    ports: ["127.0.0.1:2379:2379"]
secrets:
  join:
    file: ./join.secret
