import EtcdBase
import EtcdHTTP
import EtcdWire

/// Follows a key or a prefix through `/kv/` of a proxy, with `If-None-Match` and `wait`.
final class PollingClient {
  private let caller: Caller
  private let sendsPassword: Bool = chance.oneIn(2)
  private let key: Bytes? = chance.oneIn(3) ? nil : Keys.random()
  /// The tag of the last result, and its values.
  private var known: (tag: String, values: [Bytes])?

  init(_ name: String) { caller = Caller(name, user: "root") { $0.traits.servesKV } }

  func run() {
    while world.hasTraffic {
      let wait = chance.among(0, 1, 5)
      let path =
        "/kv/?key=\(String(utf8: caller.local(key ?? Keys.all.start)))" + (key == nil ? "&prefix" : "")
        + (wait > 0 ? "&wait=\(wait)s" : "")
      var headers = sendsPassword ? basicAuthentication(as: "root") : [:]
      if let known { headers.add("if-none-match", known.tag) }
      let stream = caller.fetch("GET", path, headers: headers, timeout: .seconds(Int64(wait + 8)))
      expect(
        stream.status != 429 || !stream.body.contains("auth".utf8),
        "\(stream.attempt) gets 429 for a problem of authentication: \(String(utf8: stream.body))")
      if stream.failure == nil, [200, 304, 404].contains(stream.status), caller.endpoint.traits.servesKV {
        check(stream)
      } else if stream.status != 401 || sendsPassword || !caller.authenticate() {
        caller.recover(from: Failure(.broken))
      }
      caller.wait(atMost: chance.span(upTo: world.plan.clientPause * 2))
    }
    caller.disconnect()
  }

  private func check(_ stream: Stream) {
    let listed =
      (try? JSONValue(parsing: stream.body))?["kvs"]?.array?.compactMap { $0["value"]?.string?.bytes } ?? []
    let values =
      stream.status == 304
      ? known?.values ?? [] : stream.status == 404 ? [] : key == nil ? listed : [stream.body]
    let range = key.map { KeyRange($0) } ?? KeyRange(Keys.all.start, Keys.all.end)
    let window = truth.window(of: stream.attempt, staleSeconds: stream.staleSeconds)
    let matches = { (state: State) in state.pairs.filter { range.contains($0.key) }.map(\.value) == values }
    expect(
      truth.explains(window, matches),
      "\(stream.attempt): no state in \(truth.describe(window)) explains the response \(stream.status) of /kv/")
    // The password of root is always valid, but its tokens are not.
    if stream.staleSeconds > 0, !sendsPassword,
      let oldest = truth.steps[window].first(where: { matches($0.state) })
    {
      truth.checkAccess(of: stream.attempt, atRevision: oldest.state.revision) { _ in true }
    }
    counts.add("polls")
    known = stream.headers["etag"].map { ($0, values) }
  }
}
