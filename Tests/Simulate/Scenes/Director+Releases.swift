import EtcdBase
import EtcdDisk
import EtcdMemoryStore
import EtcdReplica
import EtcdStateMachine

// The scene with a member of an unsupported release.
extension Director {
  func oldRelease(_ leader: MemberHost, _ old: MemberHost) {
    fabric.rewrite = { route, bytes in
      let field: Bytes = "evel: \(ProtocolLevel.current.number)\r\n".bytes
      guard route.port == 2380, route.from === old.machine, let found = bytes.offset(of: field) else { return }
      bytes[found + field.count - 3] = UInt8(ascii: "4")
    }
    isolate(old)
    reconnect(old)
    // Its peers post their messages until it has replied to a request for a stream.
    sleep(.seconds(2))
    let last = old.lastIndex
    let hasEntries = keepWriting(at: [leader], atMost: .seconds(3)) { old.lastIndex > last }
    expect(!hasEntries, "\(old.name) gets entries although it reports protocol level 4")

    old.kill(losesPower: false, downFor: .seconds(1))
    fabric.rewrite = nil
    let lines = world.members.compactMap(\.id).map { "\(MemberID($0).hex) \(etcdVersion) 4 priority=1\n" }
    MemoryDisk(old.machine.drive.content).put(old.directory.member + "/releases", lines.joined().bytes)
    let committed = leader.appliedIndex
    let hasCaughtUp = keepWriting(at: [leader], atMost: .seconds(15)) { old.appliedIndex > committed }
    expect(hasCaughtUp, "\(old.name) does not catch up after its upgrade:\n\(world.summary)")
  }
}
