import EtcdBase
import EtcdConfig
import EtcdDisk
import EtcdPeers
import EtcdPlatform
import EtcdSettings
import EtcdWAL

/// Whether `etcd` runs as a member or as the HTTP proxy. As in Go etcd, the data directory decides, and `--proxy` only if it is empty.
package struct Role {
  let use: DataDirectory.Use
  package let isProxy: Bool
  /// Set if the directory overrides `--proxy`.
  package private(set) var warning: String?

  static let proxyBecomesMember: String =
    "the new configuration would turn this proxy into a member; check proxy and data-dir"

  package init(_ settings: Settings, use: DataDirectory.Use) {
    self.use = use
    isProxy = use == .proxy && !settings.isWitness || use == .nothing && settings.proxy != "off"
  }

  /// Throws if the directory cannot be read, or would turn a readonly proxy into a writable proxy or a member.
  package init(_ settings: Settings) throws {
    self.init(settings, use: try DataDirectory(settings.dataDirectory).use(localDisk.value))
    let cause = "\(settings.dataDirectory) contains the data of a \(use.rawValue)"
    let advice = "To run a proxy, give it a --data-dir of its own"
    switch (settings.proxy, isProxy) {
    case ("readonly", false): throw ConfigFailure.fatal("cannot start as --proxy readonly: \(cause). \(advice)")
    case ("on", false): warning = "--proxy on is ignored and a member starts, because \(cause). \(advice)"
    case ("off", true): try Self.requireWritableProxy(settings)
    default: break
    }
  }

  /// Without `--proxy`, only the directory tells the mode. Go etcd assumes a writable proxy.
  private static func requireWritableProxy(_ settings: Settings) throws {
    func hasRun(_ mode: ProxyCompatibility.ModeFile) throws -> Bool {
      try localDisk.value.exists("\(settings.dataDirectory)/proxy/\(mode.rawValue)")
    }
    let wasReadOnly: Bool = try hasRun(.readonly)
    if !wasReadOnly, try hasRun(.writable) || settings.isMemberWithProxyFallback { return }
    throw ConfigFailure.fatal(
      "\(settings.dataDirectory) contains the data of a proxy that \(wasReadOnly ? "was" : "may have been") readonly, "
        + "but --proxy is off. Start it with --proxy readonly, or with --proxy on to allow writes")
  }

  /// Why a running server must not continue with the new settings, although they are valid. Unknown keys are ignored in a file, so one
  /// misspelled key or a truncated file can have these effects.
  static func conflict(running: any ProgramSettings, new: any ProgramSettings) -> String? {
    guard let running = running as? Settings, let new = new as? Settings, let old = try? Role(running) else {
      return nil
    }
    let next: Role? = try? Role(new)
    if old.isProxy, next?.isProxy == false { return proxyBecomesMember }
    if running.proxy == "readonly", new.proxy == "off" {
      return
        "the key proxy is missing or off, which would make this readonly proxy writable; write \"proxy: on\" if that is intended"
    }
    guard let next, !old.isProxy, old.use != .nothing else { return nil }
    guard next.use == old.use else {
      return
        "the data of this member is in \(running.dataDirectory), but the new data-dir is \(new.dataDirectory)"
    }
    let (wal, newWAL) = (running.directory.wal, new.directory.wal)
    guard localDisk.value.hasWAL(in: wal), !localDisk.value.hasWAL(in: newWAL) else { return nil }
    return "the WAL of this member is in \(wal), but the new configuration expects it in \(newWAL)"
  }
}

extension Settings {
  /// A member that finds its discovery token full becomes a writable proxy, and restarts with the same flags.
  fileprivate var isMemberWithProxyFallback: Bool {
    !discovery.url.isEmpty && discoveryFallback == "proxy" && isSet("initial-advertise-peer-urls")
  }
}
