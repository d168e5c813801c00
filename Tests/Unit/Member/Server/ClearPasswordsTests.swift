import EtcdBackup
import EtcdBase
import EtcdWire
import Testing

@testable import EtcdServer

@Suite struct ClearPasswordsTests {
  private func batch(_ body: InternalRaftRequest.Body) -> BackupBatch {
    var batch = BackupBatch()
    let request = InternalRaftRequest(body: body, header: RequestHeader(id: 1 << 60))
    batch.add(Entry(term: 1, index: 1, data: request.encoded()))
    return batch
  }

  @Test func `a password that a Go member wrote as clear text is hashed in backups`() throws {
    var user = AuthUserAddRequest(name: "alice")
    user.password = "secret"
    var added = batch(.authUserAdd(user))
    var change = AuthUserChangePasswordRequest(name: "alice")
    change.password = "secret"
    var changed = batch(.authUserChangePassword(change))
    for var found in [added, changed] {
      ClearPasswords.hash(in: &found, cost: 4)
      let data = try #require(found.entries[0].data)
      #expect(!String(utf8: data).contains("secret") && String(utf8: data).contains("$2a$04$"))
    }
    ClearPasswords.hash(in: &added, cost: 4)
    ClearPasswords.hash(in: &changed, cost: 4)
    let once = added.entries
    ClearPasswords.hash(in: &added, cost: 4)
    #expect(added.entries == once)
  }

  @Test func `other requests stay as they are`() {
    let before = batch(.put(PutRequest(key: [0xE2, 0x44, 0xFA, 0x44], value: "v".bytes)))
    var after = before
    ClearPasswords.hash(in: &after, cost: 4)
    #expect(after.entries == before.entries)
  }
}
