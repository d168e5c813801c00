import EtcdBase
import EtcdSettings
import EtcdWire

/// The members that have registered themselves under a token in v3 keys. Has no connection.
///
/// As etcd 3.6: server/etcdserver/api/v3discovery/discovery.go, clusterInfo.
package struct Registrations {
  private struct Member {
    var key: String
    /// `name=url`, as in `--initial-cluster`.
    var peers: String
    var createRevision: Int64
  }

  /// `/_etcd/registry/TOKEN`.
  let directory: String
  /// In the order of their registrations.
  private var members: [Member] = []

  /// Slashes in the token are parts of the key, as in Go's path.Join.
  package init(token: String) {
    directory = "/_etcd/registry" + token.split(separator: "/").filter { $0 != "." }.map { "/" + $0 }.joined()
  }

  /// The key of the cluster's size, as a decimal number.
  var sizeKey: String { directory + "/_config/size" }
  /// Begins the keys of all members.
  var memberPrefix: String { directory + "/members" }
  var memberRange: (key: Bytes, end: Bytes) { RangeEnd.range(ofPrefix: memberPrefix.bytes) }
  func memberKey(_ id: MemberID) -> String { memberPrefix + "/" + id.hex }

  package var count: Int { members.count }

  /// Adds a member. Returns the reason why a pair is none, or nil.
  package mutating func add(_ pair: KeyValue) -> String? {
    let key = trimmed(String(utf8: pair.key))
    let peers = trimmed(String(utf8: pair.value))
    guard peers.utf8.contains(UInt8(ascii: "=")) else {
      return "invalid peer info returned from discovery service"
    }
    if members.contains(where: { $0.key == key }) { return "found duplicate peer from discovery service" }
    members.append(Member(key: key, peers: peers, createRevision: pair.createRevision))
    members.sort { $0.createRevision < $1.createRevision }
    return nil
  }

  /// As many others have registered as the cluster has members.
  func isFull(size: Int, without id: MemberID) -> Bool {
    members.count >= size && !members.prefix(size).contains { $0.key == memberKey(id) }
  }

  /// The first members, in the form of `--initial-cluster`. Several may have registered at the same time: the latest are left out.
  package func cluster(size: Int) throws(DiscoveryFailure) -> String {
    let text = members.prefix(size).map(\.peers).joined(separator: ",")
    let cluster: InitialCluster
    do throws(ConfigFailure) { cluster = try InitialCluster(parsing: text) } catch {
      throw .invalidPeerURL(error.text)
    }
    guard cluster.members.count == size else { throw .duplicateName }
    return text
  }
}
