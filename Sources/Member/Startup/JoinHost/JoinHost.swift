import EtcdPlatform

// JoinHost: carries out the decisions of `Join` with sockets, files and the replica.
//
// A process with `--join` begins in the `Lobby`, and runs as a member with a `JoinAgent` once it may. It changes between these stages by
// executing the program again, as for an upgrade. The listening sockets stay open, and only the `Handover` carries over.
//
// In each stage, and in a member without `--join`, an `OrderDispatcher` handles the recovery commands of `etcdctl cluster`.

/// The stage in which the program starts. It travels in the environment, so a start by a supervisor always begins in the lobby.
package enum JoinStage: String {
  case lobby
  /// The lobby, after a peer has said that the member was removed.
  case removed
  /// The lobby, with a proxy on the client ports.
  case proxy
  case member

  private static let variable: String = "MEMBER_JOIN_STAGE"

  /// Nil at the first start of this process.
  package static var current: JoinStage? { ProcessEnvironment[variable].flatMap { JoinStage(rawValue: $0) } }

  func enter() { ProcessEnvironment[Self.variable] = rawValue }
}
