import EtcdBase
import Testing

@testable import EtcdDiscovery

private typealias Endpoint = SRVEndpoints.Endpoint
private typealias Effect = DiscoveredEndpoints.Effect

private func secure(_ host: String, priority: UInt16 = 0) -> Endpoint {
  Endpoint(isSecure: true, host: host, port: 2379, priority: priority)
}
private func plain(_ host: String) -> Endpoint { Endpoint(isSecure: false, host: host, port: 2379) }
private func answer(_ endpoints: Endpoint..., partialFailure: String? = nil) -> SRVWatcher.LookupResult {
  .success(SRVEndpoints(endpoints: endpoints, timeToLive: .seconds(1), partialFailure: partialFailure))
}

extension [DiscoveredEndpoints.Effect] {
  /// The effects without log lines.
  fileprivate var actions: [Effect] { filter { if case .log = $0 { false } else { true } } }
  fileprivate var warnings: [String] {
    compactMap { if case .log(.warning, let text, _, let error) = $0 { "\(text): \(error)" } else { nil } }
  }
}

@Suite struct DiscoveredEndpointsTests {
  @Test func `a start waits for every check, and uses what passed`() {
    var state = DiscoveredEndpoints(acceptsInsecure: false)
    let (a, b, c) = (secure("a"), secure("b"), secure("c"))
    #expect(state.resolved(answer(a, b, c)).actions == [.check(a), .check(b), .check(c)])
    #expect(state.checked(b, nil).actions == [])
    let warnings = state.checked(a, "x509: wrong").warnings
    #expect(warnings == ["failed to validate discovered endpoints: x509: wrong"])
    #expect(state.checked(c, nil).actions == [.use([b, c])])
    // It is checked again, and used when it passes.
    #expect(state.hasBad && state.recheck() == [.check(a)] && state.recheck() == [])
    #expect(state.checked(a, nil).actions == [.use([a, b, c])])
    #expect(!state.hasBad)
  }

  @Test func `a start without a good endpoint fails`() {
    var state = DiscoveredEndpoints(acceptsInsecure: false)
    let a = secure("a")
    #expect(state.resolved(answer(a, plain("b"))).actions == [.check(a)])
    let text =
      "none of the discovered endpoints can be used: https://a:2379: x509: wrong, http://b:2379: it is insecure"
    #expect(state.checked(a, "x509: wrong").actions == [.refuse(text)])
    var alone = DiscoveredEndpoints(acceptsInsecure: false)
    #expect(
      alone.resolved(answer(plain("b"))).actions
        == [.refuse("none of the discovered endpoints can be used: http://b:2379: it is insecure")])
    var none = DiscoveredEndpoints(acceptsInsecure: true)
    #expect(none.resolved(.failure(.noRecords("no such host"))).actions == [.refuse("no such host")])
    #expect(none.resolved(.failure(.noRecords("no such host"))).actions == [])
  }

  @Test func `insecure records are used without a check if they are accepted`() {
    var state = DiscoveredEndpoints(acceptsInsecure: true)
    #expect(state.resolved(answer(secure("a"), plain("b"))).actions == [.use([secure("a"), plain("b")])])
    #expect(state.resolved(answer(secure("a"), plain("b"))) == [])
    #expect(state.resolved(answer(plain("c"))).actions == [.use([plain("c")])])
  }

  @Test func `while DNS fails or is empty the last good endpoints stay, which is logged once`() {
    var state = DiscoveredEndpoints(acceptsInsecure: true)
    _ = state.resolved(answer(plain("a"), plain("b")))
    let silent = state.resolved(.failure(.temporary("slow")))
    #expect(silent.actions == [] && silent.warnings.count == 1)
    #expect(state.resolved(.failure(.temporary("slow"))) == [])
    #expect(state.resolved(answer()).warnings.count == 1)
    let partial = state.resolved(answer(plain("a"), plain("b"), partialFailure: "slow too"))
    #expect(partial.actions == [] && partial.warnings.count == 1)
    #expect(state.used == [plain("a"), plain("b")])
    // The same reply again changes nothing, and the recovery is logged.
    #expect(
      state.resolved(answer(plain("a"), plain("b")))
        == [
          .log(
            .info, "SRV records can be read again", endpoints: ["http://a:2379", "http://b:2379"], error: "")
        ])
  }

  @Test func `new endpoints are used as they pass, and the former ones until then`() {
    var state = DiscoveredEndpoints(acceptsInsecure: false)
    let (a, b, c) = (secure("a"), secure("b"), secure("c"))
    _ = state.resolved(answer(a))
    _ = state.checked(a, nil)
    #expect(state.resolved(answer(b, c)).actions == [.check(b), .check(c)])
    #expect(state.used == [a])
    #expect(state.checked(b, nil).actions == [.use([b])])
    #expect(state.checked(c, nil).actions == [.use([b, c])])
    // None of these passes: the endpoints in use stay, which is logged once.
    let d = secure("d")
    #expect(state.resolved(answer(d)).actions == [.check(d)])
    #expect(state.checked(d, "refused").warnings.count == 2)
    #expect(state.resolved(answer(d)) == [] && state.used == [b, c])
    #expect(state.resolved(answer(b, c)).actions == [.check(b), .check(c)])
  }

  @Test func `a changed priority is used without another check`() {
    var state = DiscoveredEndpoints(acceptsInsecure: false)
    _ = state.resolved(answer(secure("a")))
    _ = state.checked(secure("a"), nil)
    #expect(state.resolved(answer(secure("a", priority: 5))).actions == [.use([secure("a", priority: 5)])])
  }

  @Test func `an endpoint that leaves during its check is not used`() {
    var state = DiscoveredEndpoints(acceptsInsecure: false)
    _ = state.resolved(answer(secure("a")))
    _ = state.checked(secure("a"), nil)
    _ = state.resolved(answer(secure("b")))
    _ = state.resolved(answer(secure("a")))
    #expect(state.checked(secure("b"), nil).actions == [])
    #expect(state.used == [secure("a")])
  }
}
