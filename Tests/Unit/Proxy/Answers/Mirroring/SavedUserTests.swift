import EtcdBase
import EtcdMVCC
import Testing

@testable import EtcdMirroring

@Suite struct SavedUserTests {
  private let time: Instant = Instant(nanoseconds: 100)

  @Test func `a record without a certificate ID, as release 0.6.0 writes it, fits no certificate that has one`()
    throws
  {
    let json = try JSONValue(
      parsing: #"{"name":"shop","authRevision":3,"age":1,"readable":[["YQ==","Yg=="]]}"#.bytes)
    let record = try #require(SavedUser(json, asOf: time))
    #expect(record.id == SavedUser.ID(name: Key("shop"), hasPassword: false))
    #expect(record.id != SavedUser.ID(name: Key("shop"), hasPassword: false, certificateID: "a1"))
    #expect(record.json(asOf: time).serialized() == json.serialized())
  }

  @Test func `the certificate ID survives the disk`() {
    let id = SavedUser.ID(name: Key("shop"), hasPassword: false, certificateID: "a1")
    let record = SavedUser(
      id: id, hash: [], readable: KeyIntervals(merging: []), authRevision: 1, confirmedAt: time)
    #expect(SavedUser(record.json(asOf: time), asOf: time)?.id == id)
  }
}
