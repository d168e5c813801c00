import CEtcdShim
import EtcdBase
import Glibc

/// The real network.
final class LinuxNetwork: Network {
  func makePoller() -> any Poller { LibeventPoller() }

  // MARK: Connections

  func connect(to address: SocketAddress, from source: SocketAddress?) throws(EventError)
    -> (descriptor: Int32, isConnected: Bool)
  {
    let descriptor = socket(address.family, SOCK_STREAM_ | SOCK_NONBLOCK_ | SOCK_CLOEXEC_, 0)
    guard descriptor >= 0 else { throw EventError(dialing: address, call: "socket", errno: errno) }
    func failure(of call: String) -> EventError {
      defer { Glibc.close(descriptor) }
      return EventError(dialing: address, call: call, errno: errno)
    }
    if address.family != AF_UNIX { setTCPOptions(descriptor) }
    if let source, source.family == address.family {
      // The port is chosen at the connection, so that one local port serves several destinations.
      setOption(descriptor, Int32(IPPROTO_IP), IP_BIND_ADDRESS_NO_PORT, 1)
      guard source.withC({ Glibc.bind(descriptor, $0, $1) }) == 0 else { throw failure(of: "bind") }
    }
    let result = address.withC { Glibc.connect(descriptor, $0, $1) } ?? -1
    guard result == 0 || errno == EINPROGRESS else { throw failure(of: "connect") }
    return (descriptor, result == 0)
  }

  func connectionError(_ descriptor: Int32) -> Int32 {
    var code: Int32 = 0
    var count = socklen_t(4)
    getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &code, &count)
    return code
  }

  func receive(_ descriptor: Int32, into buffer: UnsafeMutableRawBufferPointer, peeks: Bool) -> Int {
    recv(descriptor, buffer.baseAddress, buffer.count, peeks ? Int32(MSG_PEEK) : 0)
  }

  func send(_ descriptor: Int32, _ bytes: UnsafeRawBufferPointer) -> Int {
    Glibc.send(descriptor, bytes.baseAddress, bytes.count, Int32(MSG_NOSIGNAL))
  }

  func finishSending(_ descriptor: Int32) { shutdown(descriptor, Int32(SHUT_WR)) }
  func close(_ descriptor: Int32) { Glibc.close(descriptor) }

  func localAddress(_ descriptor: Int32) -> SocketAddress {
    SocketAddress.reading { getsockname(descriptor, $0, $1) }.address
  }

  func unacknowledgedBytes(_ descriptor: Int32) -> Int {
    var queued: Int32 = 0
    _ = ioctl(descriptor, UInt(TIOCOUTQ), &queued)
    return Int(queued)
  }

  func roundTrip(_ descriptor: Int32) -> TimeSpan? {
    var info = tcp_info()
    var size = socklen_t(MemoryLayout<tcp_info>.size)
    guard getsockopt(descriptor, IPPROTO_TCP_, TCP_INFO, &info, &size) == 0, info.tcpi_rtt > 0 else {
      return nil
    }
    return TimeSpan(nanoseconds: Int64(info.tcpi_rtt) * 1_000)
  }

  func acknowledgeAtOnce(_ descriptor: Int32) { setOption(descriptor, IPPROTO_TCP_, TCP_QUICKACK, 1) }

  // MARK: Wakes

  func hastenKeepalive(_ descriptor: Int32) {
    let (idleSeconds, probes) = Limits.Connection.briskKeepalive
    setOption(descriptor, IPPROTO_TCP_, TCP_KEEPIDLE, idleSeconds)
    setOption(descriptor, IPPROTO_TCP_, TCP_KEEPINTVL, 1)
    setOption(descriptor, IPPROTO_TCP_, TCP_KEEPCNT, probes)
  }

  func makeWake() -> Int32 { cshim_eventfd() }

  func signal(wake: Int32) {
    var one: UInt64 = 1
    while write(wake, &one, 8) == -1, errno == EINTR {}
  }

  func wait(forWake wake: Int32, atMost span: TimeSpan) -> Bool {
    var request = pollfd(fd: wake, events: Int16(POLLIN), revents: 0)
    return poll(&request, 1, Int32(clamping: span.nanoseconds / 1_000_000)) > 0
  }

  // MARK: Names

  func addresses(of host: String, port: String, searchList rule: Resolver.SearchList) -> Resolver.Addresses {
    var hints = addrinfo()
    hints.ai_socktype = SOCK_STREAM_
    var list: UnsafeMutablePointer<addrinfo>?
    let code =
      rule == .asConfigured
      ? getaddrinfo(host, port, &hints, &list)
      : cshim_getaddrinfo_as_written(host, port, &hints, &list, rule == .never ? 0 : 1)
    guard code == 0 else {
      // glibc has several errors for what Go calls "no such host".
      if code == EAI_NONAME || code == -5 {
        return .failure(Resolver.Failure(name: host, reason: "no such host"))
      }
      let reason: String = gai_strerror(code).map { String(cString: $0) } ?? "error \(code)"
      return .failure(Resolver.Failure(name: host, reason: reason, isTemporary: true))
    }
    defer { freeaddrinfo(list) }
    guard let first = list?.pointee else { return .success([]) }
    let entries: [addrinfo] = sequence(first: first) { $0.ai_next?.pointee }.filter { $0.ai_addr != nil }
    let found = entries.map {
      SocketAddress(c: UnsafeRawBufferPointer(start: $0.ai_addr, count: Int($0.ai_addrlen)))
    }
    // A hosts file may list an address twice.
    var seen: Set<SocketAddress> = []
    return .success(found.filter { seen.insert($0).inserted })
  }

  func serviceResponse(for name: String) -> Result<Bytes, DNSFailure> {
    // The length field over TCP allows no more.
    var response = Bytes(repeating: 0, count: Int(UInt16.max))
    var reason: Int32 = 0
    let count = Int(cshim_dns_query_services(name, &response, Int32(response.count), &reason))
    if count >= 0 {
      return count <= response.count
        ? .success(Bytes(response[..<count])) : .failure(.malformed("it is truncated"))
    }
    // After a refusal (REFUSED or NOTIMP), glibc finally reports only that no server has replied, but the response is still in the buffer.
    let isRefusal: Bool = response[2] & 0x80 != 0 && [4, 5].contains(response[3] & 15)
    return switch reason {
    case HOST_NOT_FOUND: .failure(.noSuchHost)
    case NO_DATA: .failure(.noRecords)
    case _ where isRefusal: .failure(.refused)
    case TRY_AGAIN: .failure(.temporary("the name server does not answer, or cannot say"))
    default: .failure(.temporary("the name server refuses or fails"))
    }
  }

  func searchList() -> (domains: [String], dots: Int) {
    var text = Bytes(repeating: 0, count: 2_048)
    let dots = Int(cshim_dns_search_list(&text, Int32(text.count)))
    return (String(utf8: text.prefix { $0 != 0 }).split(separator: " ").map(String.init), dots)
  }

  func name(of address: SocketAddress) -> String? { Resolver.name(of: address, flags: NI_NAMEREQD) }
}

extension Resolver {
  /// - Parameter flags: those of `getnameinfo`. Blocks the caller, unless they ask for the numeric form.
  package static func name(of address: SocketAddress, flags: Int32) -> String? {
    var name = [CChar](repeating: 0, count: 1025)
    let code: Int32? = address.withC { getnameinfo($0, $1, &name, socklen_t(name.count), nil, 0, flags) }
    return code == 0 ? String(utf8: name.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) }) : nil
  }
}

func setOption(_ descriptor: Int32, _ level: Int32, _ name: Int32, _ value: Int32) {
  var value: Int32 = value
  setsockopt(descriptor, level, name, &value, socklen_t(MemoryLayout<Int32>.size))
}

/// Sets the options of a connection. Those that a listener accepts have the listener's.
func setTCPOptions(_ descriptor: Int32) {
  setOption(descriptor, IPPROTO_TCP_, TCP_NODELAY, 1)
  // As etcd 3.4: pkg/transport/keepalive_listener.go, 30 s.
  setOption(descriptor, SOL_SOCKET, SO_KEEPALIVE, 1)
  setOption(descriptor, IPPROTO_TCP_, TCP_KEEPIDLE, 30)
  setOption(descriptor, IPPROTO_TCP_, TCP_KEEPINTVL, 30)
}

let IPPROTO_TCP_ = Int32(IPPROTO_TCP)
let SOCK_STREAM_ = Int32(SOCK_STREAM.rawValue)
let SOCK_DGRAM_: Int32 = Int32(SOCK_DGRAM.rawValue)
let SOCK_NONBLOCK_ = Int32(SOCK_NONBLOCK.rawValue)
let SOCK_CLOEXEC_ = Int32(SOCK_CLOEXEC.rawValue)
