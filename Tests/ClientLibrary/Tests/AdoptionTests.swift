import EtcdClient
import Testing

extension Shared {
  @Suite struct AdoptionTests {
    let etcd = Deployment.shared!.etcd.namespace(Shared.freshPrefix)

    actor Worker {
      final class Notes { var steps: [String] = [] }

      private let notes = Notes()

      private func note(_ step: String) {
        preconditionIsolated()
        notes.steps.append(step)
      }

      func run(_ etcd: Etcd) async throws -> [String] {
        try await etcd.withView(prefix: "", isolation: #isolation) { _ in note("view") }
        let result = try await etcd.withSession(ttl: .seconds(60), isolation: #isolation) { session in
          try await session.withLeadership(of: "election", value: "", isolation: #isolation) { _ in
            note("leader")
          }
          do {
            try await session.withLock("lock", isolation: #isolation) { lock in
              _ = try? await etcd.delete(lock.key)
              try? await waitForCancellation()
              note("cancelled")
            }
          } catch EtcdError.Code.lockLost { note("lost") }
          return notes
        }
        return result.steps
      }
    }

    @Test func `closures run on the caller's actor, and are still cancelled`() async throws {
      #expect(try await Worker().run(etcd) == ["view", "leader", "cancelled", "lost"])
    }

    @Test @MainActor func `a closure on the main actor can return nil`() async throws {
      var count = -1
      let entry = try await etcd.withView(prefix: "", isolation: #isolation) { view in
        MainActor.preconditionIsolated()
        count = view.snapshot.entries.count
        return view.snapshot["key"]
      }
      #expect(entry == nil && count == 0)
    }

    @Test func `constructed results equal real ones`() async throws {
      let events = try await etcd.watch("key")
      let revision = try await etcd.put("key", "value").revision
      let entry = Etcd.KeyValue(key: "key", value: "value", createRevision: revision, modRevision: revision)
      #expect(try await events.take(1) == [Etcd.Event(key: "key", revision: revision, entry: entry)])
      let read = Etcd.ReadResult(entries: [entry], revision: revision)
      let result = Etcd.TransactionResult(
        succeeded: true, revision: revision, responses: [.write(.init(revision: revision)), .read(read)])
      #expect(read.count == 1 && result.entries == [entry] && Etcd.Snapshot(entries: [entry])["key"] == entry)
      #expect(
        ["CORRUPT", "other"].map { Etcd.Alarm(member: .init(rawValue: 1), name: $0)?.name } == ["CORRUPT", nil])
      #expect(
        try await etcd.transaction(if: [Etcd.Lock(key: "absent", revision: 1).isHeld], then: [.get("key")])
          .succeeded == false)
    }
  }
}
