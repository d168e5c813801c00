import EtcdBase
import EtcdMVCC
import EtcdRaft
import EtcdReplica
import EtcdStateMachine
import EtcdWire

/// The clients of a run with accidents. They write to any member that serves, whatever its history, and read from the mirrors.
final class AccidentTraffic {
  private let writes: WriteTree
  private var isWriting: Bool = true
  private(set) var lastAcknowledgement: Instant = now
  /// The leader when the last write was acknowledged.
  private(set) var lastLeader: MemberHost?

  init(_ writes: WriteTree) { self.writes = writes }

  /// A new cluster gets time to form.
  func forgetCluster() {
    lastAcknowledgement = now
    lastLeader = nil
  }

  func write() {
    let caller = Caller("the writer")
    for number in 1... where isWriting {
      caller.wait(atMost: chance.span(upTo: .milliseconds(300)))
      guard let host = chance.pick(world.members.filter { !$0.isWitness && $0.isRunning }),
        let replica = host.replica
      else { continue }
      caller.use(host)
      if chance.oneIn(15) {
        let request = CompactionRequest(revision: replica.stateMachine.store.currentRevision)
        let _: (Reply<CompactionResponse>, _) = caller.call("KV/Compact", request, timeout: .seconds(1))
      } else if (caller.call(
        "KV/Put", PutRequest(key: Keys.random(), value: "\(number)".bytes), timeout: .seconds(1)
      ).0 as Reply<PutResponse>).value != nil {
        lastAcknowledgement = now
        lastLeader = world.members.first {
          $0.isLeader && $0.id == replica.node.lead && $0.replica?.node.term == replica.node.term
        }
      }
      guard isWriting else { return }
    }
  }

  func read() {
    let caller = Caller("the reader") { $0 is ProxyHost }
    while true {
      caller.wait(atMost: chance.span(upTo: .milliseconds(300)))
      if read(with: caller, isSerializable: chance.oneIn(2)) == nil { caller.failOver() }
    }
  }

  /// Returns the place of the reply in the tree of writes.
  private func read(with caller: Caller, isSerializable: Bool) -> Int? {
    var request = WriteTree.everything
    request.serializable = isSerializable
    let (reply, attempt): (Reply<RangeResponse>, _) = caller.call("KV/Range", request)
    guard let response = reply.value else { return nil }
    let tip = writes.place(of: response.kvs, servedBy: "\(attempt)")
    expect(
      isSerializable || response.header?.staleSeconds != 0 || writes.wasLive(tip, since: attempt.sentAt),
      "\(attempt) gets write \(tip) in a linearizable read, but no running member has it")
    return tip
  }

  /// Whatever has happened, a restored or newly bootstrapped cluster must serve, and the mirrors must follow it.
  func expectRecovery(of cluster: [MemberHost]) {
    let began = now
    let isServing = poll(atMost: .seconds(60)) {
      lastAcknowledgement > began && cluster.allSatisfy { $0.replica?.node.lead ?? 0 != 0 }
    }
    expect(isServing, "there is no cluster after a recovery:\n\(world.summary)")
    isWriting = false
    let caller = Caller("the final check")
    if let leader = lastLeader?.replica { world.noteLeader(leader) }
    for proxy in world.proxies {
      proxy.restartIfOutdated()
      caller.use(proxy)
      // A proxy waits for the members of its former history before it follows an unrelated one.
      let isFollowing = poll(atMost: .seconds(120), every: .seconds(1)) {
        world.leader.map { read(with: caller, isSerializable: true) == writes.tip(of: $0) } ?? false
      }
      expect(isFollowing, "\(proxy.name) does not follow the recovered cluster:\n\(world.summary)")
    }
  }
}
