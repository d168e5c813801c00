import EtcdBackend
import EtcdBase
import EtcdDisk
import EtcdMemoryStore
import Glibc

/// Appends the commits of a simulated store to its file, in the background. As LMDB's commit thread does, it waits on a full disk, and ends
/// the process after any other error.
final class CommitThread: MemoryStore.Committer {
  private let file: any DiskFile
  private var length: Int
  private var thread: SimulatedThread?
  private var isClosing: Bool = false

  init(_ file: any DiskFile, length: Int) {
    self.file = file
    self.length = length
  }

  func begin(_ writes: [MemoryStore.Write], of store: MemoryStore) {
    world.accidents?.willCommit(store, on: SimulatedThread.current.process.machine)
    let record = StoreJournal.record(of: writes)
    thread = SimulatedThread.current.process.spawn { [self] in
      while let error = append(record) {
        guard error.code == ENOSPC else {
          SimulatedThread.current.process.exit(because: "a commit has failed: \(error)")
        }
        store.shortage = .failed(call: "write", path: file.path, code: ENOSPC)
        guard !isClosing else { return }
        sleep(.milliseconds(100))
      }
      length += record.count
      store.shortage = nil
      store.completeCommit()
    }
  }

  private func append(_ record: Bytes) -> DiskError? {
    do throws(DiskError) {
      try file.write(record, at: length)
      try file.syncData()
      return nil
    } catch { return error }
  }

  func awaitCommit(isClosing: Bool) {
    self.isClosing = isClosing
    thread.take()?.join()
  }

  func close() { file.close() }

  func awaitProcessor() { sleep(SimulatedThread.current.process.machine.applyTime) }
}
