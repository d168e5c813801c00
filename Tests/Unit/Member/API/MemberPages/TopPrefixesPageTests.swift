import EtcdBase
import Testing

@testable import EtcdMemberPages
@testable import EtcdMonitoring

@Suite struct TopPrefixesPageTests {
  @Test func `the table quotes each prefix`() {
    let top = TopPrefixes(seed: 7)
    top.record("/a/b/c".bytes, bytes: 1, took: .zero)
    #expect(TopPrefixesPage.table("Now", top.entries).contains("\"/a/b/\""))
  }
}
