import EtcdBase
import EtcdDiagnosis
import EtcdDisk
import EtcdEvent
import EtcdMonitoring
import EtcdPlatform

/// Lists the data that a running member has set aside. It reads on the journal thread, so that a stalled disk does not block the event loop.
final class SetAsideCopies {
  private struct Copy: Sendable {
    var path: String
    var loss: LostWrites.Loss?
  }

  private var copies: [Copy]
  private let directory: DataDirectory
  private let journal: Journal
  private let listings: Mailbox<[Copy]> = Mailbox()
  private let failures: AtomicCount = AtomicCount()
  private var isListing: Bool = false

  init(_ directory: DataDirectory, _ journal: Journal) {
    (self.directory, self.journal) = (directory, journal)
    copies = Self.list(localDisk.value, directory, beside: nil)
  }

  var countWithLostWrites: Int { copies.count { $0.loss != nil } }

  func findings(member: String, _ etcdctl: EtcdctlCall) -> [Finding] {
    func deletion(_ path: String) -> Remedy { .run(.deleteCopy(member: member, name: lastPart(of: path))) }
    let losses = copies.compactMap { copy in
      copy.loss.map {
        Finding(
          join: .writesSetAside(revisions: $0.revisions, path: copy.path, isCertain: $0.isCertain),
          member: member,
          remedies: [
            .readCopy(path: copy.path), .run(.restoreCopy(name: lastPart(of: copy.path))), deletion(copy.path),
          ], etcdctl: etcdctl)
      }
    }
    let others = copies.filter { $0.loss == nil }.map(\.path)
    guard !others.isEmpty else { return losses }
    return losses + [
      Finding(
        join: .dataSetAside(paths: others), member: member, remedies: others.map(deletion), etcdctl: etcdctl)
    ]
  }

  /// Compares new copies with the history, and notices those that an operator has deleted. None is added while the member runs.
  func refresh(beside history: History?) {
    for listing in listings.takeAll() { (copies, isListing) = (listing, false) }
    if failures.value > 0 {
      failures.add(-1)
      isListing = false
    }
    guard !copies.isEmpty, !isListing else { return }
    isListing = true
    journal.post(failures: failures) { [directory, listings] disk in
      listings.post(Self.list(disk, directory, beside: history))
    }
  }

  private static func list(_ disk: any Disk, _ directory: DataDirectory, beside history: History?) -> [Copy] {
    JoinFiles(disk, directory).copies.map {
      Copy(path: $0, loss: try? LostWrites(disk, DataDirectory($0)).loss(beside: history))
    }
  }
}
