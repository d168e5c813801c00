import EtcdBase
import Testing

@testable import EtcdMemberServices

@Suite struct PasswordQueueTests {
  private typealias Queue = PasswordQueue<String>

  private final class Connection {}
  private let attacker = Connection()
  private let proxy = Connection()

  private func from(_ connection: AnyObject, _ address: String, _ user: String?) -> [PasswordSource] {
    [.connection(ObjectIdentifier(connection)), .address(address), user.map { .user($0) } ?? .unknownUser]
  }

  /// How many tasks are begun before `task`.
  private func place(of task: String, in queue: Queue) -> Int? {
    var queue = queue
    var place = 0
    while let next = queue.next() {
      if next == task { return place }
      place += 1
    }
    return nil
  }

  @Test func `One connection that guesses holds up nobody else`() {
    var queue = Queue(limit: 64)
    let refused = (0..<200).compactMap { queue.add("guess \($0)", from: from(attacker, "a", "root")) }
    #expect(refused.count == 200 - 64)
    #expect(queue.add("alice", from: from(proxy, "b", "alice")) != "alice")
    #expect(place(of: "alice", in: queue) == 0)
  }

  @Test func `A crowd with one password each waits, and guesses beside it are refused`() {
    var queue = Queue(limit: Limits.Auth.waitingPasswords)
    #expect((0..<1000).allSatisfy { queue.add("user", from: from(proxy, "a", "u\($0)")) == nil })
    let refused = (0..<100).compactMap { _ in queue.add("guess", from: from(attacker, "b", "root")) }
    #expect(refused == Array(repeating: "guess", count: 100 - Limits.Auth.waitingPasswordsPerUser))
    #expect(queue.removeAll { $0 == "user" }.count == 1000)
  }

  @Test func `Behind a proxy the user tells them apart`() {
    var queue = Queue(limit: 64)
    for guess in 0..<200 { _ = queue.add("guess \(guess)", from: from(proxy, "a", "root")) }
    #expect(queue.add("alice", from: from(proxy, "a", "alice")) != "alice")
    #expect(place(of: "alice", in: queue) == 0)
  }

  @Test func `A connection for each guess, and a name for each, change nothing`() {
    var queue = Queue(limit: 64)
    let crowd = (0..<200).map { _ in Connection() }
    for (guess, connection) in crowd.enumerated() {
      _ = queue.add("guess \(guess)", from: from(connection, "a", guess % 2 == 0 ? "root" : nil))
      if guess % 3 == 0 { _ = queue.next() }
    }
    #expect(queue.add("alice", from: from(proxy, "a", "alice")) != "alice")
    #expect(place(of: "alice", in: queue) == 0)
  }

  @Test func `Equals come in turn, and what the member owes comes first`() {
    var queue = Queue(limit: 4)
    for task in ["1", "2"] { _ = queue.add(task, from: [.user(task)]) }
    _ = queue.add("token", from: [])
    #expect([queue.next(), queue.next(), queue.next(), queue.next()] == ["token", "1", "2", nil])
  }

  @Test func `The greedy one is refused, also if it comes last`() {
    var queue = Queue(limit: 2)
    _ = queue.add("1", from: [.user("greedy")])
    _ = queue.add("2", from: [.user("modest")])
    #expect(queue.add("3", from: [.user("greedy")]) == "3")
  }

  @Test func `Long ago is forgotten`() {
    var queue = Queue(limit: 2)
    func begin(_ count: Int, for user: String?) {
      for _ in 0..<count {
        _ = queue.add("x", from: user.map { [.user($0)] } ?? [])
        _ = queue.next()
      }
    }
    begin(200, for: "early")
    begin(6 * Limits.Auth.rememberedPasswordChecks, for: nil)
    begin(20, for: "late")
    _ = queue.add("late", from: [.user("late")])
    _ = queue.add("early", from: [.user("early")])
    #expect(queue.next() == "early")
  }
}
