import EtcdConfig
import EtcdDisk
import EtcdStateMachine

extension Settings {
  package var directory: DataDirectory { DataDirectory(dataDirectory, wal: walDirectory, isWitness: isWitness) }
  package var role: MemberRole { isWitness ? .witness : .data(priority: leaderPriority) }
}
