import EtcdBase

/// Name and password of basic authentication. As Go: net/http, parseBasicAuth.
package struct BasicCredentials: Equatable {
  package let name: String
  package let password: String

  /// - Parameter field: the value of `Authorization`.
  package init?(_ field: String) {
    let scheme = "Basic "
    guard field.utf8.count >= scheme.utf8.count, field.prefix(scheme.utf8.count).lowercased() == "basic ",
      let bytes = try? Base64.decode(String(field.dropFirst(scheme.utf8.count))),
      let colon = bytes.firstIndex(of: UInt8(ascii: ":"))
    else { return nil }
    name = String(utf8: bytes[..<colon])
    password = String(utf8: bytes[(colon + 1)...])
  }
}
