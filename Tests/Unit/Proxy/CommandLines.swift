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

func proxySettings(_ words: [String], file: String = "") throws -> ProxySettings {
  switch configure(words, file: file) {
  case .proxy(let line): return line.proxySettings
  case .run(let settings, _): return settings.proxySettings
  case .exit(_, _, let errors): throw ProxyFailure(errors)
  default: throw ProxyFailure("invalid flags: \(words)")
  }
}

func configuration(_ words: [String], file: String = "") throws -> ProxyConfiguration {
  try ProxyConfiguration(proxySettings(words, file: file))
}

func configuration(_ line: String) throws -> ProxyConfiguration {
  try configuration(line.split(separator: " ").map(String.init))
}
