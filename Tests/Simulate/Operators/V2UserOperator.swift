import EtcdBase
import EtcdHTTP

/// Enables the authentication of the v2 API, and checks that permissions take effect. Guests keep their access to the keys of `V2Client`.
///
/// A member checks these permissions in its own state, so each round stays with one member. It has a new user and a new role, and ends at
/// the first request that fails.
final class V2UserOperator {
  private struct Abandoned: Error {}

  private let caller: Caller = Caller("the v2 administrator") { $0 is MemberHost }
  /// A request to disable authentication has failed, and may still be executed.
  private var mayBeDisabled: Bool = false

  func run() {
    for round in 0... {
      caller.wait(atMost: chance.span(upTo: .seconds(2)))
      guard world.hasTraffic else { break }
      caller.failOver()
      try? play(as: "user\(round)")
    }
    caller.disconnect()
  }

  private func play(as name: String) throws {
    try send("PUT", "users/root", #"{"user":"root","password":"root"}"#)
    try send("PUT", "roles/guest", #"{"role":"guest","permissions":\#(keys("/app*"))}"#, alsoAccepting: 409)
    try send("PUT", "enable", alsoAccepting: 409)
    try send("PUT", "roles/\(name)", #"{"role":"\#(name)"}"#)
    try send("PUT", "users/\(name)", #"{"user":"\#(name)","password":"\#(name)","roles":["\#(name)"]}"#)
    try send("GET", chance.among("users", "roles", "users/\(name)", "roles/\(name)", "enable"))
    try send("PUT", "roles/\(name)", #"{"role":"\#(name)","grant":\#(keys("/private/*"))}"#)
    expect(write(as: name) != 401, "\(caller.endpoint.name) denies a v2 permission that it has granted")
    let watch = caller.begin(
      "GET", "/v2/keys/private/key?wait=true", headers: basicAuthentication(as: name), body: nil,
      version: .http2,
      timeout: nil)
    defer { watch.cancel() }
    switch chance.below(4) {
    case 0: try send("PUT", "roles/\(name)", #"{"role":"\#(name)","revoke":\#(keys("/private/*"))}"#)
    case 1: try send("PUT", "users/\(name)", #"{"user":"\#(name)","revoke":["\#(name)"]}"#)
    case 2: try send("DELETE", "roles/\(name)")
    default: try send("DELETE", "users/\(name)")
    }
    expect(
      ![200, 201].contains(write(as: name)) || mayBeDisabled,
      "\(caller.endpoint.name) honors a v2 permission that it has revoked")
    counts.add("revoked v2 permissions")
    guard chance.oneIn(4), !exchange(&mayBeDisabled, with: true) else { return }
    try send("DELETE", "enable")
    mayBeDisabled = false
  }

  private func keys(_ pattern: String) -> String { #"{"kv":{"read":["\#(pattern)"],"write":["\#(pattern)"]}}"# }

  private func write(as name: String) -> Int {
    caller.fetch("PUT", "/v2/keys/private/key?value=1", headers: basicAuthentication(as: name)).status
  }

  private func send(_ method: String, _ path: String, _ body: String = "", alsoAccepting other: Int = 200)
    throws
  {
    let stream = caller.fetch(
      method, "/v2/auth/" + path, headers: basicAuthentication(as: "root"), body: body.bytes)
    guard stream.failure == nil, [200, 201, other].contains(stream.status) else { throw Abandoned() }
  }
}
