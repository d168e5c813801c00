import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdMemoryNetwork
import Synchronization

@testable import EtcdCLI
@testable import EtcdV3Commands

/// What a piece of code writes to standard output and standard error.
///
/// `Output` has one buffer for the process. So every test that prints does it in here, one at a time.
struct Printed {
  private static let turn = Mutex(())

  private(set) var bytes = Bytes()
  private(set) var errors = ""
  var output: String { String(utf8: bytes) }

  init(_ body: () throws -> Void) throws {
    var streams: [Int32: Bytes] = [:]
    try Self.turn.withLock { _ in
      let usual = Output.destination
      Output.destination = { streams[$1, default: []] += $0 }
      defer {
        Output.flush()
        Output.destination = usual
      }
      try body()
    }
    bytes = streams[1] ?? []
    errors = String(utf8: streams[2] ?? [])
  }
}

extension Invocation {
  /// Parses a command line of `etcdctl`.
  convenience init(_ line: [String], on loop: EventLoop) throws {
    let words = line.map { Argument($0) }
    guard case .run(let path, let flags, let rest) = CommandLineParser.parse(words, root: CommandTable.root)
    else {
      throw Failure(.error, "no command")
    }
    self.init(path, flags, rest, words: words, loop: loop)
  }

  func run() throws { try path.command.run?(self) }
}

/// Two members on a network in memory that give the same fixed replies over HTTP/1.1, and keep the requests.
final class ScriptedCluster: SocketDelegate {
  static let first = "http://127.0.0.1:2379"
  static let second = "http://127.0.0.1:22379"
  /// Nobody listens there.
  static let dead = "http://127.0.0.1:32379"

  struct Request {
    var member: String
    /// `PUT /v2/keys/a?dir=true`.
    var line: String
    var headers: [String: String]
    var body: String
  }

  let loop = EventLoop()
  /// By method and path, without the query. All other requests get 404.
  var replies: [String: (status: Int, body: String)] = [:]
  /// Members that answer everything with 503.
  var leaderless: Set<String> = []
  private(set) var requests: [Request] = []

  private let network: MemoryNetwork
  private var listeners: [Listener] = []
  private var connections: [ObjectIdentifier: (socket: Socket, member: String, received: Bytes)] = [:]

  init() throws {
    network = MemoryNetwork(loop)
    for (member, port) in [(Self.first, UInt16(2379)), (Self.second, 22379)] {
      let listener = try Listener(loop, .ip([127, 0, 0, 1], port: port))
      listener.onAccept = { [unowned self] socket in
        connections[ObjectIdentifier(socket)] = (socket, member, [])
        socket.delegate = self
        socket.resumeReading()
      }
      listener.start()
      listeners.append(listener)
    }
  }

  deinit {
    for connection in connections.values { connection.socket.close() }
    connections = [:]
    listeners = []
  }

  func socketReceived(_ socket: Socket, _ bytes: ByteSpan) {
    connections[ObjectIdentifier(socket)]?.received += bytes
    guard let (_, member, received) = connections[ObjectIdentifier(socket)],
      let request = Self.request(received, member)
    else { return }
    requests.append(request)
    let (status, body) =
      leaderless.contains(member) ? (503, "") : replies[String(request.line.prefix { $0 != "?" })] ?? (404, "")
    let output = OutputBuffer()
    output.append(
      "HTTP/1.1 \(status) -\r\nConnection: close\r\nX-Etcd-Index: 9\r\nContent-Length: \(body.utf8.count)\r\n\r\n\(body)"
    )
    _ = socket.send(output)
  }
  func socketWritable(_ socket: Socket) {}
  func socketEnded(_ socket: Socket, errno: Int32) { socket.close() }

  /// Nil until it is complete.
  private static func request(_ bytes: Bytes, _ member: String) -> Request? {
    guard let gap = bytes.firstRange(of: "\r\n\r\n".bytes) else { return nil }
    let lines = String(utf8: bytes[..<gap.lowerBound]).split(separator: "\r\n").map(String.init)
    var headers: [String: String] = [:]
    for (name, value) in lines.dropFirst().compactMap({ $0.cut(at: ":") }) {
      headers[name.lowercased()] = trimmed(value)
    }
    let body = bytes[gap.upperBound...]
    guard body.count >= Int(headers["content-length"] ?? "") ?? 0 else { return nil }
    return Request(
      member: member, line: String(lines[0].dropLast(" HTTP/1.1".count)), headers: headers,
      body: String(utf8: body))
  }
}
