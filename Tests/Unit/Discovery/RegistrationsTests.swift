import EtcdBase
import EtcdSettings
import EtcdWire
import Testing

@testable import EtcdDiscovery

@Suite struct RegistrationsTests {
  private func pair(_ key: String, _ value: String, created: Int64) -> KeyValue {
    KeyValue(key: key.bytes, createRevision: created, value: value.bytes)
  }

  @Test func `the keys of a token are those of etcd 3.6`() {
    let members = Registrations(token: "tok")
    #expect(members.sizeKey == "/_etcd/registry/tok/_config/size")
    #expect(members.memberKey(MemberID(0xd1)) == "/_etcd/registry/tok/members/d1")
    #expect(Registrations(token: "/a//b/").memberPrefix == "/_etcd/registry/a/b/members")
  }

  @Test func `the members are those that registered first, in this order`() throws {
    var members = Registrations(token: "t")
    for (id, created) in [("c", 9), ("a", 7), ("b", 8)] as [(String, Int64)] {
      let problem = members.add(
        pair("\(members.memberPrefix)/\(id)", "\(id)=http://h\(id):1 \n", created: created))
      #expect(problem == nil)
    }
    #expect(try members.cluster(size: 2) == "a=http://ha:1,b=http://hb:1")
    #expect(members.isFull(size: 2, without: MemberID(0xc)) && members.isFull(size: 3, without: MemberID(0xd)))
    #expect(
      !members.isFull(size: 2, without: MemberID(0xb)) && !members.isFull(size: 4, without: MemberID(0xd)))
  }

  @Test func `pairs that are no registrations do not count, and mistakes in them are named`() throws {
    var members = Registrations(token: "t")
    #expect(
      members.add(pair("k", "no peers", created: 1)) == "invalid peer info returned from discovery service")
    #expect(members.add(pair("k", "a=http://a:1", created: 1)) == nil)
    #expect(members.add(pair("k", "a=http://a:1", created: 2)) == "found duplicate peer from discovery service")
    _ = members.add(pair("l", "a=http://b:1", created: 2))
    #expect(throws: DiscoveryFailure.duplicateName) { try members.cluster(size: 2) }
    _ = members.add(pair("m", "c=b:1", created: 3))
    let error = #expect(throws: DiscoveryFailure.self) { try members.cluster(size: 3) }
    #expect(error?.description.hasPrefix("discovery: invalid peer URL") == true)
  }
}
