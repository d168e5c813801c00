import EtcdBase
import EtcdChecksums
import EtcdMemoryStore
import EtcdPlatform
import Foundation
import Testing

@testable import EtcdBackend
@testable import EtcdLMDB

struct BackendCommitTests {
  @Test func `a killed process finds what was committed, together with its consistent index, and nothing else`()
    throws
  {
    let folder = TemporaryFolder()
    let store = try openStore(folder.file("db"))
    store.appendRow(Revision(main: 2), isTombstone: false, record: "one".bytes)
    store.put(.lease, "l".bytes, "lease".bytes)
    store.consistentIndex = 7
    store.commitAndWait()
    store.appendRow(Revision(main: 3), isTombstone: false, record: "two".bytes)
    store.consistentIndex = 8

    // The file as a kill at this time would leave it.
    try FileManager.default.copyItem(atPath: folder.file("db"), toPath: folder.file("copy"))
    let found = try openStore(folder.file("copy"))
    #expect(rows(of: found) == ["2.0 6f6e65"])
    #expect(found.consistentIndex == 7)
    #expect(found.get(.lease, "l".bytes) == "lease".bytes)
    found.close()
    store.close()
    #expect(try openStore(folder.file("db")).consistentIndex == 8)
  }

  @Test func `a very large commit syncs each write, and later ones do not`() throws {
    let folder = TemporaryFolder()
    func syncsWrites() throws -> Bool {
      try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd").contains { name in
        let path = try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/fd/" + name)
        // LMDB has one such descriptor of its own, for the meta page, but only to write.
        let flags = fcntl(Int32(name) ?? -1, F_GETFL)
        return path == folder.file("db") && flags & (O_DSYNC | O_ACCMODE) == O_DSYNC | O_RDWR
      }
    }
    let store = try LMDBBackend(path: folder.file("db")) {}
    let count = Limits.Store.largeBatchRows + 1
    for sub in 0..<count { store.appendRow(Revision(main: 2, sub: Int64(sub)), isTombstone: true, record: [1]) }
    store.seal()
    var didSync = false
    while store.isCommitting {
      if try syncsWrites() { didSync = true }
      store.reapCommit()
    }
    #expect(didSync)
    store.put(.lease, "l".bytes, "lease".bytes)
    store.commitAndWait()
    #expect(try !syncsWrites())
    store.close()
    let found = try openStore(folder.file("db"))
    #expect(found.row(at: Revision(main: 2, sub: Int64(count - 1))) { _, _ in })
    #expect(found.get(.lease, "l".bytes) == "lease".bytes)
  }

  @Test func `nothing is committed while commits are held, not even at the end`() throws {
    let folder = TemporaryFolder()
    let store = try openStore(folder.file("db"))
    store.holdsCommits = true
    store.appendRow(Revision(main: 2), isTombstone: true, record: "one".bytes)
    store.consistentIndex = 7
    #expect(!store.seal() && !store.isCommitting)
    store.close()
    let found = try openStore(folder.file("db"))
    #expect(rows(of: found).isEmpty && found.consistentIndex == 0)
  }

  @Test func `rows stay readable while they move from the batch to the file`() throws {
    let folder = TemporaryFolder()
    let box = Mailbox<Int>()
    let store = try openStore(folder.file("db")) { box.post(1) }
    for main in 1...400 {
      store.appendRow(Revision(main: Int64(main)), isTombstone: false, record: Bytes("r\(main)".utf8))
      if main % 50 == 0 { #expect(store.seal() == true || store.isCommitting) }
      if main % 77 == 0 { store.reapCommit() }
      for probe in stride(from: 1, through: main, by: 37) {
        #expect(row(store, Revision(main: Int64(probe))) == Bytes("r\(probe)".utf8) + [0])
      }
    }
    store.commitAndWait()
    #expect(rows(of: store).count == 400)
    #expect(!box.takeAll().isEmpty)
    #expect((store.lastCommitSeconds ?? 0) > 0)
    store.close()
  }

  @Test func `a second seal is refused while a commit is under way, and the batch goes on gathering`() throws {
    let folder = TemporaryFolder()
    let store = try openStore(folder.file("db"))
    store.put(.cluster, "a".bytes, "1".bytes)
    #expect(store.seal())
    store.put(.cluster, "b".bytes, "2".bytes)
    #expect(!store.seal())
    #expect(store.pendingOperations == 1)
    store.commitAndWait()
    #expect(store.pendingOperations == 0 && !store.isCommitting)
    store.close()
  }

  @Test func `a frozen view keeps what it saw, read on another thread after later writes`() throws {
    let folder = TemporaryFolder()
    let store = try openStore(folder.file("db"))
    store.appendRow(Revision(main: 2), isTombstone: false, record: "old".bytes)
    store.commitAndWait()
    let view = store.frozenView()
    store.deleteRow(Revision(main: 2), isTombstone: false)
    store.appendRow(Revision(main: 3), isTombstone: true, record: "new".bytes)
    store.commitAndWait()
    let seen = Mailbox<[[Bytes]]>()
    Thread(name: "reader") { seen.post(content(of: view)["key"] ?? []) }.join()
    #expect(seen.takeAll() == [[[RevisionKey.encode(Revision(main: 2), isTombstone: false), "old".bytes]]])
    #expect(rows(of: store) == ["3.0t 6e6577"])
    store.close()
  }

  @Test func `a view continues behind a given key, there or not`() throws {
    let folder = TemporaryFolder()
    let store = try openStore(folder.file("db"))
    let plain = MemoryBackend()
    let long = Bytes(repeating: 0x62, count: 700)
    for backend in [store, plain] as [any Backend] {
      for key in ["a", "b", "c", "d"] { backend.put(.authUsers, key.bytes, key.bytes) }
      backend.put(.authUsers, long, "long".bytes)
      backend.commitAndWait()
      for (after, expected) in [
        ("a".bytes, ["b", "long", "c", "d"]), ("bb".bytes, ["long", "c", "d"]), (long, ["c", "d"]),
        ("d".bytes, []),
      ] {
        var seen: [String] = []
        backend.frozenView().scan(.authUsers, after: after) { _, value in
          seen.append(String(utf8: Bytes(value)))
          return true
        }
        #expect(seen == expected)
      }
    }
    store.close()
  }

  @Test func `the store's file is private to its owner and held against a second opener`() throws {
    let folder = TemporaryFolder()
    let store = try openStore(folder.file("db"))
    let attributes = try FileManager.default.attributesOfItem(atPath: folder.file("db"))
    #expect(attributes[.posixPermissions] as? Int == 0o600)
    // The lock is on the file, so a second name shows it without opening LMDB twice in one process.
    try FileManager.default.linkItem(atPath: folder.file("db"), toPath: folder.file("other"))
    #expect(throws: BackendError.locked(path: folder.file("other"))) { try openStore(folder.file("other")) }
    store.close()
  }

  @Test func `a file of neither format is refused and left alone`() throws {
    let folder = TemporaryFolder()
    let bytes = Bytes(repeating: 0x41, count: 9000)
    let path = folder.write(bytes, "db")
    #expect(throws: BackendError.foreign(path: path)) { try openStore(path) }
    #expect(FileManager.default.contents(atPath: path) == Data(bytes))
  }

  @Test func `the store in memory forgets in a crash what was not committed`() {
    let store = MemoryStore(commits: .onDemand)
    store.appendRow(Revision(main: 2), isTombstone: false, record: "a".bytes)
    store.put(.lease, "l".bytes, "1".bytes)
    store.consistentIndex = 3
    store.seal()
    store.completeCommit()
    store.reapCommit()
    store.deleteRow(Revision(main: 2), isTombstone: false)
    store.appendRow(Revision(main: 3), isTombstone: false, record: "b".bytes)
    store.seal()
    store.put(.lease, "l".bytes, "2".bytes)
    store.consistentIndex = 5
    store.crash()
    #expect(rows(of: store) == ["2.0 61"])
    #expect(store.get(.lease, "l".bytes) == "1".bytes)
    #expect(store.consistentIndex == 3 && !store.isCommitting)
  }
}
