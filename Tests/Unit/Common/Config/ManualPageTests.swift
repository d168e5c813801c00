import Testing

@testable import EtcdConfig

@Suite struct ManualPageTests {
  @Test func `the manual page names every flag, and can be copied from`() {
    let page = ManualPage.text
    for flag in MemberFlag.all where flag.group != .ignored {
      #expect(page.contains("\n.B \\-\\-\(flag.name.replacing("-", with: "\\-"))\n"), "\(flag.name)")
    }
    #expect(page.hasPrefix(".TH ETCD 1 "))
  }

  @Test func `no text is taken for a request of roff`() {
    var page = Roff(name: "x", purpose: "a-b")
    page.paragraph("first\n.so /etc/passwd\n'quoted' \\fB")
    #expect(page.text.hasSuffix("x \\- a\\-b\n.PP\nfirst\n\\&.so /etc/passwd\n\\&'quoted' \\efB\n"))
  }
}
