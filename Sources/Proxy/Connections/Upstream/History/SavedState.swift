import EtcdBase
import EtcdDisk
import EtcdEvent
import EtcdPlatform
import EtcdProxyHistory
import Glibc

/// What a proxy keeps about its cluster for the next start.
///
/// Several proxies may share a directory, and flags may change between two starts. Each `ClusterSource` therefore has a record of its own
/// in `sources/`. The files `cluster` and `history` describe whichever proxy wrote last. Go etcd reads `cluster` too. They
/// select the cluster only if the directory has no records yet or the flags name no cluster.
package final class SavedState {
  struct Record: Equatable, Sendable {
    var identity: ClusterIdentity?
    /// From the last member list. Empty for a gRPC proxy.
    var peers: [EndpointURL] = []
    /// The peers that registered with the discovery token, which may have expired by the next start.
    var tokenPeers: [EndpointURL] = []
    /// The source is known to have led to `identity`.
    var isVerified: Bool = false
  }

  private(set) var record: Record = Record()
  /// The record was taken from `cluster` and `history`.
  private(set) var isInherited: Bool = false
  private let directory: String
  private var file: ClusterFile?
  private let log: Log
  /// A slow disk must not hold up the loop. Nil until there is something to write.
  private var writer: Thread?
  private let unwritten: Mailbox<(file: ClusterFile, content: Bytes, isRetry: Bool)> = Mailbox()
  private let failed: Mailbox<ClusterFile> = Mailbox()
  /// The last content for each path.
  private var written: [String: Bytes] = [:]
  /// What this process has written to `history`.
  private var lastIdentity: ClusterIdentity?

  /// Writes nothing.
  ///
  /// - Parameter sharedPeers: the content of `cluster`. Nil voids everything: removing that file resets an HTTP proxy.
  init(directory: String, _ source: ClusterSource, sharedPeers: [EndpointURL]?, log: Log) {
    (self.directory, self.log) = (directory, log)
    let own: ClusterFile = file(of: source)
    file = own
    guard let sharedPeers else { return }
    if let json = read(own) {
      record = Record(json: json)
    } else if source.isDefault || !Self.hasRecords(own.directory) {
      let identity: ClusterIdentity? = read(historyFile).flatMap { Record(json: $0).identity }
      (record, isInherited) = (Record(identity: identity, peers: sharedPeers), true)
      if source.isDefault { file = nil }
    }
  }

  /// A full disk or a crash can leave the directory without one. Only their names have no dot.
  private static func hasRecords(_ directory: String) -> Bool {
    do throws(DiskError) {
      return try localDisk.value.names(in: directory).contains { !$0.contains(".") }
    } catch {
      return !error.isMissing
    }
  }

  private var historyFile: ClusterFile { ClusterFile(directory: directory, name: "history") }

  private func file(of source: ClusterSource) -> ClusterFile {
    ClusterFile(directory: directory + "/sources", name: source.digest)
  }

  /// A file that cannot be read is no reason to fail: the proxy then chooses as at its first start.
  private func read(_ file: ClusterFile) -> JSONValue? {
    do { return try file.contents().map { try JSONValue(parsing: $0) } } catch {
      log(.warning, "proxy: ignoring \(file.path), which cannot be read: \(error)")
      return nil
    }
  }

  /// Switches to another record after a reload. The record of the former source stays valid for that source.
  func begin(_ source: ClusterSource) {
    let own: ClusterFile = file(of: source)
    // The writer may not have finished.
    let json: JSONValue? = written[own.path].flatMap { try? JSONValue(parsing: $0) } ?? read(own)
    (file, record, isInherited) = (own, json.map { Record(json: $0) } ?? Record(), false)
  }

  /// They are written with the next change.
  func note(tokenPeers: [EndpointURL]) { record.tokenPeers = tokenPeers }

  func save(_ identity: ClusterIdentity, isVerified: Bool) {
    guard
      exchange(&lastIdentity, with: identity) != identity || record.identity != identity
        || record.isVerified != isVerified
    else { return }
    (record.identity, record.isVerified) = (identity, isVerified)
    write(identity.json.serialized(), to: historyFile)
  }

  func save(_ peers: [EndpointURL]) {
    record.peers = peers
    write(ClusterFile.content(peers), to: ClusterFile(directory: directory, name: "cluster"))
  }

  /// The record goes first, so that no other proxy takes the shared file for one of a directory without records.
  private func write(_ content: Bytes, to shared: ClusterFile) {
    if let file { post(record.json.serialized(), to: file) }
    post(content, to: shared)
  }

  private func post(_ content: Bytes, to file: ClusterFile) {
    guard written.updateValue(content, forKey: file.path) != content else { return }
    unwritten.post((file, content, false))
    guard writer == nil else { return }
    writer = Thread(name: "cluster-file") { [unwritten, failed, log] in
      while let waiting = unwritten.waitForAll() {
        for (file, content, isRetry) in waiting {
          do throws(ProxyFailure) { try file.replace(with: content) } catch {
            failed.post(file)
            guard !isRetry else { continue }
            log(
              .warning, "proxy: could not keep the cluster's members and identity for the next start: \(error)")
          }
        }
      }
    }
  }

  /// Call it regularly. The content may never change again, so no later write would repair the file.
  func retryFailedWrites() {
    var paths: Set<String> = []
    for file in failed.takeAll() where paths.insert(file.path).inserted {
      if let content = written[file.path] { unwritten.post((file, content, true)) }
    }
  }

  /// Waits until everything is written.
  func close() {
    retryFailedWrites()
    unwritten.close()
    writer.take()?.join()
  }
}

extension SavedState.Record {
  fileprivate init(json: JSONValue) {
    func urls(_ name: String) -> [EndpointURL] {
      json[name]?.strings?.compactMap { try? EndpointURL(parsing: $0) } ?? []
    }
    let identity = ClusterIdentity(json: json)
    self.init(
      identity: identity.isKnown ? identity : nil, peers: urls("peers"), tokenPeers: urls("tokenPeers"),
      isVerified: json["verified"]?.bool == true)
  }

  fileprivate var json: JSONValue {
    JSONValue([
      "cluster": identity?.json["cluster"], "history": identity?.json["history"],
      "peers": JSONValue(strings: peers.map(\.text)), "tokenPeers": JSONValue(strings: tokenPeers.map(\.text)),
      "verified": .bool(isVerified),
    ])
  }
}
