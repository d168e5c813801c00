/// The size of the store at which writes are refused, for a value of `--quota-backend-bytes`: 0 means the default, a negative
/// number no quota (nil). As etcd 3.4: etcdserver/quota.go.
package func backendQuota(given bytes: Int64) -> Int64? {
  bytes < 0 ? nil : bytes == 0 ? Limits.Store.defaultQuotaBytes : bytes
}
