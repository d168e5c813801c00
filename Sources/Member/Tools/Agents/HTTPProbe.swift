import EtcdBase
import EtcdCLI
import EtcdEvent
import EtcdFetch
import EtcdPlatform

/// Passes if a GET returns a status from 200 to 299 and a complete body. libcurl blocks, so it runs on a thread of its own.
///
/// The result must be about this one service. The probe therefore follows no redirect, ignores the proxies of the environment, and never
/// sends the cluster's certificate or token.
final class HTTPProbe: Probe {
  private let isSecure: Bool
  private let orders: Mailbox<Void> = Mailbox()
  private var watch: WakeWatch?
  private var done: ((CheckFailure?) -> Void)?
  /// libcurl cannot interrupt a name lookup, so a request can outlast its attempt. No second one starts meanwhile.
  private var isBusy: Bool = false

  init(_ url: String, isSecure: Bool, caFile: String?, on loop: EventLoop, timeLimit: TimeSpan) {
    self.isSecure = isSecure
    // The first client loads and starts libcurl, which must not count against the first check's time limit.
    _ = try? WebClient(proxy: "")
    var request = WebRequest("GET", url, replyBytes: Limits.Agent.checkDetailBytes)
    request.isProbe = true
    // `HealthCheck` enforces the limit. This one frees the thread before the next attempt.
    request.timeout = timeLimit + TimeSpan(nanoseconds: Limits.Agent.checkInterval.nanoseconds / 4)
    let results: Inbox<CheckFailure?> = Inbox()
    watch = results.watch(on: loop) { [unowned self] in
      isBusy = false
      done.take()?($0)
    }
    _ = Thread(name: "etcd-check") { [orders, request] in
      var client: WebClient?
      while orders.waitForAll() != nil { results.post(Self.send(request, caFile: caFile, through: &client)) }
    }
  }

  /// `exit` frees OpenSSL's state, which would crash a handshake on the other thread.
  var delaysExit: Bool { isSecure && isBusy }

  func start(_ done: @escaping (CheckFailure?) -> Void) {
    guard !exchange(&isBusy, with: true) else { return }
    self.done = done
    orders.post(())
  }

  func abandon(after limit: TimeSpan) -> CheckFailure {
    done = nil
    return CheckFailure("no complete response within \(GoDuration.text(limit))")
  }

  // MARK: The thread

  private static func send(_ request: WebRequest, caFile: String?, through client: inout WebClient?)
    -> CheckFailure?
  {
    var request: WebRequest = request
    // Read each time, so that a new CA needs no restart.
    do throws(Failure) {
      if let caFile { request.caCertificates = try CheckOptions.certificates(in: caFile) }
    } catch { return CheckFailure(error.text) }
    let used: WebClient
    do throws(WebClient.Missing) { used = if let client { client } else { try WebClient(proxy: "") } } catch {
      return CheckFailure("an HTTP check needs libcurl (Debian's libcurl4): \(error.reason)")
    }
    switch used.send(request) {
    case .success(let reply):
      client = used
      return failure(of: reply)
    case .failure(.unreachable(let reason)):
      // A new client reads the system's certificates again.
      client = reason.contains("certificate") ? nil : used
      let needsCA: Bool = caFile == nil && reason.contains("SSL certificate") && !reason.contains("expired")
      return CheckFailure(
        withoutDuration(reason) + (needsCA ? " (to trust a private CA, use --check-cacert)" : ""))
    case .failure(.cancelled): broken("a check was cancelled")
    }
  }

  static func failure(of reply: WebReply) -> CheckFailure? {
    if (200...299).contains(reply.status) { return nil }
    if (300...399).contains(reply.status), let location = reply.headers["location"] {
      let shown = SecretFlags.redacted(url: String(location.prefix { $0 != "?" }))
      return CheckFailure(
        "status \(reply.status), a redirect that is not followed",
        detail: String(shown.prefix(Limits.Agent.checkDetailBytes)))
    }
    let body: String = trimmed(String(utf8: reply.body))
    // The start of an HTML page says nothing.
    return CheckFailure("status \(reply.status)", detail: body.hasPrefix("<") ? "" : body)
  }

  /// libcurl writes "Failed to connect to localhost port 80 after 3 ms: …". The number would make each failure a new reason.
  static func withoutDuration(_ reason: String) -> String {
    guard let start = reason.firstRange(of: " after "),
      let end = reason[start.upperBound...].firstRange(of: " ms"),
      reason[start.upperBound..<end.lowerBound].allSatisfy(\.isNumber)
    else { return reason }
    return String(reason[..<start.lowerBound] + reason[end.upperBound...])
  }
}
