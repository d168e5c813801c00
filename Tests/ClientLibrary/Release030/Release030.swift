// A program written against release 0.3.0. It uses every public declaration of that release, and is compiled but never run.
//
// Do not edit this target. If it stops compiling, the library has broken its compatibility promise.
//
// Most functions appear twice: called with their default arguments, and by their compound name. A new parameter breaks the second form
// even if it has a default, and a new overload can make either ambiguous. Results that are discardable are discarded.
import EtcdClient

struct Settings: Codable { var limit: Int = 0 }

/// Compiles only if the value has exactly this type, without a conversion to an optional.
func exactly<Value>(_ value: Value) -> (Value.Type) -> Void { { _ in } }
func sendable<each Value: Sendable>(_ types: repeat (each Value).Type) {}
func hashable<each Value: Hashable & Sendable>(_ types: repeat (each Value).Type) {}
func printable<each Value: CustomStringConvertible>(_ types: repeat (each Value).Type) {}
func sequence<Element>(of type: Element.Type, _ values: some AsyncSequence<Element, any Error> & Sendable) {}

func conformances() {
  sendable(
    Etcd.self, Etcd.Endpoints.self, Etcd.TLS.self, Etcd.Credentials.self, Etcd.Options.self, Etcd.Auth.self,
    Etcd.Cluster.self,
    Etcd.Maintenance.self, Etcd.MemberStatus.self, Etcd.Condition.self, Etcd.Condition.Number.self,
    Etcd.Condition.Value.self,
    Etcd.ReadResult.self, Etcd.WriteResult.self, Etcd.Operation.self, Etcd.ReadOptions.self,
    Etcd.TransactionResult.self,
    Etcd.TransactionResult.Response.self, Etcd.Leadership.self, Etcd.Lease.self, Etcd.Leases.self,
    Etcd.Lock.self, Etcd.Session.self,
    Etcd.Snapshot.self, Etcd.View.self)
  hashable(
    Etcd.Permission.self, Etcd.Permission.Access.self, Etcd.MemberID.self, Etcd.Member.self,
    Etcd.Member.Role.self, Etcd.Alarm.self,
    Etcd.KeyHash.self, EtcdError.Code.self, Etcd.Bytes.self, Etcd.KeyRange.self, Etcd.KeyValue.self,
    Etcd.ReadOptions.SortKey.self,
    Etcd.LeaseID.self, Etcd.Event.self, Etcd.EventFilter.self)
  printable(
    Etcd.MemberID.self, Etcd.LeaseID.self, Etcd.Credentials.self, Etcd.Bytes.self, EtcdError.self,
    EtcdError.Code.self)
  let _: [any RawRepresentable.Type] = [Etcd.MemberID.self, Etcd.LeaseID.self]
  let _: [AnyClass] = [Etcd.Session.self, Etcd.View.self]
  let _: any CustomReflectable.Type = Etcd.Credentials.self
}
