import EtcdBase

/// The versions of the formats that are this program's own. Files without a version are of version 1.
///
/// A release reads every version up to its own. Raise a version when the last release could not read what is written now, and add a
/// line to the table under "Releases and formats" in `ARCHITECTURE.md`.
package enum DiskFormat: Sendable {
  /// The key-value store, also that of a mirror. Its table `format` has the version.
  case store
  /// The keys of the v2 API in a snapshot file. Everything else there has the format of Go's etcd.
  case v2Copy
  /// The entries of a backup, also those that wait in the data directory. The version is in the head of each file.
  case appliedLog

  package var version: UInt64 {
    switch self {
    case .store: 1
    case .v2Copy: 1
    case .appliedLog: 1
    }
  }

  /// Throws if a later release has written the file.
  package func check(_ found: UInt64, _ path: String) throws(LaterRelease) {
    if found > version { throw LaterRelease(path: path, version: found, known: version) }
  }

  /// Nil if the digits are no version.
  package static func parsed(_ digits: Bytes) -> UInt64? { UInt64(String(utf8: digits)) }
}

/// A later release has written this file. Nothing is wrong with it.
package struct LaterRelease: Error, Equatable, Sendable, CustomStringConvertible {
  package var path: String
  package var version: UInt64
  package var known: UInt64

  package var description: String { "\(path) is \(reason)" }
  /// Without the path.
  package var reason: String {
    "of a later release: upgrade to open it (its format has version \(version), and this release reads up to \(known))"
  }
}

extension LaterRelease {
  /// Of the next version at least: its number cannot be read.
  package init(_ path: String, _ format: DiskFormat) {
    self.init(path: path, version: format.version + 1, known: format.version)
  }
}
