/// What can be done for a request whose member is late, and how much evidence that needs.
package enum Mitigation {
  package enum Evidence: Comparable {
    /// The request is overdue, and the member has answered no newer read or is failing a `ReadTest`.
    case overdue
    /// Nothing arrives on a connection to the member, not even the reply to a challenge. A member without a leader counts too.
    case stall
    /// That has gone on for `Limits.Lateness.lastingStall`.
    case lastingStall
  }

  /// A second member gets the read too, and the first reply is used.
  case hedge(Evidence)
  /// The stream continues at another member.
  case move(Evidence)
}
