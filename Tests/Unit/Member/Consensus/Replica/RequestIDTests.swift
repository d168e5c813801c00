import EtcdBase
import Testing

@testable import EtcdReplica

@Suite struct RequestIDTests {
  /// The layout that Go members use, so that numbers of a mixed cluster never meet: see pkg/idutil/id.go and its test.
  @Test func `a request's number begins with the member, then the start, then a count`() {
    var ids = RequestIDs(member: MemberID(0x12), unixMilliseconds: 0x3456)
    #expect(ids.next() == 0x12_0000_0034_5601)
    #expect(ids.next() == 0x12_0000_0034_5602)
  }

  @Test func `only sixteen bits of the member and forty of the time are used`() {
    var ids = RequestIDs(member: MemberID(0xfc97_d1e5_85e9_f921), unixMilliseconds: 0x7fff_ffff_ffff)
    let first = ids.next()
    #expect(first >> 48 == 0xf921)
    #expect(first & 0xff == 1)
  }
}
