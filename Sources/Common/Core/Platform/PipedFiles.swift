import CEtcdShim
import EtcdBase
import Glibc
import Synchronization

/// Configuration and certificates that came from a pipe, as with `--config-file <(...)` or `/dev/stdin`.
///
/// A pipe can be read only once. Its content is therefore kept for later reads of the same path, and is passed to the next program when
/// this process calls exec. It travels in an anonymous memory file and not in the environment, because it may contain private keys.
package enum PipedFiles {
  /// The environment variable that holds the descriptor of the memory file.
  package static let variable: String = "PIPED_FILES_FD"
  /// The first line of the memory file. Each further line is a path and its content, both in base64.
  private static let head: Bytes = "piped files 1\n".bytes
  private static let contents: Mutex<[String: Bytes]> = Mutex([:])
  /// Regular files as they were when an upgrade checked them. Each replaces only the first read, so a reload sees the file itself.
  private static let pinned: Mutex<[String: Bytes]> = Mutex([:])
  /// Begins the line of a pinned file. It is not base64.
  private static let pinMark: String = "!"

  /// Reads any file as `BlockingIO.read(file:limit:)` does. A regular file is read anew each time.
  package static func read(_ path: String, limit: Int) -> (bytes: Bytes, failure: String?) {
    if let known: Bytes = contents.withLock({ $0[path] }) { return (known, nil) }
    if let checked = pinned.withLock({ $0.removeValue(forKey: path) }) { return (checked, nil) }
    var status: stat = stat()
    let isPiped: Bool = stat(path, &status) == 0 && status.st_mode & S_IFMT != S_IFREG
    let (bytes, failure) = System.current.read(file: path, limit: limit)
    if isPiped, failure == nil { contents.withLock { $0[path] = bytes } }
    return (bytes, failure)
  }

  /// Writes the contents to a new memory file, and returns its descriptor, which is close-on-exec. Nil if there is nothing to pass on,
  /// or if the file cannot be written.
  package static func export(pinning files: [String: Bytes] = [:]) -> Int32? {
    func line(_ path: String, _ content: Bytes) -> String {
      "\(Base64.encode(path.bytes)) \(Base64.encode(content))\n"
    }
    let lines: [String] = contents.withLock { $0 }.map(line) + files.map { pinMark + line($0, $1) }
    guard !lines.isEmpty, case let descriptor = cshim_memory_file("piped files"), descriptor >= 0 else {
      return nil
    }
    if BlockingIO.write(head + lines.joined().bytes, to: descriptor) == nil { return descriptor }
    close(descriptor)
    return nil
  }

  /// Takes over what the previous program of this process exported. Call it before the first thread starts.
  package static func adopt() {
    guard let descriptor: Int32 = ProcessEnvironment[variable].flatMap({ Int32($0) }) else { return }
    unsetenv(variable)
    // The variable may have been inherited through another program, and the number may name another file by now.
    var first: Bytes = Bytes(repeating: 0, count: head.count)
    guard pread(descriptor, &first, head.count, 0) == head.count, first == head else { return }
    defer { close(descriptor) }
    lseek(descriptor, off_t(head.count), SEEK_SET)
    for line in String(utf8: BlockingIO.read(from: descriptor).bytes).split(separator: "\n") {
      guard let (path, content) = String(line.trimmingPrefix(pinMark)).cut(at: " "),
        let path: Bytes = try? Base64.decode(path),
        let content: Bytes = try? Base64.decode(content)
      else { continue }
      if line.hasPrefix(pinMark) {
        pinned.withLock { $0[String(utf8: path)] = content }
      } else {
        contents.withLock { $0[String(utf8: path)] = content }
      }
    }
  }
}
