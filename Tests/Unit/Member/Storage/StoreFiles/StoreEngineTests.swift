import EtcdBase
import EtcdMemoryStore
import Testing

@testable import EtcdBackend
@testable import EtcdStoreFiles

/// What every engine must do. The one in memory stands in for the other in unit tests.
@Suite struct StoreEngineTests {
  let folder = TemporaryFolder()

  private func engine(inMemory: Bool) -> any StoreEngine { inMemory ? MemoryEngine() : defaultStoreEngine }

  private func open(_ engine: any StoreEngine) throws -> any DurableStore {
    try engine.open(path: folder.file("db"), unsafeNoSync: true, log: .silent) {}
  }

  @Test(arguments: [false, true])
  func `a store is there again after closing, also renumbered and defragmented`(inMemory: Bool) throws {
    let engine = engine(inMemory: inMemory)
    #expect(try !engine.hasStore(at: folder.file("db")))
    let store = try open(engine)
    store.appendRow(Revision(main: 2), isTombstone: false, record: "a".bytes)
    store.consistentIndex = 9
    #expect(store.pendingBytes > 0 && store.commits == 0 && store.lastCommitSeconds == nil)
    store.commitAndWait()
    #expect(store.pendingBytes == 0 && store.commits == 1 && store.shortage == nil)
    store.renumber(consistentIndex: 4)
    #expect(store.beginDefragment() && !store.beginDefragment())
    while store.isDefragmenting { store.reapCommit() }
    try #require(store.takeDefragmentResult()).get()
    store.close()
    try OfflineStore.defragment(folder.file("db"), engine: engine)
    #expect(try OfflineStore.consistentIndex(of: folder.file("db"), engine: engine) == 4)
    let again = try open(engine)
    #expect(rows(of: again) == ["2.0 61"])
    again.close()
  }

  @Test(arguments: [false, true])
  func `a staged store can be read at once, and replaces the old one when it is installed`(inMemory: Bool)
    throws
  {
    let engine = engine(inMemory: inMemory)
    let (path, snapshot) = (folder.file("db"), folder.write(GoSnapshot.bytes, "received"))
    try open(engine).close()
    do {
      let staged = try engine.stage(image: snapshot, path: path, unsafeNoSync: true)
      let store = try staged.open {}
      #expect(store.consistentIndex > 0 && !rows(of: store).isEmpty)
      try staged.install()
      store.close()
    }
    let installed = try open(engine)
    #expect(!rows(of: installed).isEmpty)
    installed.close()
  }
}
