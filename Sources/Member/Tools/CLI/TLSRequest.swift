import EtcdBase
import EtcdInternalClient
import EtcdPlatform

/// Keeps a tool whose operator has asked for TLS from connecting without it, in both API versions.
package enum TLSRequest {
  package static func isPlain(_ endpoint: String) -> Bool { ClientEndpoint(endpoint).scheme == .http }

  /// Why the TLS settings cannot apply to these endpoints; nil if they can.
  ///
  /// - Parameter flags: the TLS flags that are set, directly or by their variables.
  package static func fault(of flags: [String], at endpoints: [String]) -> String? {
    guard let flag = flags.first, !endpoints.isEmpty, endpoints.allSatisfy(isPlain) else { return nil }
    return "--\(flag) cannot apply, because \(endpoints.joined(separator: ",")) does not use TLS. "
      + "Write https://, or remove the TLS flags and their ETCDCTL_ variables"
  }

  /// Why a variable must not be ignored: it is the other API version's name for this unset flag, or a misspelling. Nil if there is none.
  package static func faultOfVariables(ofUnset flag: String, otherName: String) -> String? {
    let own: String = Environment.variable(flag)
    let stray: String? = Environment.ofThisProcess().first { name, value in
      guard !value.isEmpty, name.hasPrefix("ETCDCTL_"), name != own, abs(name.count - own.count) <= 5 else {
        return false
      }
      return name == Environment.variable(otherName) || name == own + "_FILE" || editDistance(name, own) <= 1
    }?.name
    return stray.map { "\($0) would be ignored, because this command reads \(own). Set that, or unset \($0)" }
  }
}
