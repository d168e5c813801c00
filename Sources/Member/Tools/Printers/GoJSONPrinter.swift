import Base
import Diagnosis
import Storage
import Wire

/// `-w json`: prints one line, as Go's encoding/json prints the structs of clientv3. Their member names differ from
/// those of the protobuf messages.
struct GoJSONPrinter: Printer {
  let name = "json"
  var isHex = false

  func pages() -> any RangePages { JSONPages() }
  func message(_ reply: some JSONMessage) { Output.line(reply.json(.go)) }

  private func line(_ write: (inout JSONWriter) -> Void) {
    var json = JSONWriter()
    write(&json)
    Output.line(json.bytes)
  }

  /// Writes the members of the header into the object itself.
  private func inline(_ header: ResponseHeader?, _ write: (inout JSONWriter) -> Void) {
    line { json in
      json.raw("{")
      let members = (header ?? ResponseHeader()).json(.go).dropFirst().dropLast()
      if !members.isEmpty {
        json.raw(Bytes(members))
        json.raw(",")
      }
      write(&json)
      json.raw("}")
    }
  }

  /// With `--hex`, the numbers of members and of the cluster are written as the simple format has them.
  func memberList(_ reply: MemberListResponse) {
    guard isHex else { return message(reply) }
    line { json in
      let header = reply.header ?? ResponseHeader()
      json.raw(
        "{\"header\":{\"cluster_id\":\"\(hex(header.clusterID))\",\"member_id\":\"\(hex(header.memberID))\"")
      json.raw(",\"raft_term\":\(header.raftTerm)},\"members\":")
      list(reply.members, &json) { member, json in
        json.raw("{\"ID\":\"\(hex(member.id))\",\"name\":")
        json.string(member.name)
        json.raw(",\"peerURLs\":")
        list(member.peerURLs, &json) { $1.string($0) }
        // The last letter is large in etcd 3.5, and so scripts know it.
        json.raw(",\"clientURLS\":")
        list(member.clientURLs, &json) { $1.string($0) }
        json.raw("}")
      }
      json.raw("}")
    }
  }

  private func hex(_ number: UInt64) -> String { String(number, radix: 16) }

  func watch(_ reply: WatchResponse) {
    line { json in
      json.raw("{\"Header\":")
      json.raw((reply.header ?? ResponseHeader()).json(.go))
      json.raw(",\"Events\":")
      // A response without a header comes from the client, not from the server. In Go its list of events is nil.
      if reply.header == nil { json.null() } else { list(reply.events, &json) { $1.raw($0.json(.go)) } }
      json.raw(",\"CompactRevision\":\(reply.compactRevision),\"Canceled\":\(reply.canceled)")
      json.raw(",\"Created\":\(reply.created)}")
    }
  }

  private func list<T>(_ values: [T], _ json: inout JSONWriter, _ write: (T, inout JSONWriter) -> Void) {
    json.raw("[")
    for (index, value) in values.enumerated() {
      if index > 0 { json.raw(",") }
      write(value, &json)
    }
    json.raw("]")
  }

  func grant(_ reply: LeaseGrantResponse) {
    inline(reply.header) { json in
      json.raw("\"ID\":\(reply.id),\"TTL\":\(reply.ttl),\"Error\":")
      json.string(reply.error)
    }
  }

  func keepAlive(_ reply: LeaseKeepAliveResponse) {
    inline(reply.header) { $0.raw("\"ID\":\(reply.id),\"TTL\":\(reply.ttl)") }
  }

  func timeToLive(_ reply: LeaseTimeToLiveResponse, keys: Bool) {
    inline(reply.header) { json in
      json.raw("\"id\":\(reply.id),\"ttl\":\(reply.ttl),\"granted-ttl\":\(reply.grantedTTL),\"keys\":")
      if reply.keys.isEmpty { json.null() } else { list(reply.keys, &json) { $1.base64($0) } }
    }
  }

  func leases(_ reply: LeaseLeasesResponse) {
    inline(reply.header) { json in
      json.raw("\"leases\":")
      list(reply.leases, &json) { $1.raw("{\"id\":\($0.id)}") }
    }
  }

  func health(_ health: [EndpointHealth]) {
    line { json in
      list(health, &json) { item, json in
        json.raw("{\"endpoint\":")
        json.string(item.endpoint)
        json.raw(",\"health\":\(item.isHealthy),\"took\":")
        json.string(item.took)
        if !item.error.isEmpty {
          json.raw(",\"error\":")
          json.string(item.error)
        }
        json.raw("}")
      }
    }
  }

  func status(_ status: [(endpoint: String, reply: StatusResponse)]) {
    endpoints(status.map { ($0.endpoint, $0.reply.json(.go)) }, "Status")
  }

  func hashKV(_ hashes: [(endpoint: String, reply: HashKVResponse)]) {
    endpoints(hashes.map { ($0.endpoint, $0.reply.json(.go)) }, "HashKV")
  }

  private func endpoints(_ replies: [(String, Bytes)], _ member: String) {
    line { json in
      list(replies, &json) { item, json in
        json.raw("{\"Endpoint\":")
        json.string(item.0)
        json.raw(",\"\(member)\":")
        json.raw(item.1)
        json.raw("}")
      }
    }
  }

  func checkDiagnosis() {}
  func diagnosis(_ facts: ClusterFacts) { Output.line(facts.json.serialized()) }
  func checkSpace() {}
  func space(_ report: SpaceReport) { Output.line(report.json()) }

  func snapshot(_ status: SnapshotStatus) {
    line { json in
      json.raw("{\"hash\":\(status.hash),\"revision\":\(status.revision),\"totalKey\":\(status.totalKeys)")
      json.raw(",\"totalSize\":\(status.totalBytes)}")
    }
  }

  func fileHash(_ hash: FileHash) {
    line { json in
      json.raw("{\"hash\":\(hash.hash),\"hashRevision\":\(hash.revision)")
      json.raw(",\"compactRevision\":\(hash.compactRevision)}")
    }
  }
}
