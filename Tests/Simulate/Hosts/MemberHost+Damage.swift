import EtcdBackend
import EtcdBase
import EtcdDisk
import EtcdMemoryStore
import EtcdPeers
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine
import EtcdWire

// Damage to a member's files, which it must repair.
extension MemberHost {
  /// A role that no entry has made. No client notices it.
  private static let oddRole: Bytes = "odd".bytes

  var isOdd: Bool { replica?.stateMachine.backend.get(.authRoles, Self.oddRole) != nil }
  private var files: MemoryDisk { MemoryDisk(machine.drive.content) }
  private var storePath: String { directory.snap + "/db" }

  /// It has saved the list of peers and the history that a repair needs.
  var canRepair: Bool {
    replica?.history.current != nil && now - startedAt > .seconds(5)
      && RepairFiles(files, directory).cluster != nil
  }

  /// The member either finds its log unreadable, or has noted that the log is lost.
  func loseLog(sources: [MemberID] = []) {
    stopForDamage()
    hasLostLog = true
    guard sources.isEmpty, chance.oneIn(2) else {
      try? RepairFiles(files, directory).write(damage: Damage("lost log", isLogLost: true, sources: sources))
      return
    }
    for file in machine.drive.content.files(suffix: ".wal") {
      files.put(file.path, Bytes(repeating: 0x55, count: file.inode.content.count))
    }
  }

  func damageStore() {
    stopForDamage()
    files.put(
      storePath,
      StoreJournal.damagedSignature + files.bytes(of: storePath).dropFirst(StoreJournal.signature.count))
  }

  /// Gives the store a row that other members lack. Its checksums stay valid, as after a bug.
  func makeOdd() {
    stopForDamage()
    world.hasOddMember = true
    let content = StoreJournal.replay(files.bytes(of: storePath)).content
    content.put(.authRoles, Self.oddRole, AuthRole(name: Self.oddRole).encoded())
    files.put(storePath, StoreJournal.file(with: content.frozenView()))
  }

  private func stopForDamage() {
    say("the data of \(name) is damaged")
    kill(losesPower: true, downFor: chance.span(upTo: .seconds(1)))
    isDamaged = true
  }
}
