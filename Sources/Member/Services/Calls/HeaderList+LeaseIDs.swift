import EtcdBase
import EtcdHTTP

// A proxy names the lease IDs of the caller's isolated namespace. A member then lists only those leases, and takes the ID of a
// lock's implicit lease from them. Any client can send the field, so `AuthStore.checkLeaseList` does not take its word.
extension HeaderList {
  private static var leaseIDsField: String { "x-etcd-lease-ids" }

  /// Nil if the field is missing or malformed.
  package var leaseIDs: ClosedRange<Int64>? {
    guard let texts = self[Self.leaseIDsField]?.cut(at: "-"), let first = Int64(texts.0),
      let last = Int64(texts.1), first > 0, first <= last
    else { return nil }
    return first...last
  }

  package mutating func restrictLeases(to ids: ClosedRange<Int64>) {
    remove(Self.leaseIDsField)
    add(Self.leaseIDsField, "\(ids.lowerBound)-\(ids.upperBound)")
  }
}
