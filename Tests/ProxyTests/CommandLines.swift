import EtcdBase
import EtcdConfig
import EtcdUpstream

@testable import EtcdProxyServer

func configure(_ words: [String], file: String) -> ConfigOutcome {
  configure(
    ConfigInput(
      arguments: words, environment: [], now: WallTime(nanoseconds: 0), readFile: { _ in .success(file.bytes) },
      defaultHost: { .none(reason: "no default route") }))
}

func configuration(_ words: [String], file: String = "") throws -> ProxyConfiguration {
  switch configure(words, file: file) {
  case .proxy(let settings):
    return try ProxyConfiguration(settings, usesServerRecords: settings.recordKind == "server")
  case .exit(_, _, let errors): throw ProxyFailure(errors)
  case .run(let settings, _): return ProxyConfiguration(settings)
  case .grpcProxy(let settings): return try ProxyConfiguration(settings)
  case .gateway(let settings): return try ProxyConfiguration(settings)
  default: throw ProxyFailure("invalid flags: \(words)")
  }
}

func configuration(_ line: String) throws -> ProxyConfiguration {
  try configuration(line.split(separator: " ").map(String.init))
}
