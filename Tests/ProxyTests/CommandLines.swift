import EtcdBase
import EtcdConfig
import EtcdUpstream

@testable import EtcdProxyServer

func configuration(_ words: [String]) throws -> ProxyConfiguration {
  let input = ConfigInput(
    arguments: words, environment: [], now: WallTime(nanoseconds: 0), readFile: { _ in .success([]) },
    defaultHost: { .none(reason: "no default route") })
  switch configure(input) {
  case .run(let settings, _): return ProxyConfiguration(settings)
  case .grpcProxy(let settings): return try ProxyConfiguration(settings)
  case .gateway(let settings): return try ProxyConfiguration(settings)
  default: throw ProxyFailure("invalid flags: \(words)")
  }
}

func configuration(_ line: String) throws -> ProxyConfiguration {
  try configuration(line.split(separator: " ").map(String.init))
}
