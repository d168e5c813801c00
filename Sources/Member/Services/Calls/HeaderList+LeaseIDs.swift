import EtcdBase
import EtcdHTTP

// A proxy names the lease IDs of an isolated namespace in a request for the list of leases. Otherwise the member would require the
// permission to read the keys of all other namespaces' leases. The field only narrows the list, so any client may send it.
extension HeaderList {
  private static var leaseIDsField: String { "x-etcd-lease-ids" }

  /// All IDs if the field is missing or malformed.
  package var listedLeaseIDs: ClosedRange<Int64> {
    guard let texts = self[Self.leaseIDsField]?.cut(at: "-"), let first = Int64(texts.0),
      let last = Int64(texts.1), first <= last
    else { return .min ... .max }
    return first...last
  }

  package mutating func restrictLeaseList(to ids: ClosedRange<Int64>) {
    remove(Self.leaseIDsField)
    add(Self.leaseIDsField, "\(ids.lowerBound)-\(ids.upperBound)")
  }
}
