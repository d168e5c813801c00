import EtcdBase
import EtcdDisk
import EtcdPlatform
import EtcdWAL

/// Makes the test writes of health checks. On the WAL's thread, they would delay entries and votes by an fsync.
final class ProbeThread {
  /// Each request carries the fault that the WAL's thread has found in its own files, if any.
  private let requests: Mailbox<String?> = Mailbox()
  private let thread: Thread

  init(_ disk: any Disk, wal: String, store: String, report: @escaping @Sendable (DiskReport) -> Void) {
    thread = Thread(name: "etcd-probe") { [requests, disk = TransferBox(disk)] in
      while let faults = requests.waitForAll() {
        // A start removes files with these names.
        var failure = (faults.last ?? nil) ?? Self.write(wal + "/probe.tmp", disk.value, syncs: true)
        let isSeparate = FileInUse(wal)?.device != FileInUse(store)?.device
        if failure == nil, isSeparate { report(.probingStore) }
        failure = failure ?? Self.write(store + "/db.tmp.probe", disk.value, syncs: isSeparate)
        report(.probed(failure: failure))
      }
    }
  }

  func request(walFault: String?) { requests.post(walFault) }

  func finish() {
    requests.close()
    thread.join()
  }

  /// Returns the failure. A lack of space or of descriptors is no fault of the disk.
  private static func write(_ path: String, _ disk: any Disk, syncs: Bool) -> String? {
    defer { try? disk.remove(path) }
    do throws(DiskError) {
      if syncs { try disk.write([0], to: path) } else { try disk.open(path, .create).close() }
    } catch { return error.isDeviceFault ? "\(error)" : nil }
    return nil
  }
}
