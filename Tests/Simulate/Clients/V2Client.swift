import EtcdBase
import EtcdHTTP

/// Reads, writes and waits for keys of the v2 API.
final class V2Client {
  private let caller: Caller

  init(_ name: String) { caller = Caller(name) { $0.traits.servesHTTP && $0.traits.namespace.isEmpty } }

  func run() {
    while world.hasTraffic {
      let key = "k\(chance.below(3))"
      let stream = chance.oneIn(2) ? write(key) : chance.oneIn(4) ? list() : read(key)
      if stream.failure != nil || stream.status >= 500 || chance.oneIn(40) {
        caller.recover(from: stream.failure ?? Failure(.broken))
      }
      caller.wait(atMost: chance.span(upTo: world.plan.clientPause * 4))
    }
    caller.disconnect()
  }

  private func write(_ key: String) -> Stream {
    let value = chance.oneIn(8) ? nil : String(utf8: Values.next())
    let expected = chance.oneIn(4) ? truth.state.v2Values[key] : nil
    let stream = caller.fetch(
      value == nil ? "DELETE" : "PUT", "/v2/keys/app/\(key)" + (expected.map { "?prevValue=\($0)" } ?? ""),
      headers: ["content-type": "application/x-www-form-urlencoded"], body: value.map { "value=\($0)".bytes })
    guard stream.failure == nil else { return stream }
    let window = truth.window(of: stream.attempt)
    let previous = (try? JSONValue(parsing: stream.body))?["prevNode"]?["value"]?.string
    switch stream.status {
    case 200, 201:
      let isExplained = window.dropLast().contains {
        truth.steps[$0].state.v2Values[key] == previous && truth.steps[$0 + 1].state.v2Values[key] == value
      }
      expect(
        isExplained && expected ?? previous == previous,
        "\(stream.attempt): no entry in \(truth.describe(window)) explains the v2 write")
      counts.add("v2 writes")
    case 404:
      expect(
        truth.explains(window) { $0.v2Values[key] == nil }, "\(stream.attempt) does not find the v2 key \(key)")
    case 412:
      expect(
        truth.explains(window) { $0.v2Values[key] != expected },
        "\(stream.attempt) fails a v2 comparison that holds")
    default: break
    }
    return stream
  }

  private func read(_ key: String) -> Stream {
    let isQuorum = chance.oneIn(2)
    let stream = caller.fetch("GET", "/v2/keys/app/\(key)" + (isQuorum ? "?quorum=true" : ""))
    guard stream.failure == nil, let json = try? JSONValue(parsing: stream.body),
      stream.status == 200 || json["errorCode"]?.int64 == 100
    else { return stream }
    let value = json["node"]?["value"]?.string
    let window = truth.window(of: stream.attempt, mayBeStale: !isQuorum, staleSeconds: stream.staleSeconds)
    expect(
      truth.explains(window) { $0.v2Values[key] == value },
      "\(stream.attempt): no state in \(truth.describe(window)) has that value of the v2 key \(key)")
    counts.add("v2 reads")
    guard chance.oneIn(3), let value, let index = json["node"]?["modifiedIndex"]?.uint64 else { return stream }
    if chance.oneIn(4) { caller.failOver() }
    return awaitChange(of: key, from: value, after: index)
  }

  private func list() -> Stream {
    let isQuorum = chance.oneIn(2)
    let stream = caller.fetch("GET", "/v2/keys/app?recursive=true&quorum=\(isQuorum)")
    guard stream.failure == nil, stream.status == 200 else { return stream }
    var values: [String: String] = [:]
    for node in (try? JSONValue(parsing: stream.body))?["node"]?["nodes"]?.array ?? [] {
      values[String(node["key"]?.string?.dropFirst("/app/".count) ?? "")] = node["value"]?.string
    }
    let window = truth.window(of: stream.attempt, mayBeStale: !isQuorum, staleSeconds: stream.staleSeconds)
    expect(
      truth.explains(window) { $0.v2Values == values },
      "\(stream.attempt): no state in \(truth.describe(window)) explains the v2 directory")
    counts.add("v2 reads")
    return stream
  }

  private func awaitChange(of key: String, from value: String, after index: UInt64) -> Stream {
    let stream = caller.fetch(
      "GET", "/v2/keys/app/\(key)?wait=true&waitIndex=\(index + 1)", timeout: .seconds(2))
    guard stream.failure == nil, stream.status == 200,
      let node = (try? JSONValue(parsing: stream.body))?["node"]
    else { return stream }
    let later = truth.v2History[key, default: []].drop { $0 != value }.dropFirst()
    expect(
      later.first == .some(node["value"]?.string),
      "\(stream.attempt) does not get the next change of the v2 key \(key)")
    counts.add("v2 events")
    return stream
  }
}

extension Stream {
  /// 0 unless a mirror has marked the response as stale.
  var staleSeconds: UInt64 { headers["etcd-stale-seconds"].flatMap { UInt64($0) } ?? 0 }
}
