import EtcdPolicy
import EtcdServices
import EtcdWire

/// What a proxy does with the calls of one method. It is worked out once, from `RouteTable` and the proxy's features.
package final class CallRoute {
  package enum Kind {
    case range, rangeStream, put, deleteRange, txn, watch, keepAlive, memberList, health, other
  }

  package let method: EtcdWire.Method
  package let kind: Kind
  package let readOnlyVerdict: ReadOnlyRules.Verdict
  /// What a finished call may have outdated.
  package let stateLoss: StateLoss?
  /// They are asked in this order, and the last one accepts every call.
  let sources: [any AnswerSource]
  package var callCount: UInt64 = 0

  package init(_ method: EtcdWire.Method, sources: (Kind) -> [any AnswerSource]) {
    self.method = method
    kind = method.service == HealthService.name ? .health : Self.kinds[method.name] ?? .other
    readOnlyVerdict = ReadOnlyRules.verdict(call: method.path)
    self.sources = sources(kind)
    stateLoss =
      if method.service == "etcdserverpb.Auth", readOnlyVerdict == .refuse {
        .permissionsChanged
      } else {
        ["LeaseGrant", "LeaseRevoke"].contains(method.name) ? .leasesChanged : nil
      }
  }

  private static let kinds: [String: Kind] = [
    "Range": .range, "RangeStream": .rangeStream, "Put": .put, "DeleteRange": .deleteRange, "Txn": .txn,
    "Watch": .watch,
    "LeaseKeepAlive": .keepAlive, "MemberList": .memberList,
  ]
}
