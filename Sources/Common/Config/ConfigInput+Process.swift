import EtcdBase
import EtcdPlatform
import Glibc

extension ConfigInput {
  /// Returns the input of a process, both at its start and for a reload.
  package static let source: PerProcess<() -> ConfigInput> = PerProcess { ofLinuxProcess }

  /// The input of this process. Reads the clock now; reads files and the default route only on demand.
  package static func ofThisProcess() -> ConfigInput { source.value() }

  private static func ofLinuxProcess() -> ConfigInput {
    var input: ConfigInput = ConfigInput(
      arguments: Array(ProcessArguments.texts.dropFirst()), environment: ProcessEnvironment.entries,
      now: WallTime.now(), readFile: { readWholeFile($0) }, defaultHost: { defaultRouteAddress() })
    input.mayExist = { access($0, F_OK) == 0 || errno == EACCES }
    input.hostName = { ThisHost.name }
    input.hostAddresses = { ThisHost.addresses.map(addressText) }
    input.hostAddress = {
      if case .address(let host) = defaultRouteAddress() { host } else { ThisHost.onlyAddress }
    }
    return input
  }

  private static func readWholeFile(_ path: String) -> Result<Bytes, FileFailure> {
    // Stop beyond the bound: the YAML reader refuses a file that is larger than the bound.
    let (bytes, failure) = PipedFiles.read(path, limit: Limits.Input.configFileBytes + 1)
    return failure.map { .failure(FileFailure($0)) } ?? .success(bytes)
  }

  /// The local address of the default route. Connects a UDP socket and reads its own address; connecting sends nothing.
  /// As etcd 3.4: pkg/netutil/routes_linux.go, GetDefaultHost, which uses netlink instead.
  private static func defaultRouteAddress() -> DefaultHost {
    let descriptor = socket(AF_INET, Int32(SOCK_DGRAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
    guard descriptor >= 0 else { return .none(reason: systemText(errno)) }
    defer { close(descriptor) }
    var outside = sockaddr_in()
    outside.sin_family = sa_family_t(AF_INET)
    outside.sin_port = UInt16(53).bigEndian
    // 192.0.2.1 is reserved for documentation. It belongs to no network, so only the default route leads to it.
    outside.sin_addr.s_addr = UInt32(0xC000_0201).bigEndian
    let connected = withUnsafePointer(to: &outside) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
      }
    }
    guard connected == 0 else { return .none(reason: "could not find default route") }
    var own = sockaddr_in()
    var length = socklen_t(MemoryLayout<sockaddr_in>.size)
    let named = withUnsafeMutablePointer(to: &own) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { getsockname(descriptor, $0, &length) }
    }
    guard named == 0 else { return .none(reason: systemText(errno)) }
    return .address(withUnsafeBytes(of: own.sin_addr) { addressText(Bytes($0)) })
  }
}
