import Base

/// Translates the names that Go and IANA use.
enum CipherSuites {
  static func openSSLNames(_ suites: [String]) throws(TLSError) -> [String] {
    var found: [String] = []
    for suite in suites {
      guard let name = cipherSuiteNames[suite] else {
        throw TLSError("unexpected TLS cipher suite \"\(suite)\"")
      }
      if !name.isEmpty { found.append(name) }
    }
    return found
  }
}
