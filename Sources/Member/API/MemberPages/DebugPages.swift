import CEtcdShim
import EtcdBase
import EtcdHTTP
import EtcdMemberServices
import EtcdPlatform
import EtcdRaft
import EtcdReplica
import EtcdServices
import EtcdStateMachine
import EtcdTelemetry
import EtcdWatchers
import EtcdWire

/// `/debug/vars`, and with `--debug` `/debug/requests` and `/debug/events`.
struct DebugPages {
  let calls: CallMetrics
  let replica: Replica
  let hashes: HashQueue

  /// As etcd 3.4: etcdserver/api/etcdhttp/base.go, serveVars. Has only those fields of Go's `memstats` that apply here.
  func variables(_ request: PageRequest) {
    var json = JSONWriter(escapesHTML: false)
    json.raw("{\n\"cmdline\": ")
    json.value(JSONValue(strings: SecretFlags.redacted(ProcessArguments.texts)))
    json.raw(",\n\"file_descriptor_limit\": \(ProcessFacts.descriptorLimit)")
    json.raw(",\n\"memstats\": ")
    json.value(Self.memory)
    json.raw(",\n\"raft.status\": ")
    json.value(replica.node.statusJSON)
    json.raw("\n}\n")
    request.exchange.respond(200, ["content-type": "application/json; charset=utf-8"], body: json.bytes)
  }

  private static var memory: JSONValue {
    let heap = ProcessFacts.heap
    let fields: [(String, Int)] = [
      ("Alloc", heap.used), ("Sys", heap.arenas + heap.mapped), ("HeapAlloc", heap.used),
      ("HeapSys", heap.arenas + heap.mapped), ("HeapIdle", heap.free), ("HeapInuse", heap.used),
    ]
    return .object(fields.map { .init($0.0, .integer($0.1)) })
  }

  /// Go lists traces of single requests. There are none here, so the page counts open requests by method.
  func requests(_ request: PageRequest) {
    var text = "Requests that are open, by method (and those that have ended):\n\n"
    for (method, line) in zip(EtcdWire.Method.all, calls.lines) where line.started > 0 {
      let ended = line.handled.reduce(0, +)
      text += "\(method.service)/\(method.name) \(line.started &- ended) (\(ended))\n"
    }
    text += """

      proposals that wait to be applied: \(replica.proposals.count)
      reads that wait for their index: \(replica.reads.count)
      hashes under way: \(hashes.count)
      watch streams: \(replica.stateMachine.hub.counters.streams)

      """
    PlainText.page(request.exchange, text)
  }

  func events(_ request: PageRequest) {
    PlainText.page(
      request.exchange,
      "No events are kept in memory here: what etcd's event page tells is in the log, at --log-level=debug.\n")
  }
}

extension Node {
  /// As etcd 3.4: raft/status.go, MarshalJSON.
  var statusJSON: JSONValue {
    let state = hardState
    func text(_ id: UInt64) -> JSONValue { .string(String(id, radix: 16)) }
    let progress = progress.map { member in
      JSONValue.Member(
        String(member.id, radix: 16),
        JSONValue([
          "match": .integer(member.match), "next": .integer(member.next), "state": .string(member.state.name),
        ]))
    }
    return JSONValue([
      "id": text(id), "term": .integer(state.term), "vote": text(state.vote), "commit": .integer(state.commit),
      "lead": text(lead), "raftState": .string(softState.role.name), "applied": .integer(appliedIndex),
      "progress": .object(progress), "leadtransferee": text(transferee),
    ])
  }
}
