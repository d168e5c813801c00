import EtcdClient

func watches(_ etcd: Etcd, event: Etcd.Event, filter: Etcd.EventFilter) async throws {
  sequence(of: Etcd.Event.self, try await etcd.watch("a"))
  sequence(of: Etcd.Event.self, try await etcd.watch(prefix: "a"))
  sequence(of: Etcd.Event.self, try await etcd.watch(range: .all, from: nil))
  let _: (String, Int64?, Etcd.EventFilter, Bool) async throws -> _ = etcd.watch(_:from:only:includesPrevious:)
  let _: (String, Int64?, Etcd.EventFilter, Bool) async throws -> _ = etcd.watch(
    prefix:from:only:includesPrevious:)
  _ = etcd.watch(range:from:only:includesPrevious:)
  exactly((event.key, event.revision, event.isLastOfRevision))((Etcd.Bytes, Int64, Bool).self)
  exactly((event.entry, event.previous))((Etcd.KeyValue?, Etcd.KeyValue?).self)
  switch filter {
  case .all, .puts, .deletions: break
  }
}

func views(_ view: Etcd.View, snapshot: Etcd.Snapshot) {
  let _: (Etcd, Etcd.KeyRange) async throws -> Etcd.View = Etcd.View.init(_:range:)
  let _: @Sendable () async throws -> Void = view.run
  exactly((view.snapshot, view.isConnected, view.updates))(
    (Etcd.Snapshot, Bool, AsyncStream<Etcd.Snapshot>).self)
  exactly((snapshot.entries, snapshot.revision, snapshot.staleness))(
    ([Etcd.Bytes: Etcd.KeyValue], Int64, Duration?).self)
  exactly((snapshot["a"], snapshot.sorted))((Etcd.KeyValue?, [Etcd.KeyValue]).self)
}
