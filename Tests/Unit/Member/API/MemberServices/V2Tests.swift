import EtcdBase
import EtcdHTTP
import EtcdWire
import Testing

@testable import EtcdMemberServices

@Suite struct V2Tests {
  // MARK: Bodies and headers

  @Test(arguments: [
    ("{\"peerURLs\":[\"http://a:1\",\"http://b:2\"]}", ["http://a:1", "http://b:2"]),
    ("{\"PeerURLs\":[null]}", [""]),
    ("{}", []), ("null", []), ("{\"peerURLs\":null,\"x\":1}", []),
  ])
  func `peer URLs of a body`(body: String, urls: [String]) throws {
    #expect(try V2MemberURLs.texts(in: body.bytes) == urls)
  }

  @Test(arguments: [
    ("", "unexpected end of JSON input"), ("{", "unexpected end of JSON input"),
    ("{\"peerURLs\":\"x\"}", "json: cannot unmarshal string into Go struct field .peerURLs of type []string"),
    ("{\"peerURLs\":[1]}", "json: cannot unmarshal number into Go struct field .peerURLs of type string"),
    ("{} x", "invalid character 'x' after top-level value"),
  ])
  func `a body without them is told of in Go's words`(body: String, text: String) {
    do {
      _ = try V2MemberURLs.texts(in: body.bytes)
      Issue.record("\(body) is taken")
    } catch { #expect("\(error)" == text) }
  }

  @Test func `names and passwords of basic authentication`() throws {
    func read(_ field: String) -> [String]? { BasicCredentials(field).map { [$0.name, $0.password] } }
    #expect(read("Basic " + Base64.encode("u:p:q".bytes)) == ["u", "p:q"])
    #expect(read("bASIC " + Base64.encode(":".bytes)) == ["", ""])
    for field in [
      "Basic", "Basic !!", "Bearer " + Base64.encode("u:p".bytes), "Basic " + Base64.encode("up".bytes), "",
    ] {
      #expect(read(field) == nil, "\(field)")
    }
  }
}
