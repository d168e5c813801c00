import EtcdBase
import EtcdPlatform
import EtcdProxyHistory

/// The file `history` in a proxy's directory keeps the identity that the proxy serves, for the next start. Go etcd and earlier releases
/// ignore it.
package final class IdentityFile {
  private let file: ClusterFile
  private let log: Log
  /// A slow disk must not hold up the loop. Nil until there is something to write.
  private var writer: Thread?
  private let unwritten: Mailbox<ClusterIdentity> = Mailbox()
  /// What the file holds. A file that cannot be read is no reason to fail: the proxy then chooses as at its first start.
  private(set) var identity: ClusterIdentity?

  /// - Parameter isRead: false where the file is outdated, and is only to be replaced.
  package init(directory: String, isRead: Bool = true, log: Log) {
    file = ClusterFile(directory: directory, name: "history")
    self.log = log
    guard isRead else { return }
    do {
      let found: ClusterIdentity? = try file.contents().map {
        ClusterIdentity(json: try JSONValue(parsing: $0))
      }
      identity = found?.isKnown == true ? found : nil
    } catch { log(.warning, "proxy: ignoring \(file.path), which cannot be read: \(error)") }
  }

  func save(_ new: ClusterIdentity) {
    guard exchange(&identity, with: new) != new else { return }
    unwritten.post(new)
    guard writer == nil else { return }
    writer = Thread(name: "history-file") { [unwritten, file, log] in
      while let waiting = unwritten.waitForAll() {
        guard let newest = waiting.last else { continue }
        do throws(ProxyFailure) {
          try file.prepare()
          try file.replace(with: newest.json.serialized())
        } catch { log(.warning, "proxy: could not keep the cluster's identity for the next start: \(error)") }
      }
    }
  }

  /// Waits until the last identity is written.
  func close() {
    unwritten.close()
    writer.take()?.join()
  }
}
