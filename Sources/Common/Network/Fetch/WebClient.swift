import CEtcdLibcurl
import EtcdBase
import EtcdTLS
import Glibc

/// Sends HTTP requests, one at a time, on one connection that is kept open. Blocks its thread. Trusts the system's certificates.
package final class WebClient {
  private let easy: UnsafeMutableRawPointer
  private let proxy: String?
  /// Looked up again after a failure, so that a new CA needs no restart.
  private var system: SystemCertificates = SystemCertificates() { didSet { cachedBundle = nil } }
  private var cachedBundle: Bytes?
  /// The last request got no reply, or a server error.
  private var hasFailed: Bool = false

  /// Why no client could be made.
  package struct Missing: Error {
    package var reason: String
  }

  /// - Parameter proxy: a URL, or empty for none. Nil: as the environment's `https_proxy` and `no_proxy` say.
  package init(proxy: String?) throws(Missing) {
    if let reason = ccurl_load() { throw Missing(reason: String(cString: reason)) }
    guard let easy = ccurl_easy_init() else { throw Missing(reason: "no memory") }
    self.easy = easy
    self.proxy = proxy
  }

  deinit { ccurl_easy_cleanup(easy) }

  /// - Parameter receive: gets the body of a successful reply in pieces, and returns false to end the transfer.
  package func send(
    _ request: WebRequest, receive: ((ByteSpan) -> Bool)? = nil
  ) -> Result<WebReply, WebFailure> {
    ccurl_easy_reset(easy)  // keeps the connection
    let received = ReceivedReply(to: request, sink: receive)
    var headers = ccurl_list_append(nil, "Expect:")
    for line in request.headers { headers = ccurl_list_append(headers, line) }
    defer { ccurl_list_free(headers) }
    // libcurl keeps pointers to all of them until the transfer ends.
    return withExtendedLifetime((received, request)) {
      (request.body ?? []).withUnsafeBytes { body in
        prepare(request, received, headers)
        if request.body != nil { add(body) }
        let result = perform(request, received)
        hasFailed = !received.isStopped && ((try? result.get())?.status ?? 500) >= 500
        return result
      }
    }
  }

  private func set(_ option: CURLoption, _ value: Int) { ccurl_set_number(easy, option, value) }

  private func prepare(
    _ request: WebRequest, _ received: ReceivedReply, _ headers: UnsafeMutablePointer<curl_slist>?
  ) {
    ccurl_set_text(easy, CURLOPT_URL, request.url)
    ccurl_set_text(easy, CURLOPT_PROTOCOLS_STR, "http,https")
    ccurl_set_text(easy, CURLOPT_REDIR_PROTOCOLS_STR, "http,https")
    ccurl_set_text(easy, CURLOPT_CUSTOMREQUEST, request.method)
    if request.method == "HEAD" { set(CURLOPT_NOBODY, 1) }
    ccurl_set_pointer(easy, CURLOPT_HTTPHEADER, headers)
    ccurl_set_text(easy, CURLOPT_USERAGENT, "etcd/\(etcdVersion)")
    if let proxy {
      // Empty texts override the environment's http_proxy and no_proxy.
      ccurl_set_text(easy, CURLOPT_PROXY, proxy)
      ccurl_set_text(easy, CURLOPT_NOPROXY, "")
    }
    set(CURLOPT_HTTP_VERSION, Int(CURL_HTTP_VERSION_1_1))
    set(CURLOPT_FOLLOWLOCATION, request.followsRedirects ? 1 : 0)
    set(CURLOPT_MAXREDIRS, Limits.Fetch.redirects)
    set(CURLOPT_NOSIGNAL, 1)
    setTimes(request)
    if hasFailed { changeAddress() }
    // Static programs have no GSS-API, which libcurl would offer to a SOCKS proxy. This is CURLAUTH_BASIC.
    set(CURLOPT_SOCKS5_AUTH, 1)
    if request.isProbe {
      prepareProbe(trusting: request.caCertificates)
    } else {
      trust(adding: request.caCertificates)
    }
    receive(received)
    if request.silenceTimeout != nil { watchProgress(received) }
  }

  private func prepareProbe(trusting certificates: Bytes?) {
    set(CURLOPT_HTTP_VERSION, Int(CURL_HTTP_VERSION_2TLS))
    set(CURLOPT_DNS_CACHE_TIMEOUT, 0)
    set(CURLOPT_FORBID_REUSE, 1)
    set(CURLOPT_SSL_SESSIONID_CACHE, 0)
    if let certificates {
      for option in [CURLOPT_CAINFO, CURLOPT_CAPATH] { ccurl_set_text(easy, option, nil) }
      return trust(certificates)
    }
    // Parsing the system's bundle takes tens of milliseconds. libcurl keeps the result only if there is no directory beside it.
    ccurl_set_text(easy, CURLOPT_CAINFO, system.files.first)
    ccurl_set_text(easy, CURLOPT_CAPATH, system.files.count == 1 ? nil : system.directories)
  }

  /// libcurl passes over an address that does not connect, but would always return to one that connects and cannot serve.
  private func changeAddress() {
    set(CURLOPT_DNS_SHUFFLE_ADDRESSES, 1)
    set(CURLOPT_DNS_CACHE_TIMEOUT, 0)
    set(CURLOPT_FRESH_CONNECT, 1)
    set(CURLOPT_MAXCONNECTS, 1)  // closes the former connection
  }

  private func add(_ body: UnsafeRawBufferPointer) {
    set(CURLOPT_POSTFIELDSIZE, body.count)
    if let bytes = body.baseAddress, !body.isEmpty {
      ccurl_set_pointer(easy, CURLOPT_POSTFIELDS, bytes)
    } else {
      // Without a pointer, libcurl would ask a callback for the body.
      ccurl_set_text(easy, CURLOPT_COPYPOSTFIELDS, "")
    }
    set(CURLOPT_POSTREDIR, 7)  // send the body again after 301, 302 and 303
  }

  private func setTimes(_ request: WebRequest) {
    set(CURLOPT_CONNECTTIMEOUT_MS, Int(Limits.Fetch.connectTimeout.milliseconds))
    set(CURLOPT_TIMEOUT_MS, request.timeout.map { Int($0.milliseconds) } ?? 0)
    if let stall = request.stallTimeout {
      set(CURLOPT_LOW_SPEED_LIMIT, 1)
      set(CURLOPT_LOW_SPEED_TIME, Int(stall.seconds))
    }
    // A request may wait for days. Keepalive notices a service that disappeared.
    set(CURLOPT_TCP_KEEPALIVE, 1)
    set(CURLOPT_TCP_KEEPIDLE, 30)
    set(CURLOPT_TCP_KEEPINTVL, 30)
  }

  private func receive(_ received: ReceivedReply) {
    ccurl_set_pointer(easy, CURLOPT_ERRORBUFFER, received.failure)
    let context = Unmanaged.passUnretained(received).toOpaque()
    ccurl_set_callback(easy, CURLOPT_WRITEFUNCTION) { bytes, size, count, context in
      ReceivedReply.of(context).receive(body: bytes, size * count)
    }
    ccurl_set_pointer(easy, CURLOPT_WRITEDATA, context)
    ccurl_set_callback(easy, CURLOPT_HEADERFUNCTION) { bytes, size, count, context in
      ReceivedReply.of(context).receive(header: bytes, size * count)
    }
    ccurl_set_pointer(easy, CURLOPT_HEADERDATA, context)
  }

  /// libcurl calls back about once a second, also while nothing is transferred.
  private func watchProgress(_ received: ReceivedReply) {
    let callback: curl_xferinfo_callback = { context, _, downloaded, _, uploaded in
      ReceivedReply.of(context).isSilent(after: Int64(downloaded + uploaded)) ? 1 : 0
    }
    ccurl_set_pointer(easy, CURLOPT_XFERINFOFUNCTION, unsafeBitCast(callback, to: UnsafeRawPointer.self))
    ccurl_set_pointer(easy, CURLOPT_XFERINFODATA, Unmanaged.passUnretained(received).toOpaque())
    set(CURLOPT_NOPROGRESS, 0)
  }

  private func trust(adding more: Bytes?) {
    if hasFailed { system = SystemCertificates() }
    for option in [CURLOPT_CAINFO, CURLOPT_PROXY_CAINFO] {
      ccurl_set_text(easy, option, system.files.count == 1 ? system.files[0] : nil)
    }
    for option in [CURLOPT_CAPATH, CURLOPT_PROXY_CAPATH] { ccurl_set_text(easy, option, system.directories) }
    // libcurl takes only one file.
    guard more != nil || system.files.count > 1 else { return }
    let bundle = cachedBundle ?? system.bundle()
    cachedBundle = bundle
    if more != nil || !bundle.isEmpty { trust(bundle + (more ?? [])) }
  }

  private func trust(_ certificates: Bytes) {
    certificates.withUnsafeBytes { bytes in
      var blob: curl_blob = curl_blob(
        data: UnsafeMutableRawPointer(mutating: bytes.baseAddress), len: bytes.count,
        flags: UInt32(CURL_BLOB_COPY))
      for option in [CURLOPT_CAINFO_BLOB, CURLOPT_PROXY_CAINFO_BLOB] { ccurl_set_pointer(easy, option, &blob) }
    }
  }

  private func perform(_ request: WebRequest, _ received: ReceivedReply) -> Result<WebReply, WebFailure> {
    let result: CURLcode = ccurl_easy_perform(easy)
    if received.isStopped { return .failure(.cancelled) }
    if received.isTooLarge {
      return .failure(.unreachable("\(request.url): the answer is larger than \(request.replyBytes) bytes"))
    }
    if result == CURLE_ABORTED_BY_CALLBACK, let silence: TimeSpan = request.silenceTimeout {
      return .failure(
        .unreachable("\(request.method) \(request.url): no reply for \(GoDuration.text(silence))"))
    }
    guard result == CURLE_OK else {
      // A probe's URL may contain a password or a token.
      let subject: String = request.isProbe ? "" : "\(request.method) \(request.url): "
      return .failure(.unreachable(subject + received.reason(result)))
    }
    return .success(WebReply(status: ccurl_status(easy), headers: received.headers, body: received.body))
  }
}

/// The reply, as libcurl's callbacks receive it.
private final class ReceivedReply {
  private(set) var body = Bytes()
  private(set) var headers: [String: String] = [:]
  private(set) var isTooLarge = false
  private(set) var isStopped = false
  private var isSuccess = false
  private let limit: Int
  private let discardsExcess: Bool
  private let sink: ((ByteSpan) -> Bool)?
  private let silence: TimeSpan?
  /// The bytes transferred so far, and the monotonic second in which that number last changed.
  private var progress: (bytes: Int64, second: Int)?
  let failure: UnsafeMutablePointer<CChar>

  init(to request: WebRequest, sink: ((ByteSpan) -> Bool)?) {
    limit = request.replyBytes
    discardsExcess = request.isProbe
    silence = request.silenceTimeout
    self.sink = sink
    failure = .allocate(capacity: Int(CURL_ERROR_SIZE))
    failure.initialize(repeating: 0, count: Int(CURL_ERROR_SIZE))
  }

  deinit { failure.deallocate() }

  static func of(_ context: UnsafeMutableRawPointer?) -> ReceivedReply {
    guard let context else { broken("libcurl forgot its context") }
    return Unmanaged<ReceivedReply>.fromOpaque(context).takeUnretainedValue()
  }

  /// Returns the bytes received. Fewer than `count` abort the transfer.
  func receive(body bytes: UnsafeMutablePointer<CChar>?, _ count: Int) -> Int {
    let piece = UnsafeRawBufferPointer(start: bytes, count: count)
    if isSuccess, let sink {
      isStopped = !sink(piece.span)
      return isStopped ? 0 : count
    }
    guard discardsExcess || body.count + count <= limit else {
      isTooLarge = true
      return 0
    }
    body.append(contentsOf: piece.prefix(limit - body.count))
    return count
  }

  func receive(header bytes: UnsafeMutablePointer<CChar>?, _ count: Int) -> Int {
    let line = String(utf8: UnsafeRawBufferPointer(start: bytes, count: count))
    if line.hasPrefix("HTTP/") {  // a new response: the former was a redirect
      headers = [:]
      body = []
      isSuccess = line.split(separator: " ").dropFirst().first?.hasPrefix("2") == true
    } else if let (name, value) = line.cut(at: ":") {
      headers[name.lowercased()] = String(value.drop { $0.isWhitespace }.prefix { !$0.isNewline })
    }
    return count
  }

  /// Whether the number of transferred bytes has stayed the same for too long.
  func isSilent(after bytes: Int64) -> Bool {
    var now: timespec = timespec()
    clock_gettime(CLOCK_MONOTONIC, &now)
    guard let progress, progress.bytes == bytes, let silence else {
      progress = (bytes, now.tv_sec)
      return false
    }
    return Double(now.tv_sec - progress.second) > silence.seconds
  }

  func reason(_ code: CURLcode) -> String {
    let text = String(cString: failure)
    return text.isEmpty ? ccurl_text(code).map { String(cString: $0) } ?? "error \(code.rawValue)" : text
  }
}
