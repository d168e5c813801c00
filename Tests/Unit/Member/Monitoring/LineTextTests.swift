import EtcdBase
import EtcdMemoryNetwork
import EtcdStateMachine
import EtcdWire
import Testing

@testable import EtcdMonitoring

/// Lines that programs wait for: etcd's own test harness among them.
@Suite struct LineTextTests {
  private let old = SemanticVersion(major: 3, minor: 0)
  private let new = SemanticVersion(major: 3, minor: 4)

  @Test func `each change of the cluster's version is told once, in both forms`() {
    for (format, expected) in [
      (
        LogFormat.capnslog,
        [
          "etcdserver/membership: set the initial cluster version to 3.0",
          "etcdserver/api: enabled capabilities for version 3.0",
          "etcdserver/membership: updated the cluster version from 3.0 to 3.4",
          "etcdserver/api: enabled capabilities for version 3.4",
        ]
      ),
      (
        .zap,
        [
          "etcdserver/membership: set initial cluster version",
          "etcdserver/api: enabled capabilities for version",
          "etcdserver/membership: updated cluster version",
          "etcdserver/api: enabled capabilities for version",
        ]
      ),
    ] {
      let sink = KeptLines(format)
      var lines = MembershipLog(Log(sink, package: ""), member: MemberID(1), cluster: ClusterID(2))
      for version in [nil, old, old, new, new] { lines.versionIs(version) }
      #expect(sink.take() == expected)
    }
  }

  @Test func `changes of members and of users have etcd's words`() {
    let sink = KeptLines(.capnslog)
    let lines = MembershipLog(Log(sink, package: ""), member: MemberID(1), cluster: ClusterID(2))
    let record = MemberRecord(id: MemberID(0xAB), peerURLs: ["http://a:1", "http://a:2"])
    for type in [ConfChangeType.addNode, .updateNode, .removeNode] {
      var change = ConfChange()
      change.type = type
      change.nodeID = 0xAB
      change.context = record.json
      lines.changed(change, type == .removeNode ? nil : record)
    }
    #expect(
      sink.take() == [
        "etcdserver/membership: added member ab [http://a:1 http://a:2] to cluster 2",
        "etcdserver/membership: updated member ab [http://a:1 http://a:2] in cluster 2",
        "etcdserver/membership: removed member ab from cluster 2",
      ])
    #expect(AuthLogLine(.authUserAdd(AuthUserAddRequest(name: "u")))?.text == "added a new user: u")
    #expect(
      AuthLogLine(
        .authRoleGrantPermission(
          AuthRoleGrantPermissionRequest(name: "r", perm: Permission(permType: .readwrite, key: [97]))))?
        .text == "role r's permission of key a is updated as READWRITE")
    #expect(AuthLogLine(.put(PutRequest())) == nil)
  }
}
