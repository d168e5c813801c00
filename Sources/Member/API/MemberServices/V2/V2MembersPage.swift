import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdServices
import EtcdStateMachine
import EtcdTelemetry
import EtcdWire

/// `/v2/members` and `/v2/machines`: lists and changes the members. As etcd 3.4: v2http/client.go.
struct V2MembersPage {
  static let prefix = "/v2/members"
  unowned let api: V2API

  /// `/v2/machines`: the client URLs of all members.
  func listClientURLs(_ call: V2Call) {
    let text = api.member.stateMachine.membership.clientURLs.joined(separator: ", ")
    call.reply(200, ["content-type": "text/plain; charset=utf-8"], text.bytes)
  }

  func handle(_ call: V2Call) {
    if call.method == .get { return route(call) }
    api.authorizer.requireRoot(call) { route(call) }
  }

  private func route(_ call: V2Call) {
    call.clusterID = api.clusterID
    switch call.method {
    case .post: add(call)
    case .put: update(call)
    case .delete: remove(call)
    default: show(call)
    }
  }

  // MARK: Reading

  private func show(_ call: V2Call) {
    switch call.path(after: Self.prefix) {
    case "":
      let members: JSONValue = .array(api.member.stateMachine.membership.members.map(\.clientJSON))
      call.replyJSON(200, JSONValue(["members": members]).serialized() + [0x0a])
    case "leader":
      guard let leader = api.member.stateMachine.membership[MemberID(api.member.status.leaderID)] else {
        return call.refuse(503, "During election")
      }
      call.replyJSON(200, leader.clientJSON.serialized() + [0x0a])
    default: call.refuse(404, "Not found")
    }
  }

  // MARK: Changing

  private func add(_ call: V2Call) {
    guard let urls = urls(call) else { return }
    let seconds = api.loop.wallSeconds
    let record = MemberRecord(name: "", peerURLs: urls, clusterToken: "", unixSeconds: seconds)
    api.members.addMember(record) { result in
      switch result {
      case .success: call.replyJSON(201, record.clientJSON.serialized() + [0x0a])
      case .failure(.memberExists): call.refuse(409, MembershipError.idExists.text)
      case .failure(.peerURLExists): call.refuse(409, MembershipError.peerURLExists.text)
      case .failure(let status): fail(call, "error adding member \(record.id.hex)", status)
      }
    }
  }

  private func remove(_ call: V2Call) {
    guard let id = id(call) else { return }
    api.members.removeMember(id) { [unowned api] result in
      switch result {
      case .success: call.reply(204)
      case .failure(.memberNotFound) where api.member.stateMachine.membership.isRemoved(id):
        call.refuse(410, "Member permanently removed: \(id.hex)")
      case .failure(.memberNotFound): call.refuse(404, "No such member: \(id.hex)")
      case .failure(let status): fail(call, "error removing member \(id.hex)", status)
      }
    }
  }

  private func update(_ call: V2Call) {
    guard let id = id(call), let urls = urls(call) else { return }
    api.members.updateMember(id, peerURLs: urls) { [unowned api] result in
      switch result {
      case .success: call.reply(204)
      case .failure(.peerURLExists): call.refuse(409, MembershipError.peerURLExists.text)
      case .failure(.memberNotFound) where !api.member.stateMachine.membership.isRemoved(id):
        call.refuse(404, "No such member: \(id.hex)")
      case .failure(let status): fail(call, "error updating member \(id.hex)", status)
      }
    }
  }

  private func fail(_ call: V2Call, _ what: String, _ status: RPCStatus) {
    api.log.paced(by: status.message)?(.error, "\(what) (\(status.message))")
    call.refuse(500, "Internal Server Error")
  }

  /// The member in the path. Nil: there is none, and the call has its reply.
  private func id(_ call: V2Call) -> MemberID? {
    let text = call.path(after: Self.prefix)
    if text.isEmpty {
      call.refusePlainly(405, "Method Not Allowed\n")
      return nil
    }
    guard text.allSatisfy(\.isHexDigit), let number = UInt64(text, radix: 16) else {
      call.refuse(404, "No such member: \(text)")
      return nil
    }
    return MemberID(number)
  }

  /// The peer URLs in the body, sorted. Nil: they cannot be read, and the call has its reply.
  private func urls(_ call: V2Call) -> [String]? {
    var type = call.exchange.headers["content-type"] ?? ""
    if let mark = type.utf8.firstIndex(of: UInt8(ascii: ";")) {
      type = trimmed(type[..<mark].lowercased())
    }
    guard type == "application/json" else {
      call.refuse(415, "Bad Content-Type \(type), accept application/json")
      return nil
    }
    if call.surplus > 0 {
      call.refuse(400, "the body is longer than \(Limits.Page.bodyBytes) bytes")
      return nil
    }
    do {
      let texts: [String] = try V2MemberURLs.texts(in: call.body).map { try EndpointURL(parsing: $0).text }
      if texts.isEmpty { throw V2MemberURLs.ParseError(description: "no valid URLs given") }
      return texts.sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) }
    } catch let error as EndpointURL.Failure {
      call.refuse(400, error.text)
    } catch {
      call.refuse(400, "\(error)")
    }
    return nil
  }
}

extension MemberRecord {
  /// As etcd 3.4: v2http/httptypes/member.go.
  fileprivate var clientJSON: JSONValue {
    JSONValue([
      "id": .string(id.hex), "name": .string(name), "peerURLs": JSONValue(strings: peerURLs),
      "clientURLs": JSONValue(strings: clientURLs),
    ])
  }
}
