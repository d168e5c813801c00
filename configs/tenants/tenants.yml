# The tenants of proxy.yml. Send SIGHUP to the proxy after a change. See docs/tenants.md.

# Admins see the usage of all tenants, but none of their keys.
admins: [root]

tenants:
  - name: blue
    # User names, or common names of client certificates.
    users: [apiserver-blue]
    prefix: /blue/
    # All limits are optional. Keep the sum of all tenants below a quarter of the members' quota: see docs/quota.md.
    max-bytes: 256MiB
    max-keys: 500000
    max-leases: 10000
    max-watches: 10000
    write-bytes-per-second: 5MiB
    # Under overload, this tenant gets twice the default share.
    weight: 2

  - {name: blue-readers, users: [dashboard], same-keys-as: blue, readonly: true}

  - {name: green, users: [apiserver-green], prefix: /green/, max-bytes: 128MiB, max-keys: 250000}
