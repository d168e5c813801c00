import Glibc

/// The four or sixteen bytes of an IP address; nil for any other text.
package func addressBytes(_ text: String) -> Bytes? {
  var bytes = Bytes(repeating: 0, count: 16)
  if inet_pton(AF_INET, text, &bytes) == 1 { return Bytes(bytes[..<4]) }
  return inet_pton(AF_INET6, text, &bytes) == 1 ? bytes : nil
}

/// The text of an address of 4 or 16 bytes.
package func addressText(_ bytes: Bytes) -> String {
  guard bytes.count == 4 || bytes.count == 16 else { return "?" }
  var buffer: [CChar] = [CChar](repeating: 0, count: Int(INET6_ADDRSTRLEN))
  guard inet_ntop(bytes.count == 4 ? AF_INET : AF_INET6, bytes, &buffer, socklen_t(buffer.count)) != nil else {
    return "?"
  }
  return String(decoding: buffer.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self)
}
