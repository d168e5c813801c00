import EtcdBase
import Foundation
import Glibc

@testable import EtcdBackend

/// The programs of Go etcd 3.4. `make unit` sets these variables.
enum Original {
  static let etcd = ProcessInfo.processInfo.environment["GO_ETCD"] ?? ""
  static let etcdctl = ProcessInfo.processInfo.environment["GO_ETCDCTL"] ?? ""
  static var isInstalled: Bool {
    [etcd, etcdctl].allSatisfy { FileManager.default.isExecutableFile(atPath: $0) }
  }

  @discardableResult
  static func etcdctl(_ arguments: [String]) throws -> (code: Int32, output: String) {
    let process = Process()
    process.executableURL = URL(fileURLWithPath: etcdctl)
    process.arguments = arguments
    process.environment = ["ETCDCTL_API": "3", "PATH": "/usr/bin:/bin"]
    let pipe = Pipe()
    process.standardOutput = pipe
    process.standardError = pipe
    try process.run()
    let output = pipe.fileHandleForReading.readDataToEndOfFile()
    process.waitUntilExit()
    return (process.terminationStatus, String(decoding: output, as: UTF8.self))
  }

  /// A member of the original etcd, alone on loopback, while this object exists or until `stop` or `kill`.
  final class Member {
    private let process = Process()
    private let client: String

    init(_ data: String, snapshotCount: Int = 100_000) throws {
      let ports = try (freePort(), freePort())
      client = "http://127.0.0.1:\(ports.0)"
      let peer = "http://127.0.0.1:\(ports.1)"
      process.executableURL = URL(fileURLWithPath: etcd)
      process.arguments = [
        "--data-dir", data, "--name", "m", "--snapshot-count", "\(snapshotCount)", "--logger", "zap",
        "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer,
        "--initial-advertise-peer-urls", peer, "--initial-cluster", "m=\(peer)",
      ]
      process.standardOutput = FileHandle.nullDevice
      process.standardError = FileHandle.nullDevice
      try process.run()
      // It accepts connections before it is ready. The first call waits for it.
      for _ in 0..<3_000 {
        if try canConnect(to: ports.0) { return }
        guard process.isRunning else { break }
        usleep(10_000)
      }
      kill()
      throw BackendError.failed(call: "start", path: etcd, code: ETIMEDOUT)
    }
    deinit { kill() }

    /// The output of one `etcdctl` call.
    @discardableResult
    func ctl(_ arguments: String...) throws -> String {
      let (code, output) = try Original.etcdctl(
        ["--endpoints", client, "--dial-timeout", "30s", "--command-timeout", "30s"] + arguments)
      guard code == 0 else { throw CallFailed(output: output) }
      return output
    }

    func stop() {
      if process.isRunning { process.terminate() }
      process.waitUntilExit()
    }

    func kill() {
      guard process.isRunning else { return }
      Glibc.kill(process.processIdentifier, SIGKILL)
      process.waitUntilExit()
    }
  }

  struct CallFailed: Error { let output: String }

  /// A port that nobody listens on. The kernel gives connections local ports from 32768 on, which another test may hold by the time
  /// that the member binds its own.
  private static func freePort() throws -> UInt16 {
    for _ in 0..<100 {
      let port = UInt16.random(in: 10_000..<32_000)
      if try withSocket(port, Glibc.bind) { return port }
    }
    throw BackendError.failed(call: "bind", path: "127.0.0.1", code: errno)
  }

  private static func canConnect(to port: UInt16) throws -> Bool { try withSocket(port, Glibc.connect) }

  private static func withSocket(
    _ port: UInt16, _ call: (Int32, UnsafePointer<sockaddr>, socklen_t) -> Int32
  ) throws -> Bool {
    let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
    guard descriptor >= 0 else { throw BackendError.failed(call: "socket", path: "127.0.0.1", code: errno) }
    defer { close(descriptor) }
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_port = port.bigEndian
    address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
    return withUnsafePointer(to: &address) {
      $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        call(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size)) == 0
      }
    }
  }
}
