import EtcdBase
import EtcdEvent
import EtcdMonitoring
import EtcdPlatform
import EtcdStorage

/// Lists the data that a running member has set aside. It reads on the journal thread, so that a stalled disk does not block the event loop.
final class SetAsideCopies {
  private(set) var paths: [String]
  private let directory: DataDirectory
  private let journal: Journal
  private let listings: Mailbox<[String]> = Mailbox()
  private let failures: AtomicCount = AtomicCount()
  private var isListing: Bool = false

  init(_ directory: DataDirectory, _ journal: Journal) {
    (self.directory, self.journal) = (directory, journal)
    paths = JoinFiles(SystemDisk(), directory).copies
  }

  /// Notices the copies that an operator has deleted. None is added while the member runs.
  func refresh() {
    for listing in listings.takeAll() { (paths, isListing) = (listing, false) }
    if failures.value > 0 {
      failures.add(-1)
      isListing = false
    }
    guard !paths.isEmpty, !isListing else { return }
    isListing = true
    journal.post(failures: failures) { [directory, listings] disk in
      listings.post(JoinFiles(disk, directory).copies)
    }
  }
}
