import Base
import Config
import Peers
import StateMachine
import Storage

// A member whose data is lost or damaged ends with the command that replaces it.

extension Bootstrap {
  /// Opens the data directory. If its content is lost or damaged, the error says how to go on.
  package func openOrAdvise() throws -> MemberStart {
    do { return try open() } catch  where Self.meansLostData(error) {
      throw BootstrapError.refused("\(error). \(repairAdvice())")
    }
  }

  private static func meansLostData(_ error: any Error) -> Bool {
    switch error {
    case BootstrapError.lostData, WALError.damaged, WALError.fileNotFound, SnapError.empty, SnapError.checksum,
      SnapError.undecodable, BackendError.damaged, BackendError.foreign:
      true
    default: false
    }
  }

  /// The other members know the addresses for clients.
  private func repairAdvice() -> String {
    let cluster = try? InitialCluster(parsing: settings.initialCluster)
    let others = cluster.map(otherURLs) ?? []
    let found = others.isEmpty ? nil : remoteCluster.members(from: others, timeout: settings.peerDialTimeout)
    let own = Set(settings.advertisePeerURLs.map(\.text))
    let clients = found?.members.filter { own.isDisjoint(with: $0.peerURLs) }.flatMap(\.clientURLs) ?? []
    return Peers.repairAdvice(name: settings.name, isAlone: cluster?.members.count == 1, clientURLs: clients)
  }
}
