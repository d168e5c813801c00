import EtcdBase

/// Settings of `etcd discovery-token`, which creates a token for a new cluster on an etcd that serves the v2 API.
package struct DiscoveryTokenSettings: Hashable, Sendable {
  /// Number of members of the new cluster.
  package private(set) var size = 0
  /// Client URLs of the etcd that stores the token. They are tried in order until one accepts it.
  package private(set) var endpoints: [String] = []

  private static let flags: [Flag<DiscoveryTokenSettings>] = [
    Flag("size", .int(\.size), "3", "Number of members in the new cluster."),
    Flag(
      "endpoints", .list(\.endpoints), "http://127.0.0.1:2379",
      "Client URLs of the cluster that stores the token."),
  ]

  static let usage = """
    Usage:

      etcd discovery-token [--size 3] [--endpoints http://127.0.0.1:2379,...]
        Create a discovery token for a new cluster on an etcd server that serves the v2 API, and print its URL. Start each
        member with that URL as --discovery.

    """

  /// - Parameter words: the arguments that follow the command's name.
  static func outcome(_ words: ArraySlice<Argument>) -> ConfigOutcome {
    var settings = DiscoveryTokenSettings()
    for flag in flags { flag.applyDefault(to: &settings) }
    var parser = FlagParser(flags, .go)
    do throws(FlagParser<DiscoveryTokenSettings>.Stop) {
      let operands = try parser.parse(Array(words), into: &settings)
      if let operand = operands.first { return refusal("unexpected argument \(goQuoted(operand.text))") }
    } catch {
      switch error {
      case .help: return .exit(code: 0, standardOutput: usage, standardError: "")
      case .malformed(let text): return refusal(text, parser.suggestion)
      }
    }
    if let mistake = settings.normalize() { return refusal(mistake) }
    return .token(settings)
  }

  /// Adds missing schemes to the URLs. Returns the first mistake, or nil.
  private mutating func normalize() -> String? {
    guard (1...Limits.Discovery.members).contains(size) else {
      return "--size must be a number from 1 to \(Limits.Discovery.members)"
    }
    endpoints = endpoints.filter { !$0.isEmpty }.map { $0.contains("://") ? $0 : "http://\($0)" }
    guard !endpoints.isEmpty else { return "--endpoints is empty" }
    for endpoint in endpoints {
      do throws(EndpointURL.Failure) { _ = try EndpointURL(parsing: endpoint) } catch {
        return "--endpoints: \(error.text)"
      }
    }
    return nil
  }

  private static func refusal(_ text: String, _ suggestion: String = "") -> ConfigOutcome {
    .exit(code: 2, standardOutput: "", standardError: "\(text)\n\(usage)\n\(text)\(suggestion)\n")
  }
}
