import EtcdBackup
import EtcdBase
import EtcdConfig
import EtcdDisk
import EtcdJoin
import EtcdJoinSecret
import EtcdPlatform

// These functions block on the backup location. They read only the names of files, and so need no encryption key.

extension BackupSettings {
  func listChains() throws -> [BackupChain] {
    let location = try BackupLocation(
      target, endpoint: endpoint, region: region, credentialsFile: credentialsFile, addressing: addressing)
    if case .directory(let path) = location, try !localDisk.value.exists(path) {
      throw JoinFailure("\(path) does not exist: mount or create it")
    }
    return try BackupChain.chains(of: location.open(keys: nil).list("").map(\.path)).filter { !$0.isEmpty }
  }

  /// - Parameter names: of the known members. The name of a folder is an encoding of one.
  func listSources(names: [String], wallNanoseconds: Int64) throws -> [RecoverySource] {
    guard !target.isEmpty else { return [] }
    return try listChains().map { chain in
      let end = chain.period?.upperBound ?? BackupTime(milliseconds: 0)
      var source = RecoverySource()
      source.member = names.first { BackupChain.folder(member: $0) == chain.member } ?? chain.member
      source.cluster = chain.cluster
      source.history = chain.label?.text
      source.revision = chain.highestRevision
      source.lastIndex = chain.files.map(\.last).max() ?? 0
      source.time = end.text
      source.age = .milliseconds(BackupTime(roundingDown: wallNanoseconds).milliseconds - end.milliseconds)
      return source
    }
  }
}
