import EtcdBase
import EtcdHTTP
import Testing

@testable import EtcdForwarding
@testable import EtcdUpstream

@Suite struct PassedFieldsTests {
  @Test func `a proxy recognises its own mark among those of other proxies`() {
    let (mark, other) = (ViaMark(), ViaMark())
    var fields: HeaderList = ["via": "1.0 fred"]
    #expect(!mark.isIn(fields) && !mark.isIn(HeaderList()))
    mark.add(to: &fields)
    other.add(to: &fields)
    #expect(mark.isIn(fields) && other.isIn(fields) && fields.count == 3)
    let joined: HeaderList = ["via": fields.values("via").joined(separator: ", ")]
    #expect(mark.isIn(joined) && other.isIn(joined) && !ViaMark().isIn(joined))
  }

  @Test func `a request without credentials does not get the rights of the proxy's certificate`() {
    func disclaimed(_ fields: HeaderList, _ target: String?) -> HeaderList {
      var fields = fields
      CertificateName.disclaim(&fields, target: target?.bytes)
      return fields
    }
    // Members treat an empty field as none.
    for given in [HeaderList(), ["authorization": ""], ["authorization": " \t"]] {
      #expect(disclaimed(given, "/v2/keys/a").values("authorization") == ["none"])
    }
    let own: HeaderList = ["authorization": "Basic YTpi"]
    #expect(disclaimed(own, "/v2/keys/a").values("authorization") == ["Basic YTpi"])
    // For these requests the field would be a token.
    #expect(!disclaimed(HeaderList(), "/v3/kv/range").contains("authorization"))
    #expect(!disclaimed(HeaderList(), nil).contains("authorization"))
    #expect(disclaimed(HeaderList(), "/v3/../v2/keys/a").contains("grpcgateway-accept"))
    #expect(disclaimed(HeaderList(), nil).contains("grpcgateway-accept"))
  }

  @Test func `a token is recognised in any of its fields, and those fields are passed on`() {
    for name in ["token", "authorization", "token-bin", "authorization-bin"] {
      let fields: HeaderList = ["user-agent": "x", name: "abc", "hasleader": "true"]
      #expect(fields.namesCaller, "\(name)")
      #expect(fields.callerFields.count == 1 && fields.callerFields[name] == "abc")
    }
    let plain: HeaderList = ["user-agent": "x", "hasleader": "true", "tokens": "1", "te": "trailers"]
    #expect(!plain.namesCaller && plain.callerFields.isEmpty)
    // An empty token is a token: members refuse it.
    #expect((["token": ""] as HeaderList).namesCaller)
  }
}
