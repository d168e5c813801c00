import EtcdWire

/// Why an applied membership change is refused. The texts are Go's. The status table has the texts for clients. As
/// etcd 3.4: membership/errors.go.
package enum MembershipError: Error, Sendable, Equatable {
  case idRemoved
  case idExists
  case idNotFound
  case peerURLExists
  case notLearner
  case tooManyLearners
  /// No voter would be left. Go panics here.
  case lastVoter
  /// The context of the change is no member record. Go panics here. We apply the entry as no change.
  case unreadableContext

  package var text: String {
    switch self {
    case .idRemoved: "membership: ID removed"
    case .idExists: "membership: ID exists"
    case .idNotFound: "membership: ID not found"
    case .peerURLExists: "membership: peerURL exists"
    case .notLearner: "membership: can only promote a learner member"
    case .tooManyLearners: "membership: too many learner members in cluster"
    case .lastVoter: "membership: cannot remove the last voting member"
    case .unreadableContext: "membership: unreadable context of a configuration change"
    }
  }
}

extension RPCStatus {
  /// As etcd 3.4: etcdserver/api/v3rpc/util.go, toGRPCErrorMap.
  package init(_ error: MembershipError) {
    switch error {
    case .idRemoved, .idNotFound: self = .memberNotFound
    case .idExists: self = .memberExists
    case .peerURLExists: self = .peerURLExists
    case .notLearner: self = .memberNotLearner
    case .tooManyLearners: self = .tooManyLearners
    case .lastVoter: self = .notEnoughStartedMembers
    case .unreadableContext: self = .unmapped(error.text)
    }
  }
}
