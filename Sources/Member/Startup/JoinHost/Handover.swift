import EtcdBase
import EtcdDiagnosis
import EtcdEvent
import EtcdJoin
import EtcdPlatform
import EtcdStateMachine
import EtcdTelemetry

/// What one stage of a process tells the next. It is not stored, so an order has no effect on a later start.
package struct Handover: Sendable, JSONRecord {
  package private(set) var stage: JoinStage = .lobby
  var routes: PeerRoutes = PeerRoutes()
  /// An operator has ordered a recovery with this revision bump.
  package internal(set) var recoveryBump: Int64?
  /// Without `--bump-revision`: see `Bootstrap.recoveryRevision`.
  package internal(set) var recoveryRevision: Int64 = 0
  /// See `JoinRecord.receipt`.
  var receipt: String?
  /// An operator has ordered the switch to the `PreparedData`.
  var installsData: Bool = false
  /// What the lobby must complete before it carries out the recovery or the switch.
  var takeover: OrderedTakeover?
  /// The member has stopped for the takeover of another process, and the lobby stores this pledge.
  var pledge: Takeover?
  /// An operator has ordered the member to rejoin.
  var setsDataAside: Bool = false
  /// See `RecoveryOrder.leavesCluster`.
  var leavesCluster: Bool = false
  /// Why the member could not start or go on with its data.
  var failure: String?
  /// See `Resolver.knownAddresses`.
  var addresses: [String: [String]] = [:]
  /// The title of the process on a clone of this volume for which the member has stopped.
  var twin: String?

  private static let variable: String = "MEMBER_HANDOVER"

  /// From the previous stage. `runLobby` reads it first, which removes it from the environment of any later program.
  package static var received: Handover { ofThisProgram.value }

  private static let ofThisProgram: PerProcess<Handover> = PerProcess {
    defer { ProcessEnvironment[variable] = nil }
    return ProcessEnvironment[variable].flatMap { try? JSONValue(parsing: $0.bytes) }.flatMap {
      Handover(json: $0)
    } ?? Handover()
  }

  package init() {}
  package init(to stage: JoinStage) { self.stage = stage }
  package init(failure: String) { self.failure = failure }
  init(twin: String) { self.twin = twin }

  /// The lobby must not start the member with its present data.
  var preventsStart: Bool { failure != nil || setsDataAside || takeover != nil || pledge != nil }

  /// The caller keeps the listening sockets, and ends this program as the result says.
  package func enter() -> ProgramEnd {
    stage.enter()
    var next = self
    next.addresses = Resolver.knownAddresses
    ProcessEnvironment[Self.variable] = String(utf8: next.json.serialized())
    return .upgrade
  }

  /// The members with the peer URLs at which the lobby has found them.
  package func locate(_ members: [MemberRecord]) -> [MemberRecord] {
    members.map { recorded in
      var member = recorded
      member.peerURLs = routes.urls(of: member.id, recorded: member.peerURLs) ?? member.peerURLs
      return member
    }
  }

  package static var fields: [JSONField<Self>] {
    [
      JSONField("routes", \.routes), JSONField("recoveryBump", \.recoveryBump),
      JSONField("setsDataAside", \.setsDataAside),
      JSONField("leavesCluster", \.leavesCluster), JSONField("failure", \.failure), JSONField("twin", \.twin),
      JSONField("recoveryRevision", \.recoveryRevision), JSONField("receipt", \.receipt),
      JSONField("installsData", \.installsData), JSONField("takeover", \.takeover),
      JSONField("pledge", \.pledge), JSONField("addresses", \.addresses),
    ]
  }
}
