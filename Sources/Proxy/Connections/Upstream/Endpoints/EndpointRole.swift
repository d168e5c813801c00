import EtcdWire

/// The role of the member behind an endpoint, ordered by how many calls it serves.
package enum EndpointRole: Comparable, Sendable {
  /// A voter with data. An endpoint counts as one until a member list or a refusal says otherwise.
  case voter
  /// Serves serializable ranges, `Status`, `Snapshot` and all HTTP routes except those of the JSON gateway's other calls.
  case learner
  /// Has no keys.
  case witness

  /// The role that a member names when it refuses a call because of its role; nil for any other error. The member has not executed
  /// such a call. Only the text is compared, because the code differs between releases.
  package init?(refusal: String) {
    switch refusal {
    case RPCStatus.notSupportedForLearner.message: self = .learner
    case RPCStatus.notSupportedForWitness.message: self = .witness
    default: return nil
    }
  }
}
