import EtcdBase
import Testing

@testable import EtcdDiagnosis

struct SecurityFindingsTests {
  private func cluster(_ state: PeerPortState) -> ClusterFacts {
    var cluster: ClusterFacts = healthyCluster()
    for index in cluster.members.indices {
      cluster.members[index].facts?.peerPort = state
      cluster.members[index].facts?.clientTLS = .required
      cluster.members[index].facts?.isAuthEnabled = true
      cluster.members[index].facts?.certificates = [
        CertificateFacts(.server, subject: "O=etcd", end: 253_402_300_799)
      ]
    }
    return cluster
  }

  @Test func `a secured cluster has no finding`() { #expect(cluster(.closed).lines == []) }

  @Test func `an open port names the members that the leader has found without a proof`() {
    var cluster: ClusterFacts = cluster(.open)
    cluster.members[0].facts?.unprovenMembers = [UnprovenMember(MemberID(3), .otherSecret)]
    #expect(cluster.conditions == [.openPeerPort(obstacles: ["m3 has another secret"])])
    #expect(cluster.symptoms().first?.remedies == [.giveSecret("m3")])
  }

  @Test func `a leader without the secret is named by its own status`() {
    var cluster: ClusterFacts = cluster(.open)
    cluster.members[0].facts?.peerPort = nil
    #expect(cluster.symptoms().map(\.remedies) == [[.giveSecret("m1")]])
  }

  @Test func `a member without the secret is checked with a password`() {
    var cluster: ClusterFacts = cluster(.closed)
    cluster.members[2].unchecked["the data"] = "user name is empty"
    #expect(cluster.symptoms().map(\.remedies) == [[.retryWithSecret]])
    cluster.members[2].facts?.clientTLS = nil
    #expect(cluster.symptoms().map(\.remedies) == [[.retryWithPassword(["m3"])]])
  }

  @Test func `a port that is held open is a note`() {
    #expect(cluster(.heldOpen).findings().map(\.severity) == [.note])
  }

  @Test func `a closed port explains a member with another secret, but not one that is down`() {
    var cluster: ClusterFacts = cluster(.closed)
    cluster.stop(2)
    #expect(cluster.peerPort() == [])
    cluster.members[0].facts?.unprovenMembers = [UnprovenMember(MemberID(3), .otherSecret)]
    #expect(cluster.conditions == [.outsidePeerPort(.otherSecret)])
  }

  @Test(arguments: [ClientTLSState.optional, .required])
  func `disabled authentication is a finding only while TLS is required`(state: ClientTLSState) {
    var cluster: ClusterFacts = cluster(.closed)
    cluster.members[0].facts?.isAuthEnabled = false
    cluster.members[0].facts?.clientTLS = state
    #expect(cluster.conditions == (state == .required ? [.noAuthentication] : []))
  }
}
