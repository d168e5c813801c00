import EtcdBase
import EtcdWire

// Entries about members and the v2 tree. Both are stored in raft snapshots, not in the backend, so these entries are
// applied again after every start. As etcd 3.4: etcdserver/apply_v2.go and etcdserver/server.go, applyConfChange.

extension StateMachine {
  func applyV2(_ request: V2Request) -> Applied {
    Applied(requestID: request.id, result: .v2(membership.applyToTree(request)))
  }

  /// Applies the requests 1300 to 1302, by which members of 3.5 and 3.6 tell what others tell through the v2 tree. False for any
  /// other request. As etcd 3.5: etcdserver/apply.go.
  func applyMembership(_ body: InternalRaftRequest.Body) -> Bool {
    switch body {
    case .clusterVersionSet(let request):
      if let version = SemanticVersion(request.ver) { membership.setVersion(version) }
    case .clusterMemberAttrSet(let request):
      let attributes = request.memberAttributes ?? MemberAttributes()
      membership.updateAttributes(
        of: MemberID(request.memberID), name: attributes.name, clientURLs: attributes.clientUrls)
    case .downgradeInfoSet(let request):
      membership.announceDowngrade(to: request.enabled ? SemanticVersion(request.ver) : nil)
    default: return false
    }
    return true
  }

  /// If the membership refuses a change, Raft gets it with node 0, which changes nothing, on every member alike.
  func applyConfChange(_ entry: Entry) -> Applied {
    guard var change = try? ConfChange(decoding: entry.data ?? []) else {
      return Applied(requestID: 0, result: .failed(.unreadableEntry))
    }
    do throws(MembershipError) {
      try membership.validate(change)
      try membership.apply(change)
      return Applied(
        requestID: change.id, result: .nothing, change: CheckedConfigChange(change: change, isAccepted: true))
    } catch {
      let requestID = change.id
      change.nodeID = 0
      return Applied(
        requestID: requestID, result: .failed(RPCStatus(error)),
        change: CheckedConfigChange(change: change, isAccepted: false))
    }
  }
}
