import EtcdBackend
import EtcdBase
import EtcdFetch
import EtcdTLS

/// AWS Signature Version 4. libcurl can sign too, but some of its releases get a plus sign in the query wrong.
struct S3Signature {
  let credentials: S3Credentials
  let region: String
  let unixSeconds: Int

  /// Adds the header fields that authenticate a request. Its path and query must be percent-encoded, and its parameters sorted by name.
  func sign(_ request: inout WebRequest) {
    let (address, query) = request.url.cut(at: "?") ?? (request.url, "")
    let rest = address.drop { $0 != "/" }.dropFirst(2)
    let authority = rest.prefix { $0 != "/" }
    let time =
      CivilTime(unixSeconds: unixSeconds).text(decimals: 3).filter { !"-:".contains($0) }.prefix(15) + "Z"
    let payload = Self.digest(request.body ?? [])
    var fields = [
      ("host", Self.host(authority, isSecure: address.hasPrefix("https:"))), ("x-amz-content-sha256", payload),
      ("x-amz-date", String(time)),
    ]
    if !credentials.sessionToken.isEmpty { fields.append(("x-amz-security-token", credentials.sessionToken)) }
    let given = request.headers.compactMap { $0.cut(at: ":") }.map {
      ($0.lowercased(), String($1.drop { $0 == " " }))
    }
    let signed = (given + fields).sorted { $0.0 < $1.0 }
    let names = signed.map(\.0).joined(separator: ";")
    let canonical = [
      request.method, String(rest.dropFirst(authority.count)), query, signed.map { "\($0):\($1)\n" }.joined(),
      names, payload,
    ].joined(separator: "\n")
    let scope = [String(time.prefix(8)), region, "s3", "aws4_request"]
    let text = "\(Self.algorithm)\n\(time)\n\(scope.joined(separator: "/"))\n\(Self.digest(canonical.bytes))"
    let signature = (scope + [text]).reduce(("AWS4" + credentials.secretKey).bytes) {
      AuthenticatedCipher.derive(from: $0, for: $1.bytes)
    }
    let credential = ([credentials.accessKey] + scope).joined(separator: "/")
    request.headers += fields.map { "\($0): \($1)" }
    request.headers.append(
      "Authorization: \(Self.algorithm) Credential=\(credential), SignedHeaders=\(names), Signature=\(hex(signature))"
    )
  }

  private static let algorithm: String = "AWS4-HMAC-SHA256"

  private static func digest(_ bytes: Bytes) -> String { hex(bytes.withSpan { Digest256.of($0) }) }

  /// Without the default port, which a load balancer might remove.
  private static func host(_ authority: Substring, isSecure: Bool) -> String {
    let (host, port) = (authority.split(separator: "@").last ?? "", isSecure ? ":443" : ":80")
    return String(host.hasSuffix(port) ? host.dropLast(port.count) : host)
  }
}
