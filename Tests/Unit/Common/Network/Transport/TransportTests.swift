import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdSettings
import EtcdTLS
import EtcdTransport
import Foundation
import Testing

private let curl = "/usr/bin/curl"
private let h2load = "/usr/bin/h2load"

/// Reports a test as skipped where its program is missing.
private func needs(_ program: String) -> ConditionTrait {
  .enabled(if: FileManager.default.isExecutableFile(atPath: program), "\(program) is not installed")
}

/// Runs a program against a server on a free port, and returns its output. The server's URL is the last argument.
private func output(
  of program: String, _ arguments: [String], path: String = "/x", handler: Echo = Echo(), tls: TLSContext? = nil
) throws -> String {
  let loop = EventLoop()
  let (server, url) = try serverOnFreePort(loop, handler, tls)
  server.start()
  loop.onTurnEnd = { server.flush() }
  defer {
    loop.onTurnEnd = nil
    server.close()
  }
  let process = Process()
  let pipe = Pipe()
  process.executableURL = URL(fileURLWithPath: program)
  process.arguments = arguments + [url + path]
  process.standardOutput = pipe
  process.standardError = FileHandle.nullDevice
  try process.run()
  let tick = EtcdEvent.Timer(loop) {}
  tick.every(.milliseconds(10))
  withExtendedLifetime(tick) { while process.isRunning { loop.turn(waits: true) } }
  return String(decoding: pipe.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
}

/// Another test's socket may take the port after it was found free, so the setup tries several.
private func serverOnFreePort(_ loop: EventLoop, _ handler: Echo, _ tls: TLSContext?, attempts: Int = 10) throws
  -> (HTTPServer, String)
{
  let free = try Listener(loop, .ip([127, 0, 0, 1], port: 0))
  let url = "\(tls == nil ? "http" : "https")://\(free.address)"
  free.close()
  let server = HTTPServer(loop, log: .silent)
  do {
    try server.listen(EndpointURL(parsing: url), context: ServerContext(handler: handler), tls: tls)
  } catch is ListenError where attempts > 1 {
    return try serverOnFreePort(loop, handler, tls, attempts: attempts - 1)
  }
  return (server, url)
}

@Suite struct TransportTests {
  @Test(needs(curl), arguments: ["--http1.1", "--http2-prior-knowledge"])
  func `curl is served`(version: String) throws {
    let body = String(repeating: "0123456789", count: 200)
    #expect(try output(of: curl, ["-s", "--max-time", "5", version, "-d", body]) == body)
  }

  @Test(needs(h2load))
  func `h2load finds no failed request`() throws {
    let file = FileManager.default.temporaryDirectory.appendingPathComponent("h2load-\(UUID().uuidString)")
    try Data([0, 0, 0, 0, 4, 1, 2, 3, 4]).write(to: file)
    defer { try? FileManager.default.removeItem(at: file) }
    let arguments = ["-c4", "-m20", "-n2000", "-H", "content-type: application/grpc", "-d", file.path]
    let text = try output(of: h2load, arguments, path: "/etcdserverpb.KV/Range")
    #expect(text.contains("2000 succeeded, 0 failed, 0 errored"))
  }

  @Test(needs(curl), arguments: ["--http1.1", "--http2", "--no-alpn"])
  func `curl is served over TLS`(option: String) throws {
    let directory = FileManager.default.temporaryDirectory.appendingPathComponent("tls-\(UUID().uuidString)")
    defer { try? FileManager.default.removeItem(at: directory) }
    let settings = try SelfSigned.settings(in: directory.path, hosts: ["127.0.0.1"], forClientsToo: false)
    let body = String(repeating: "0123456789", count: 20_000)
    let file = directory.appendingPathComponent("body")
    let reply = directory.appendingPathComponent("reply")
    try body.write(to: file, atomically: true, encoding: .utf8)
    let arguments = [
      "-s", "--max-time", "5", option, "--cacert", settings.certFile, "--data-binary", "@\(file.path)", "-o",
      reply.path,
    ]
    let echo = Echo()
    _ = try output(of: curl, arguments, handler: echo, tls: TLSContext(.server, settings))
    #expect(try String(contentsOf: reply, encoding: .utf8) == body)
    #expect(echo.servedHTTP2 == (option == "--http2"))
  }
}
