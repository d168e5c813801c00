import EtcdBase
import EtcdDisk
import EtcdPlatform

/// The files `member/snap/journal.*`, whose lines tell what happened. A member works without them, so no failure here stops it.
///
/// A thread writes them, since the disk may be slow. It starts with the first write.
package final class Journal {
  private let disk: TransferBox<any Disk>
  private let directory: String
  private let writes: Mailbox<@Sendable () -> Void> = Mailbox()
  private let waiting: AtomicCount = AtomicCount()
  private let isAbandoned: AtomicFlag = AtomicFlag()
  private var thread: Thread?

  package init(_ disk: any Disk, _ data: DataDirectory) {
    self.disk = TransferBox(disk)
    directory = data.snap
  }

  func path(_ name: String) -> String { directory + "/" + DataDirectory.journalPrefix + name }

  /// Nil if there is no such file. A crash may have torn the last line.
  func lines(of name: String) -> [ArraySlice<UInt8>]? {
    (try? disk.value.contents(of: path(name)))?.split(separator: UInt8(ascii: "\n"))
  }

  /// Runs `write` on the thread. Counts a failure in `failures`, also if too many writes wait.
  package func post(failures: AtomicCount? = nil, _ write: @escaping @Sendable (any Disk) throws -> Void) {
    guard waiting.value < Limits.Events.waitingWrites else { return failures?.add(1) ?? () }
    waiting.add(1)
    writes.post { [disk, waiting, isAbandoned] in
      do { if !isAbandoned.isRaised { try write(disk.value) } } catch { failures?.add(1) }
      waiting.add(-1)
    }
    guard thread == nil else { return }
    thread = Thread(name: "etcd-journal") { [writes] in
      while let batch: [@Sendable () -> Void] = writes.waitForAll() { for write in batch { write() } }
    }
  }

  /// Drops the waiting writes and all later ones.
  package func abandon() { isAbandoned.raise() }

  /// Waits for the last write.
  package func close() {
    writes.close()
    thread.take()?.join()
  }
}

/// A value that is one line of a file.
protocol JournalLine: Sendable {
  /// Nil for a damaged line.
  init?(line: ArraySlice<UInt8>)
  var journalLine: Bytes { get }
}

extension JournalLine {
  /// Empty for a damaged line. None is negative.
  static func numbers(in line: ArraySlice<UInt8>) -> [Int64] {
    let words: [ArraySlice<UInt8>] = line.dropLast().split(separator: UInt8(ascii: " "))
    let numbers: [Int64] = words.compactMap { Int64(String(utf8: $0)) }.filter { $0 >= 0 }
    return line.last == UInt8(ascii: ".") && numbers.count == words.count ? numbers : []
  }

  /// Ends with a dot, so that a torn line is not taken for a whole one.
  static func line(of numbers: [Int64]) -> Bytes { (numbers.map { "\($0) " }.joined() + ".").bytes }
}

/// One file of the journal. New lines are appended. The file is written anew when most of its lines are outdated, or after a failure.
final class JournalFile<Line: JournalLine> {
  private let journal: Journal
  private let name: String
  /// Each write is synced.
  private let isDurable: Bool
  private let failures: AtomicCount = AtomicCount()
  private var count: Int = 0
  private var unsaved: [Line] = []
  private var nextRetry: Instant?

  init(_ journal: Journal, _ name: String, isDurable: Bool = false) {
    self.journal = journal
    self.name = name
    self.isDurable = isDurable
  }

  /// The lines of earlier runs.
  func read() -> [Line] {
    let lines: [ArraySlice<UInt8>] = journal.lines(of: name) ?? []
    count = lines.count
    return lines.compactMap(Line.init(line:))
  }

  /// The next `save` writes it.
  func add(_ line: Line) { unsaved.append(line) }
  var unsavedCount: Int { unsaved.count }

  /// - Parameter current: all lines that still count, the unsaved ones too.
  func save(_ current: [Line], now: Instant) {
    let failed: Int = failures.value
    let retries: Bool = failed > 0 && now >= nextRetry ?? now
    guard retries || !unsaved.isEmpty else { return }
    let added: [Line] = exchange(&unsaved, with: [])
    let path: String = journal.path(name)
    guard retries || count + added.count > 2 * current.count + Limits.Events.waitingWrites else {
      count += added.count
      return journal.post(failures: failures) { [isDurable] in
        try Self.append(added, to: path, on: $0, syncs: isDurable)
      }
    }
    failures.add(-failed)
    (count, nextRetry) = (current.count, now + Limits.Events.retryInterval)
    journal.post(failures: failures) { try $0.writeAtomically(Self.text(current), to: path) }
  }

  func sync() {
    journal.post { [path = journal.path(name)] in try Self.append([], to: path, on: $0, syncs: true) }
  }

  private static func append(_ lines: [Line], to path: String, on disk: any Disk, syncs: Bool) throws {
    let file: any DiskFile = try disk.open(path, .create)
    defer { file.close() }
    try file.write(text(lines), at: file.size())
    if syncs { try file.sync() }
  }

  /// The break comes before each line, so that a line never continues a torn one.
  private static func text(_ lines: [Line]) -> Bytes { lines.flatMap { "\n".bytes + $0.journalLine } }
}
