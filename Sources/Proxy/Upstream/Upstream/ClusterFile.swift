import CEtcdShim
import EtcdBase
import EtcdPlatform
import Glibc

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
    try makeDirectory()
    let probe: String = temporaryPath()
    defer { unlink(probe) }
    try write([], to: probe)
  }

  /// Processes may share the directory. In containers they may even have the same process ID.
  private func temporaryPath() -> String { "\(path).\(hex16(.random(in: 0 ... .max))).tmp" }

  private func makeDirectory() throws(ProxyFailure) {
    var made = directory.hasPrefix("/") ? "/" : ""
    for part in directory.split(separator: "/") {
      made += part
      if mkdir(made, 0o700) != 0, errno != EEXIST { throw failure("mkdir", made) }
      made += "/"
    }
  }

  /// The kept peer URLs; nil without a file.
  package func read() throws(ProxyFailure) -> [EndpointURL]? {
    guard let bytes = try contents() else { return nil }
    return try parse(bytes)
  }

  /// Nil without a file.
  func contents() throws(ProxyFailure) -> Bytes? {
    let descriptor = cshim_open(path, O_RDONLY | O_CLOEXEC, 0)
    if descriptor < 0, errno == ENOENT { return nil }
    guard descriptor >= 0 else { throw failure("open", path) }
    defer { close(descriptor) }
    let limit: Int = Limits.HTTPProxy.clusterFileBytes
    let (bytes, code) = BlockingIO.read(from: descriptor, limit: limit + 1)
    if let code { throw ProxyFailure("read \(path): \(systemText(code))") }
    guard bytes.count <= limit else { throw ProxyFailure("\(path) is longer than \(limit) bytes: \(advice)") }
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
  func replace(with content: Bytes) throws(ProxyFailure) {
    try makeDirectory()
    let beside: String = temporaryPath()
    defer { unlink(beside) }
    try write(content, to: beside)
    guard rename(beside, path) == 0 else { throw failure("rename", path) }
  }

  private func write(_ content: Bytes, to file: String) throws(ProxyFailure) {
    let descriptor = cshim_open(file, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
    guard descriptor >= 0 else { throw failure("open", file) }
    defer { close(descriptor) }
    guard Glibc.write(descriptor, content, content.count) == content.count, fsync(descriptor) == 0 else {
      throw failure("write", file)
    }
  }

  private func failure(_ action: String, _ path: String) -> ProxyFailure {
    ProxyFailure("\(action) \(path): \(systemText(errno))")
  }
}
