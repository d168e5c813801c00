import EtcdBase
import EtcdCLI
import EtcdInternalClient
import EtcdWire

/// Reads the key or the prefix of `follow`, and turns it into the content of the file.
final class FollowedKeys {
  let start: Bytes
  /// Empty for a single key.
  let end: Bytes
  let name: String
  private let template: LineTemplate?
  private let session: AgentSession
  /// The keys that the last list has left out, with the reasons. Each is logged once.
  private var leftOut: [Bytes: String] = [:]

  init(_ key: Bytes, isPrefix: Bool, template: LineTemplate?, _ session: AgentSession) {
    (start, end) = isPrefix ? RangeEnd.range(ofPrefix: key) : (key, [])
    name = goQuoted(key)
    self.template = template
    self.session = session
  }

  var isPrefix: Bool { !end.isEmpty }
  var checksum: UInt32 { CRC32C.of(start + end) }

  /// All pages show one revision. The default is the newest.
  func read(at revision: Int64 = 0) throws(RPCFailure) -> RangeResponse {
    var request = RangeRequest(
      key: start, rangeEnd: end, limit: isPrefix ? Limits.Agent.pageKeys : 0, revision: revision)
    var whole: RangeResponse = try session.read(request)
    if revision == 0 { request.revision = whole.header?.revision ?? 0 }
    while whole.more, let last = whole.kvs.last {
      request.key = last.key + [0]
      let page: RangeResponse = try session.call(EtcdRPC.range, request)
      whole.kvs += page.kvs
      whole.more = page.more && !page.kvs.isEmpty
    }
    return whole
  }

  /// Those that belong into the file.
  func entries(of reply: RangeResponse) -> [KeyValue] {
    reply.kvs.filter { template?.objection(to: $0) == nil }
  }

  /// Nil if the key does not exist. An empty prefix is an empty list.
  func content(of entries: [KeyValue]) -> Bytes? {
    guard isPrefix else { return entries.first?.value }
    return template?.lines(for: entries) ?? entries.listText()
  }

  func logLeftOut(of reply: RangeResponse) {
    let known: [Bytes: String] = exchange(&leftOut, with: [:])
    for entry in reply.kvs {
      guard let reason = template?.objection(to: entry) else { continue }
      leftOut[entry.key] = reason
      guard known[entry.key] != reason else { continue }
      let key: String = goQuoted(Bytes(entry.key.prefix(Limits.Agent.loggedKeyBytes)))
      Output.errorLine("the key \(key) is left out, because \(reason)")
    }
  }
}
