import EtcdBase
import Testing

@testable import EtcdBackup

@Suite struct XMLTests {
  @Test(arguments: [
    "<K>a'&lt;ü</K>", "<K>a&apos;&#60;&#252;</K>", "<K>a&#39;&#x3C;&#x00fC;</K>", "<K>a<![CDATA['<]]>ü</K>",
    "\u{FEFF}<?xml version='1.0' encoding='UTF-8'?>\n<!-- <K> --><K\n a=\"/>\" b = '\"'>a<!-- x -->'&lt;<?p?>ü</K >\n",
    " \n<?xml version='1.0' encoding='utf8'?><K>a'&lt;ü</K>",
    "  <s3:K xmlns:s3='x'>a&#039;&lt;ü<e/></s3:K>",
  ])
  func `every legal spelling gives the same text`(document: String) throws {
    let element: XMLElement = try XMLElement(parsing: document.bytes)
    #expect(element.name == "K" && element.text == "a'<ü")
  }

  @Test func `references are resolved once, line ends are normalized, and Latin-1 is converted`() throws {
    #expect(try XMLElement(parsing: "<K>&amp;lt;\r\n&#13;</K>".bytes).content == "&lt;\n\r".bytes)
    let latin: Bytes = "<?xml version='1.0' encoding='ISO-8859-1'?><K>".bytes + [0xFC] + "</K>".bytes
    #expect(try XMLElement(parsing: latin).text == "ü")
  }

  @Test(arguments: [
    "", "OK", "<a></b>", "<a/><a/>", "<a>&nbsp;</a>", "<a>&#xD800;</a>", "<a>&#99999999999;</a>",
    "<a>&#+39;</a>",
    "<a>a & b</a>", "<a b></a>", "<!DOCTYPE html><html></html>", "<?xml version='1.0' encoding='UTF-16'?><a/>",
    "<!DOCTYPE a [<!ENTITY b 'c'>]><a>&b;</a>", "<a b='1' b='2'/>",
    String(repeating: "<a>", count: 33) + String(repeating: "</a>", count: 33),
    String(repeating: "<a>", count: 100_000),
  ])
  func `malformed documents are refused`(document: String) {
    #expect(throws: BackupError.self) { try XMLElement(parsing: document.bytes) }
  }

  @Test func `a document that is cut off anywhere is refused`() {
    let whole: Bytes = "<?xml version=\"1.0\"?><L a='b'><!-- c --><K>&amp;<![CDATA[d]]></K><e/></L>".bytes
    for count in 0..<whole.count {
      #expect(throws: BackupError.self) { try XMLElement(parsing: Bytes(whole.prefix(count))) }
    }
  }
}

@Suite struct S3ListingTests {
  private static let truncated: String = "<IsTruncated> true </IsTruncated>"

  private static func page(_ keys: [String], _ rest: String = "") -> Bytes {
    let contents: String = keys.map { "<Contents><Key>\($0)</Key><Size>1</Size></Contents>" }.joined()
    return "<ListBucketResult>\(contents)\(rest)</ListBucketResult>".bytes
  }

  private static func token(_ text: String) -> String {
    truncated + "<NextContinuationToken>\(text)</NextContinuationToken>"
  }

  @Test func `pages continue by token, or by marker without one`() throws {
    var listing: S3Listing = S3Listing(root: "p/", folder: "")
    try listing.add(Self.page(["p/a", "q/other"], Self.token("t&amp;")))
    #expect(listing.query == "continuation-token=t%26&list-type=2&prefix=p%2F")
    try listing.add(Self.page(["p/b"], Self.truncated))
    #expect(listing.query == "marker=p%2Fb&prefix=p%2F")
    try listing.add(Self.page(["p%2Fd+e"], "<EncodingType>url</EncodingType><IsTruncated>false</IsTruncated>"))
    #expect(listing.query == nil && listing.objects.map(\.path) == ["a", "b", "d e"])
  }

  @Test func `a full page without IsTruncated is the last only if the store has marked others`() throws {
    var listing: S3Listing = S3Listing(root: "", folder: "")
    try listing.add(Self.page(["a"], "<MaxKeys>1</MaxKeys>"))
    #expect(listing.query == "marker=a&prefix=")
    try listing.add(Self.page(["b"], Self.truncated))
    try listing.add(Self.page(["c"], "<MaxKeys>1</MaxKeys>"))
    #expect(listing.query == nil)
  }

  @Test(arguments: [
    ["<html><body>Sign in</body></html>".bytes], ["<Error><Code>Busy</Code></Error>".bytes], [[]],
    [page([], truncated)], [page(["a"], "<IsTruncated>maybe</IsTruncated>")], [page([""])],
    [page([], "<CommonPrefixes><Prefix>a/</Prefix></CommonPrefixes>")],
    [page(["a"], token("1")), page(["b"], token("2")), page(["c"], token("1"))],
    [page(["a"], token("1")), page(["a"], token("2"))],
    [page(["a"], truncated), page(["a"])],
    (0...Limits.Backup.emptyPages).map { page([], token("\($0)")) },
  ])
  func `a listing that may be incomplete or endless is an error`(pages: [Bytes]) throws {
    var listing: S3Listing = S3Listing(root: "", folder: "")
    for page in pages.dropLast() { try listing.add(page) }
    #expect(throws: BackupError.self) { try listing.add(pages[pages.count - 1]) }
  }
}
