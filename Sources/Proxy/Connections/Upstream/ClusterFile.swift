import EtcdBase
import EtcdDisk
import EtcdPlatform

/// `DATA/proxy/cluster` keeps the last known peer URLs for the next start: `{"PeerURLs":["http://..."]}`.
///
/// A new version is written to a second file, synced and renamed. As etcd 3.4: etcdmain/etcd.go, startProxy.
package struct ClusterFile: Sendable {
  package let directory: String
  package let path: String

  /// Other small files of the proxy are replaced in the same way.
  init(directory: String, name: String) { (self.directory, path) = (directory, directory + "/" + name) }

  /// Creates the directory and checks that it can be written.
  package func prepare() throws(ProxyFailure) {
    try makeDirectory(on: localDisk.value)
    let probe: String = temporaryPath()
    defer { try? localDisk.value.remove(probe) }
    try write([], to: probe, on: localDisk.value)
  }

  /// Processes may share the directory. In containers they may even have the same process ID.
  private func temporaryPath() -> String { "\(path).\(hex16(System.random(in: 0...UInt64.max))).tmp" }

  private func makeDirectory(on disk: any Disk) throws(ProxyFailure) {
    do throws(DiskError) { try disk.makeDirectories(directory) } catch {
      throw failure(error.operation == .fsync ? "fsync" : "mkdir", error.path, error)
    }
  }

  /// The kept peer URLs; nil without a file.
  package func read() throws(ProxyFailure) -> [EndpointURL]? {
    guard let bytes = try contents() else { return nil }
    return try parse(bytes)
  }

  /// Nil without a file.
  func contents() throws(ProxyFailure) -> Bytes? {
    let limit: Int = Limits.HTTPProxy.clusterFileBytes
    let bytes: Bytes?
    do throws(DiskError) {
      let file = try localDisk.value.open(path, .read)
      defer { file.close() }
      bytes = try file.size() <= limit ? file.readAll() : nil
    } catch {
      if error.isMissing { return nil }
      throw failure(error.operation.rawValue, path, error)
    }
    guard let bytes else { throw ProxyFailure("\(path) is longer than \(limit) bytes: \(advice)") }
    return bytes
  }

  private var advice: String { "remove it to find the cluster by --initial-cluster or discovery again" }

  private func parse(_ bytes: Bytes) throws(ProxyFailure) -> [EndpointURL] {
    let json: JSONValue
    do throws(JSONError) { json = try JSONValue(parsing: bytes) } catch {
      throw ProxyFailure("\(path) is damaged (\(error)): \(advice)")
    }
    guard let texts = json["PeerURLs"]?.strings, !texts.isEmpty else {
      throw ProxyFailure("\(path) names no peer URLs: \(advice)")
    }
    do throws(EndpointURL.Failure) {
      return try texts.map { text throws(EndpointURL.Failure) in try EndpointURL(parsing: text) }
    } catch {
      throw ProxyFailure("\(path) is damaged (\(error.text)): \(advice)")
    }
  }

  static func content(_ urls: [EndpointURL]) -> Bytes {
    JSONValue(["PeerURLs": JSONValue(strings: urls.map(\.text))]).serialized()
  }

  /// Blocks until the file is on the disk, so it must not be called on the event loop.
  func replace(with content: Bytes, on disk: any Disk = localDisk.value) throws(ProxyFailure) {
    try makeDirectory(on: disk)
    let beside: String = temporaryPath()
    defer { try? disk.remove(beside) }
    try write(content, to: beside, on: disk)
    do throws(DiskError) {
      try disk.rename(beside, to: path)
      try disk.syncDirectoryIfPossible(directory)
    } catch { throw failure(error.operation.rawValue, path, error) }
  }

  private func write(_ content: Bytes, to file: String, on disk: any Disk) throws(ProxyFailure) {
    do throws(DiskError) { try disk.write(content, to: file) } catch {
      throw failure(error.operation == .open ? "open" : "write", file, error)
    }
  }

  private func failure(_ action: String, _ path: String, _ error: DiskError) -> ProxyFailure {
    ProxyFailure("\(action) \(path): \(systemText(error.code))")
  }
}
