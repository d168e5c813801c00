import EtcdBase
import EtcdCLI
import EtcdWire

/// The health of an endpoint.
package struct EndpointHealth {
  package var endpoint: String
  var took: String
  /// Empty if it is healthy.
  package var error: String
  package var isHealthy: Bool { error.isEmpty }

  package init(endpoint: String, took: String, error: String = "") {
    (self.endpoint, self.took, self.error) = (endpoint, took, error)
  }
}

extension Printer {
  /// `Member ID added to cluster ID`.
  package func memberChange(
    _ id: UInt64, _ change: String, _ reply: some JSONMessage, _ header: ResponseHeader?
  )
    throws(Failure)
  {
    // Padded with blanks to 16 characters, as Go's %16x.
    func wide(_ id: UInt64) -> String { hexText(id).leftPadded(to: 16) }
    // Only `member add` returns an ID that the caller does not have yet. The other replies keep their released form by default.
    let hasHexIDs: Bool = isHex && (version == .v37 || reply is MemberAddResponse)
    try show(
      reply, "Member \(wide(id)) \(change) cluster \(wide(header?.clusterID ?? 0))",
      json: hasHexIDs ? withHexIDs(reply) : nil)
  }

  package func memberList(_ reply: MemberListResponse) throws(Failure) {
    // Only with a witness, and last, so that scripts find their columns.
    let hasWitness: Bool = reply.members.contains(where: \.isWitness)
    let rows: [[String]] = reply.members.map { member in
      let role: [String] =
        format == .simple ? (member.isWitness ? ["witness"] : []) : (hasWitness ? ["\(member.isWitness)"] : [])
      return [
        hexText(member.id), member.name.isEmpty ? "unstarted" : "started", member.name,
        member.peerURLs.joined(separator: ","), member.clientURLs.joined(separator: ","), "\(member.isLearner)",
      ] + role
    }
    var fields: String = headerFields(reply.header)
    for member in reply.members {
      fields += fieldLines(["ID": idField(member.id), "Name": goQuoted(member.name)])
      for url in member.peerURLs { fields += fieldLines(["PeerURL": goQuoted(url)]) }
      for url in member.clientURLs { fields += fieldLines(["ClientURL": goQuoted(url)]) }
      fields += fieldLines(["IsLearner": member.isLearner])
      fields += (hasWitness ? fieldLines(["IsWitness": member.isWitness]) : "") + "\n"
    }
    try show(
      ["ID", "Status", "Name", "Peer Addrs", "Client Addrs", "Is Learner"] + (hasWitness ? ["Is Witness"] : []),
      rows, fields: fields,
      json: isHex ? hexJSON(reply).serialized() : reply.json(.go), protobuf: reply.encoded())
  }

  /// With `--hex`, the numbers of members and of the cluster are written as the simple format has them.
  private func withHexIDs(_ reply: some JSONMessage) -> JSONValue {
    reply.jsonValue.mapMembers { field in
      guard ["cluster_id", "member_id", "ID"].contains(field.name), let id: UInt64 = field.value.uint64 else {
        return field
      }
      return JSONValue.Member(field.name, .string(hexText(id)))
    }
  }

  private func hexJSON(_ reply: MemberListResponse) -> JSONValue {
    if version == .v37 { return withHexIDs(reply) }
    let header: ResponseHeader = reply.header ?? ResponseHeader()
    let ids: JSONValue = JSONValue([
      "cluster_id": .string(hexText(header.clusterID)), "member_id": .string(hexText(header.memberID)),
      "raft_term": .integer(header.raftTerm),
    ])
    let members: [JSONValue] = reply.members.map { member in
      JSONValue([
        "ID": .string(hexText(member.id)), "name": .string(member.name),
        "peerURLs": JSONValue(strings: member.peerURLs),
        // The last letter is large in etcd 3.5, and so scripts know it.
        "clientURLS": JSONValue(strings: member.clientURLs),
        "isWitness": member.isWitness ? .bool(true) : nil,
        "clientURLs": member.clientURLs.isEmpty ? nil : JSONValue(strings: member.clientURLs),
        "isLearner": member.isLearner ? .bool(true) : nil,
      ])
    }
    return JSONValue(["header": ids, "members": .array(members)])
  }

  package func health(_ list: [EndpointHealth]) throws(Failure) {
    let rows: [[String]] = list.map { [$0.endpoint, "\($0.isHealthy)", $0.took, $0.error] }
    let fields: [String] = list.map {
      fieldLines([
        "Endpoint": goQuoted($0.endpoint), "Health": $0.isHealthy, "Took": $0.took, "Error": $0.error,
      ]) + "\n"
    }
    let json: [JSONValue] = list.map { item in
      JSONValue([
        "endpoint": .string(item.endpoint), "health": .bool(item.isHealthy), "took": .string(item.took),
        "error": item.isHealthy ? nil : .string(item.error),
      ])
    }
    let table: String = Table.text(["endpoint", "health", "took", "error"], rows, version: version)
    try show(fields: fields.joined(), json: JSONValue.array(json).serialized(), table: table) {
      // As etcd 3.5: only what is unhealthy goes to standard error.
      for item in list {
        if item.isHealthy {
          Output.line("\(item.endpoint) is healthy: successfully committed proposal: took = \(item.took)")
        } else {
          Output.errorLine("\(item.endpoint) is unhealthy: failed to commit proposal: \(item.error)")
        }
      }
    }
  }

  package func status(_ list: [(endpoint: String, reply: StatusResponse)]) throws(Failure) {
    if version == .v37 { return try statusOf37(list) }
    // What etcd 3.6 added comes last, and not in the simple format, so that scripts find their columns.
    let showsAll: Bool = format != .simple && list.contains { $0.reply.downgradeInfo != nil }
    let header: [String] =
      [
        "endpoint", "ID", "version", "db size", "is leader", "is learner", "raft term", "raft index",
        "raft applied index", "errors",
      ] + (showsAll ? ["storage version", "in use", "quota", "downgrade target version"] : [])
    let rows: [[String]] = list.map { endpoint, reply in
      let id: UInt64 = reply.header?.memberID ?? 0
      let later: [String] = [
        reply.storageVersion, sizeText(reply.dbSizeInUse), sizeText(reply.dbSizeQuota),
        reply.downgradeInfo?.targetVersion ?? "",
      ]
      return [
        endpoint, hexText(id), reply.version, sizeText(reply.dbSize), "\(reply.leader == id)",
        "\(reply.isLearner)", "\(reply.raftTerm)", "\(reply.raftIndex)", "\(reply.raftAppliedIndex)",
        reply.errors.joined(separator: ", "),
      ] + (showsAll ? later : [])
    }
    let fields: [String] = list.map { endpoint, reply in
      // The header's fields include the term. Go prints it a second time here.
      let own: String = fieldLines([
        "Version": goQuoted(reply.version), "DBSize": reply.dbSize, "Leader": reply.leader,
        "IsLearner": reply.isLearner,
        "RaftIndex": reply.raftIndex, "RaftAppliedIndex": reply.raftAppliedIndex,
        "Errors": "[\(reply.errors.joined(separator: " "))]", "Endpoint": goQuoted(endpoint),
      ])
      let later: String = fieldLines([
        "StorageVersion": goQuoted(reply.storageVersion), "DBSizeInUse": reply.dbSizeInUse,
        "DBSizeQuota": reply.dbSizeQuota,
        "DowngradeTargetVersion": goQuoted(reply.downgradeInfo?.targetVersion ?? ""),
        "DowngradeEnabled": reply.downgradeInfo?.enabled == true,
      ])
      return headerFields(reply.header) + own + (showsAll ? later : "") + "\n"
    }
    try show(header, rows, fields: fields.joined(), json: json(list, as: "Status"))
  }

  private func statusOf37(_ list: [(endpoint: String, reply: StatusResponse)]) throws(Failure) {
    let header: [String] = [
      "endpoint", "ID", "version", "storage version", "db size", "in use", "percentage not in use", "quota",
      "is leader", "is learner", "raft term", "raft index", "raft applied index", "errors",
      "downgrade target version", "downgrade enabled",
    ]
    let rows: [[String]] = list.map { endpoint, reply in
      let id: UInt64 = reply.header?.memberID ?? 0
      let unusedPercent: Int64 = reply.dbSize > 0 ? 100 &- reply.dbSizeInUse &* 100 / reply.dbSize : 0
      return [
        endpoint, hexText(id), reply.version, reply.storageVersion, sizeText(reply.dbSize),
        sizeText(reply.dbSizeInUse), "\(unusedPercent)%", sizeText(reply.dbSizeQuota), "\(reply.leader == id)",
        "\(reply.isLearner)", "\(reply.raftTerm)", "\(reply.raftIndex)", "\(reply.raftAppliedIndex)",
        reply.errors.joined(separator: ", "), reply.downgradeInfo?.targetVersion ?? "",
        "\(reply.downgradeInfo?.enabled == true)",
      ]
    }
    let fields: [String] = list.map { endpoint, reply in
      let own: String = fieldLines([
        "Version": goQuoted(reply.version), "StorageVersion": goQuoted(reply.storageVersion),
        "DBSize": reply.dbSize, "DBSizeInUse": reply.dbSizeInUse, "DBSizeQuota": reply.dbSizeQuota,
        "Leader": reply.leader, "IsLearner": reply.isLearner, "RaftIndex": reply.raftIndex,
        "RaftTerm": reply.raftTerm, "RaftAppliedIndex": reply.raftAppliedIndex,
        "Errors": "[\(reply.errors.joined(separator: " "))]", "Endpoint": goQuoted(endpoint),
        "DowngradeTargetVersion": goQuoted(reply.downgradeInfo?.targetVersion ?? ""),
        "DowngradeEnabled": reply.downgradeInfo?.enabled == true,
      ])
      return headerFields(reply.header) + own + "\n"
    }
    try show(header, rows, fields: fields.joined(), json: json(list, as: "Status"))
  }

  package func hashKV(_ list: [(endpoint: String, reply: HashKVResponse)]) throws(Failure) {
    let showsRevision: Bool = version == .v37
    let fields: [String] = list.map { endpoint, reply in
      let own: String = fieldLines(["Endpoint": goQuoted(endpoint), "Hash": reply.hash])
      let revision: String = showsRevision ? fieldLines(["HashRevision": reply.hashRevision]) : ""
      return headerFields(reply.header) + own + revision + "\n"
    }
    let header: [String] = ["endpoint", "hash"] + (showsRevision ? ["hash revision"] : [])
    let rows: [[String]] = list.map {
      [$0.endpoint, "\($0.reply.hash)"] + (showsRevision ? ["\($0.reply.hashRevision)"] : [])
    }
    try show(header, rows, fields: fields.joined(), json: json(list, as: "HashKV"))
  }

  private func json<Reply: JSONMessage>(_ list: [(endpoint: String, reply: Reply)], as name: String) -> Bytes {
    JSONValue.array(list.map { JSONValue(["Endpoint": .string($0.endpoint), name: $0.reply.jsonValue]) })
      .serialized()
  }

  package func alarm(_ reply: AlarmResponse) throws(Failure) {
    let fields: [String] = reply.alarms.map {
      fieldLines(["MemberID": idField($0.memberID), "AlarmType": $0.alarm.text]) + "\n"
    }
    try show(reply, fields: headerFields(reply.header) + fields.joined()) {
      for member in reply.alarms {
        var line: String = member.memberID == 0 ? "" : "memberID:\(member.memberID) "
        if member.alarm.rawValue != 0 { line += "alarm:\(member.alarm.text) " }
        Output.line(version == .v37 ? trimmed(line) : line)
      }
    }
  }
}

extension AlarmType {
  package var text: String { name ?? "\(rawValue)" }
}
