import EtcdBase
import EtcdStateMachine
import EtcdWire
import Testing

@testable import EtcdAdminCommands
@testable import EtcdCLI

@Suite struct ReplacementTests {
  private static func member(_ number: Int, isLearner: Bool = false, id: UInt64? = nil, name: String? = nil)
    -> ClusterMember
  {
    ClusterMember(
      id: id ?? UInt64(number), name: name ?? "m\(number)", peerURLs: ["http://10.0.0.\(number):2380"],
      clientURLs: ["http://10.0.0.\(number):2379"], isLearner: isLearner)
  }

  private let all = [member(1), member(2), member(3)]
  private let old = MemberRecord(id: MemberID(2), peerURLs: ["http://10.0.0.2:2380"], name: "m2")

  private func next(
    _ members: [ClusterMember], _ wanted: String = "m2", urls: [String] = [], old: MemberRecord? = nil
  ) throws -> ReplacementStep {
    try ReplacementStep.next(wanted, peerURLs: urls, members, old: old)
  }

  @Test func `each state of the cluster has its next step, so that an interrupted replacement goes on`() throws
  {
    let others = [all[0], all[2]]
    let learner = Self.member(2, isLearner: true, id: 9, name: "")
    let voter = Self.member(2, id: 9)
    #expect(try next(all) == .remove(all[1]))
    #expect(try next(all, "2") == .remove(all[1]), "by its id")
    #expect(try next(all, old: old) == .remove(all[1]), "interrupted before the removal")
    #expect(try next(others, old: old) == .add(name: "m2", peerURLs: old.peerURLs))
    #expect(try next(others, "2", old: old) == .add(name: "m2", peerURLs: old.peerURLs))
    #expect(try next(others + [learner], old: old) == .promote(learner))
    #expect(try next(others + [voter], old: old) == .finished(voter))
  }

  @Test func `on another machine, which has no note, the list of members and the URLs suffice`() throws {
    let others = [all[0], all[2]]
    let learner = Self.member(2, isLearner: true, id: 9, name: "")
    #expect(try next(others + [learner]) == .promote(learner))
    #expect(try next(others, urls: old.peerURLs) == .add(name: "m2", peerURLs: old.peerURLs))
    #expect(throws: Failure.self) { try next(others) }
    #expect(throws: Failure.self) { try next(all + [Self.member(4, name: "m2")]) }
  }

  @Test func `a witness is added again as one, and only has to start`() throws {
    let others: [ClusterMember] = [all[0], all[2]]
    var old: MemberRecord = self.old
    old.isWitness = true
    var new: ClusterMember = Self.member(2, id: 9, name: "")
    #expect(try next(others, old: old) == .add(name: "m2", peerURLs: old.peerURLs, isWitness: true))
    #expect(try next(others + [new], old: old) == .start(new), "as a Go member lists it")
    new.isWitness = true
    #expect(try next(others + [new]) == .start(new), "without the note")
    new.name = "m2"
    #expect(try next(others + [new], old: old) == .finished(new))
    #expect(try next(others + [new]) == .remove(new))
  }

  @Test func `a witness starts with its flag, and advertises no client URL`() {
    var command: StartCommand = self.command(clientURLs: [])
    command.isWitness = true
    #expect(command.text.contains("  --witness ") && !command.text.contains("--advertise-client-urls"))
  }

  @Test func `a second replacement waits for the end of the first`() {
    #expect(throws: Failure.self) { try next([all[0], all[2]], "m3", old: old) }
    #expect(throws: Never.self) { try next([all[0], Self.member(2, id: 9), all[2]], "m3", old: old) }
  }

  private func command(_ given: [String] = [], clientURLs: [String] = ["http://10.0.0.2:2379"]) -> StartCommand
  {
    StartCommand(
      name: "m2", peerURLs: ["http://10.0.0.2:2380"], clientURLs: clientURLs,
      members: [all[0], Self.member(2, isLearner: true, id: 9, name: "")], id: 9, given: given)
  }

  @Test func `the start command has every address`() {
    #expect(
      command().text == """
        etcd \\
          --name m2 \\
          --data-dir m2.etcd \\
          --listen-peer-urls http://10.0.0.2:2380 \\
          --initial-advertise-peer-urls http://10.0.0.2:2380 \\
          --listen-client-urls http://10.0.0.2:2379 \\
          --advertise-client-urls http://10.0.0.2:2379 \\
          --initial-cluster m1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380 \\
          --initial-cluster-state existing
        """)
    #expect(
      command(clientURLs: []).text.contains("--listen-client-urls http://10.0.0.2:2379 "),
      "the port of the others")
    let shared = StartCommand(
      name: "n", peerURLs: ["http://10.0.0.1:22380"], clientURLs: [], members: [all[0]], id: 9)
    #expect(
      shared.text.contains("--listen-client-urls http://10.0.0.1:22379 "), "a port of its own on a shared host")
  }

  @Test func `flags of the caller take the place of ours`() {
    let text = command([
      "--data-dir", "/srv/a b", "--listen-client-urls=http://0.0.0.0:1", "--quota-backend-bytes", "9",
    ]).text
    #expect(
      text.contains(
        "--data-dir '/srv/a b' \\\n  --listen-client-urls=http://0.0.0.0:1 \\\n  --quota-backend-bytes 9"))
    #expect(!text.contains("m2.etcd") && !text.contains("--listen-client-urls http://10.0.0.2:2379"))
  }

  @Test func `members listen on addresses, not on names`() {
    #expect(
      StartCommand.listening(["https://a.example:2380", "https://b.example:2380"]) == "https://0.0.0.0:2380")
    #expect(
      StartCommand.listening(["http://localhost:1", "http://[::1]:2"]) == "http://localhost:1,http://[::1]:2")
  }

  @Test func `with TLS, the flags for certificates are there, and what to fill in is said`() {
    var command = command()
    command.peerURLs = ["https://10.0.0.2:2380"]
    #expect(
      command.text.contains("--peer-cert-file /PATH/peer.crt")
        && !command.text.contains("--cert-file /PATH/server.crt"))
    #expect(command.advice.contains { $0.hasPrefix("/PATH/") })
    command.clientURLs = ["https://10.0.0.2:2379"]
    #expect(
      command.text.contains("--cert-file /PATH/server.crt") && !command.text.contains("--client-cert-auth"))
    command.clientAuthority = "/etc/ca.crt"
    #expect(
      command.text.contains("--trusted-ca-file /etc/ca.crt") && command.text.contains("--client-cert-auth"))
    command.given = ["--peer-auto-tls", "--auto-tls"]
    #expect(!command.text.contains("/PATH/") && !command.advice.contains { $0.hasPrefix("/PATH/") })
  }
}
