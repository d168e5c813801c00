import CEtcdShim
import EtcdBase
import Glibc

/// The command-line arguments of this process, the program's name first, as `main` received them.
///
/// Swift's `CommandLine` is not used. It searches the stack with the help of `/proc`, and finds nothing in a chroot or when a preloaded
/// library such as libfaketime has moved the environment. A member would then ignore its flags and bootstrap a new cluster, and a tool
/// would print its help and report success.
package enum ProcessArguments {
  package static let words: [Bytes] = {
    var words: [Bytes] = []
    while let word: UnsafePointer<CChar> = cshim_argument(words.count) {
      words.append(Bytes(UnsafeRawBufferPointer(start: word, count: strlen(word))))
    }
    return words
  }()

  package static var texts: [String] { words.map { String(utf8: $0) } }

  /// The absolute path of the program's file; nil if it no longer exists.
  package static var programPath: String? {
    guard let path = realpath("/proc/self/exe", nil) ?? realpath(cshim_program_path(), nil) else { return nil }
    defer { free(path) }
    return String(cString: path)
  }
}

/// Arguments or environment entries as exec takes them: C strings, followed by a null pointer.
package typealias ExecList = UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>

/// Free the list with `freeExecList`, unless exec follows.
package func execList(_ words: [Bytes]) -> ExecList {
  let list: ExecList = .allocate(capacity: words.count + 1)
  for (place, word) in words.enumerated() {
    list[place] = strdup(word.map { CChar(truncatingIfNeeded: $0) } + [0])
  }
  list[words.count] = nil
  return list
}

package func freeExecList(_ list: ExecList) {
  var next = list
  while let word = next.pointee {
    free(word)
    next += 1
  }
  list.deallocate()
}
