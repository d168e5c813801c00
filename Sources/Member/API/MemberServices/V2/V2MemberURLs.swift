import EtcdBase

/// The body of a request that adds or changes a member: `{"peerURLs":[…]}`.
/// Errors have the texts of Go's encoding/json, since clients print them. As etcd 3.4: httptypes/member.go.
enum V2MemberURLs {
  struct ParseError: Error, Equatable, CustomStringConvertible {
    let description: String
  }

  static func texts(in body: Bytes) throws -> [String] {
    let json = try JSONValue(parsing: body)
    if json.isNull { return [] }
    guard let members = json.members else {
      throw ParseError(
        description: "json: cannot unmarshal \(json.typeName) into Go value of type "
          + "struct { PeerURLs []string \"json:\\\"peerURLs\\\"\" }")
    }
    guard let urls = members.last(where: { $0.name.lowercased() == "peerurls" })?.value, !urls.isNull else {
      return []
    }
    guard let values = urls.array else { throw mismatch(urls, "[]string") }
    return try values.map { value in
      if value.isNull { return "" }
      guard let text = value.string else { throw mismatch(value, "string") }
      return text
    }
  }

  private static func mismatch(_ value: JSONValue, _ type: String) -> ParseError {
    ParseError(
      description: "json: cannot unmarshal \(value.typeName) into Go struct field .peerURLs of type \(type)")
  }

}
