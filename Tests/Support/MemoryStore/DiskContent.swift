import EtcdBase
import EtcdDisk
import Glibc

/// A disk in memory: what is written, what of it is durable, and what waits between the two.
///
/// It outlives the processes on it. Those use it through a `MemoryDisk` each, which dies with them.
package final class DiskContent {
  /// Held during each operation, because a member's threads use its disk at the same time.
  let lock: RecursiveLock = RecursiveLock()

  package final class Inode {
    let isDirectory: Bool
    /// Identifies the file on its disk, as long as it has a name.
    fileprivate(set) var number: UInt64 = 0
    package var content: Bytes = []
    package var durable: Bytes = []
    /// Changes of the content since the last sync, oldest first.
    var unsynced: [Change] = []
    /// The open file that holds the lock.
    weak var lockedBy: AnyObject?
    init(isDirectory: Bool) { self.isDirectory = isDirectory }

    func syncNow() {
      for change in unsynced { DiskContent.apply(change, to: &durable) }
      unsynced.removeAll(keepingCapacity: true)
    }
  }

  enum Change {
    case write(offset: Int, Bytes)
    case resize(Int)
  }

  private enum NameChange {
    case link(String, Inode)
    case unlink(String)
    case move(String, to: String)

    /// The same change after a directory above it has been renamed.
    func following(_ source: String, to target: String) -> NameChange {
      func moved(_ path: String) -> String {
        path.hasPrefix(source + "/") ? target + path.dropFirst(source.count) : path
      }
      return switch self {
      case .link(let path, let inode): .link(moved(path), inode)
      case .unlink(let path): .unlink(moved(path))
      case .move(let path, let other): .move(moved(path), to: moved(other))
      }
    }

    var directories: [String] {
      switch self {
      case .link(let path, _), .unlink(let path): [parentPath(of: path)]
      case .move(let path, let target): [parentPath(of: path), parentPath(of: target)]
      }
    }
  }

  package private(set) var inodes: [String: Inode] = [:]
  private var durableInodes: [String: Inode] = [:]
  private var unsyncedNames: [NameChange] = []
  private var linkCount: UInt64 = 0

  package init(directories: [String]) {
    for directory in directories { put(directory, Inode(isDirectory: true)) }
  }

  /// Adds a file or directory that is durable at once.
  func put(_ path: String, _ inode: Inode) {
    inodes[path] = inode
    durableInodes[path] = inode
  }

  // MARK: What befalls it

  /// The machine loses power: of what was not synced, parts chosen by `random` survive. Of a directory's changes a beginning
  /// does; of a file's all, none, a beginning, or single sectors in any order.
  package func losePower(_ random: inout SeededRandom) {
    var lost: Set<String> = []
    for change in unsyncedNames {
      if change.directories.contains(where: lost.contains) || random.below(2) == 0 {
        lost.formUnion(change.directories)
      } else {
        Self.apply(change, to: &durableInodes)
      }
    }
    unsyncedNames = []
    var reached: [String: Inode] = [:]
    for (path, inode) in durableInodes.sorted(by: { $0.key < $1.key }) {
      guard parentPath(of: path) == "/" || reached[parentPath(of: path)] != nil else { continue }
      Self.settle(inode, &random)
      reached[path] = inode
    }
    inodes = reached
    durableInodes = reached
  }

  private static func settle(_ inode: Inode, _ random: inout SeededRandom) {
    if !inode.unsynced.isEmpty {
      let mood = random.below(4)
      let kept = mood == 3 ? random.below(inode.unsynced.count + 1) : inode.unsynced.count
      var lost: Set<Int> = []
      for change in inode.unsynced.prefix(kept) where mood > 0 {
        switch change {
        case .resize: if mood != 2 || random.below(2) == 0 { apply(change, to: &inode.durable) }
        case .write(let offset, let data):
          if mood != 2 {
            apply(change, to: &inode.durable)
          } else {
            tear(&inode.durable, offset, data, &lost, &random)
          }
        }
      }
      inode.unsynced = []
    }
    inode.content = inode.durable
    inode.lockedBy = nil
  }

  /// A sector is written whole or not at all. If it has a later change, it has the earlier ones too.
  ///
  /// - Parameter lost: the sectors of the file that have lost a change.
  private static func tear(
    _ bytes: inout Bytes, _ offset: Int, _ data: Bytes, _ lost: inout Set<Int>, _ random: inout SeededRandom
  ) {
    var start = 0
    while start < data.count {
      let end = min(data.count, start + 512 - (offset + start) % 512)
      let sector = (offset + start) / 512
      if random.below(2) == 0, !lost.contains(sector) {
        overwrite(&bytes, at: offset + start, data[start..<end])
      } else {
        lost.insert(sector)
      }
      start = end
    }
  }

  /// A copy for an experiment, as a process started now would find it.
  package func copy() -> DiskContent {
    let other = DiskContent(directories: [])
    for (path, inode) in inodes {
      let copied = Inode(isDirectory: inode.isDirectory)
      copied.content = inode.content
      copied.durable = inode.content
      other.inodes[path] = copied
      other.durableInodes[path] = copied
    }
    return other
  }

  /// A copy in which what was not synced can still be lost.
  func copyWithUnsynced() -> DiskContent {
    var copies: [ObjectIdentifier: Inode] = [:]
    func copied(_ inode: Inode) -> Inode {
      if let copy: Inode = copies[ObjectIdentifier(inode)] { return copy }
      let copy: Inode = Inode(isDirectory: inode.isDirectory)
      (copy.content, copy.durable, copy.unsynced) = (inode.content, inode.durable, inode.unsynced)
      copies[ObjectIdentifier(inode)] = copy
      return copy
    }
    let other: DiskContent = DiskContent(directories: [])
    other.inodes = inodes.mapValues(copied)
    other.durableInodes = durableInodes.mapValues(copied)
    other.unsyncedNames = unsyncedNames.map {
      if case .link(let path, let inode) = $0 { .link(path, copied(inode)) } else { $0 }
    }
    return other
  }

  /// Files with something in them, for the fault that spoils one.
  package func files(suffix: String) -> [(path: String, inode: Inode)] {
    inodes.filter { !$0.value.isDirectory && $0.key.hasSuffix(suffix) && !$0.value.content.isEmpty }
      .sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
  }

  // MARK: What processes do with it

  func children(of directory: String) -> [String] {
    inodes.keys.filter { $0 != directory && parentPath(of: $0) == directory }.map { lastPart(of: $0) }.sorted()
  }

  func link(_ path: String, _ inode: Inode) {
    linkCount += 1
    inode.number = linkCount
    change(.link(path, inode))
  }

  func unlink(_ path: String) {
    // Pending changes in a removed directory must not reach a later one with the same path.
    if inodes[path]?.isDirectory == true { syncDirectory(path) }
    change(.unlink(path))
  }
  func move(_ path: String, to target: String) { change(.move(path, to: target)) }

  private func change(_ change: NameChange) {
    Self.apply(change, to: &inodes)
    unsyncedNames.append(change)
  }

  func syncDirectory(_ path: String) {
    var pending: [NameChange] = []
    for change in unsyncedNames {
      guard change.directories.contains(path) else {
        pending.append(change)
        continue
      }
      Self.apply(change, to: &durableInodes)
      if case .move(let source, let target) = change {
        pending = pending.map { $0.following(source, to: target) }
      }
    }
    unsyncedNames = pending
  }

  private static func apply(_ change: NameChange, to names: inout [String: Inode]) {
    switch change {
    case .link(let path, let inode): names[path] = inode
    case .unlink(let path): names[path] = nil
    case .move(let path, let target):
      for (name, inode) in names where name == path || name.hasPrefix(path + "/") {
        names[name] = nil
        names[target + name.dropFirst(path.count)] = inode
      }
    }
  }

  static func apply(_ change: Change, to bytes: inout Bytes) {
    switch change {
    case .resize(let size):
      if size < bytes.count {
        bytes.removeSubrange(size...)
      } else {
        bytes.append(contentsOf: Bytes(repeating: 0, count: size - bytes.count))
      }
    case .write(let offset, let data): overwrite(&bytes, at: offset, data[...])
    }
  }

  static func overwrite(_ bytes: inout Bytes, at offset: Int, _ data: ArraySlice<UInt8>) {
    if bytes.count < offset + data.count { apply(.resize(offset + data.count), to: &bytes) }
    bytes.withUnsafeMutableBytes { target in
      data.withUnsafeBytes { source in
        if let from = source.baseAddress, let to = target.baseAddress {
          memcpy(to + offset, from, source.count)
        }
      }
    }
  }
}
