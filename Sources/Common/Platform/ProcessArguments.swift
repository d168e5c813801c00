import Base
import Glibc

/// The command-line arguments of this process, the program's name first.
///
/// Swift's runtime searches for them on the stack, and finds none if a preloaded library such as libfaketime has moved the
/// environment. Then the kernel's copy is used. Without this fallback, a member would ignore its flags and create a new cluster
/// in the working directory.
package enum ProcessArguments {
  /// Empty if neither source has them.
  package static let words: [Bytes] = CommandLine.argc > 0 ? fromRuntime : split(fromKernel)

  package static var texts: [String] { words.map { String(utf8: $0) } }

  private static var fromRuntime: [Bytes] {
    (0..<Int(CommandLine.argc)).compactMap { index in
      CommandLine.unsafeArgv[index].map { Bytes(UnsafeRawBufferPointer(start: $0, count: strlen($0))) }
    }
  }

  /// Splits the kernel's format: a zero byte after each argument.
  package static func split(_ text: Bytes) -> [Bytes] {
    text.isEmpty ? [] : text.dropLast().split(separator: 0, omittingEmptySubsequences: false).map { Bytes($0) }
  }

  private static var fromKernel: Bytes { contentsOfSystemFile("/proc/self/cmdline") }
}
