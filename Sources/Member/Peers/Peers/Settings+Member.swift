import EtcdConfig
import EtcdStateMachine
import EtcdStorage

extension Settings {
  package var directory: DataDirectory { DataDirectory(dataDirectory, wal: walDirectory, isWitness: isWitness) }
  package var role: MemberRole { isWitness ? .witness : .data(priority: leaderPriority) }
}
