import EtcdBase
import EtcdWire

/// Collects tokens, and keeps using them at all endpoints after they were revoked. It also sends requests without a token.
final class TokenClient {
  private enum Kind: CaseIterable { case read, write, compaction }

  private let caller: Caller = Caller("the token client") { !$0.traits.isIsolated }
  private var tokens: [Token] = []
  private var kind: Kind = .read

  func step() {
    if chance.oneIn(2) { caller.failOver() }
    if chance.oneIn(4),
      let mirror = chance.pick(world.proxies.filter { $0.traits.hasMirror && !$0.traits.isIsolated })
    {
      caller.use(mirror)
    }
    if truth.state.access.isEnabled, chance.oneIn(8) {
      caller.user = chance.pick(truth.state.access.users.keys.sorted())
      if caller.authenticate(timeout: .seconds(1)), let token = caller.token {
        tokens = tokens.suffix(11) + [token]
      }
    }
    caller.token = chance.among(nil, tokens.last, tokens.last, chance.pick(tokens), chance.pick(tokens))
    kind = caller.endpoint is ProxyHost ? .read : chance.pick(Kind.allCases) ?? .read
    repeatRequest()
  }

  func repeatRequest() {
    let timeout = TimeSpan.milliseconds(caller.endpoint.traits.hasMirror ? chance.among(300, 2_000) : 300)
    switch kind {
    case .read: caller.run(TxnRequest(only: .requestRange(RangeRequest(key: Keys.key(0)))), timeout: timeout)
    case .write:
      caller.run(
        TxnRequest(only: .requestPut(PutRequest(key: Keys.key(0), value: Values.next()))), timeout: timeout)
    case .compaction:
      _ = caller.compact(at: max(truth.state.compacted + 1, truth.state.revision - 60, 1), timeout: timeout)
    }
  }

  func disconnect() { caller.disconnect() }
}
