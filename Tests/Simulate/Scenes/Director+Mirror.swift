import EtcdBase

extension Director {
  func outdatedMirror(_ leader: MemberHost, _ lagging: MemberHost) throws {
    let proxy = world.proxies[0].machine
    let members = world.members.map(\.machine)
    world.noteOperatorAction()
    // The delay grows in small steps, so the member keeps its leader and stays healthy.
    for _ in 0..<12 {
      fabric.impair([Impairment(.delay(.milliseconds(300)), from: [leader.machine], to: [lagging.machine])])
      _ = keepWriting(at: [leader], atMost: .milliseconds(200))
    }
    let reconnect = fabric.impair([Impairment(.refusal, from: [proxy], to: members)])
    for socket in fabric.sockets
    where socket.route.from === proxy && socket.route.to !== world.clientProcess.machine {
      socket.reset()
    }
    _ = keepWriting(at: [leader], atMost: .milliseconds(300))
    client(at: leader) { _ = $0.compact(at: truth.state.revision) }
    sleep(.milliseconds(100))
    reconnect()
    sleep(.seconds(3))
  }
}
