# The users of tenants.yml, who authenticate with certificates. Members check permissions on the full keys, including
# each tenant's prefix. Apply this file at a member, and then enable authentication:
#   etcdctl auth apply users.yml --endpoints=https://127.0.0.1:2379 --cacert=ca.pem --cert=root.pem --key=root-key.pem
#   etcdctl auth enable --endpoints=https://127.0.0.1:2379 --cacert=ca.pem --cert=root.pem --key=root-key.pem
roles:
  - {name: blue, permissions: [{type: readwrite, prefix: /blue/}]}
  - {name: blue-readers, permissions: [{type: read, prefix: /blue/}]}
  - {name: green, permissions: [{type: readwrite, prefix: /green/}]}
users:
  - {name: root, roles: [root], no-password: true}
  - {name: apiserver-blue, roles: [blue], no-password: true}
  - {name: dashboard, roles: [blue-readers], no-password: true}
  - {name: apiserver-green, roles: [green], no-password: true}
