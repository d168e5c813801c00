import CEtcdLMDB
import CEtcdShim
import Glibc

/// While it exists, each write of LMDB waits for the disk. LMDB writes 64 pages at a time.
///
/// Otherwise a very large commit gives the disk all its pages at once, and a sync of the log waits behind them. LMDB has no option
/// for this, so its descriptor is exchanged. Only the thread that commits may do that.
final class SyncedWrites {
  private var descriptor: Int32 = -1
  private let original: Int32

  /// Nil if the file cannot be opened again. The commit then syncs once at its end, which is just as safe.
  init?(_ environment: LMDBEnvironment) {
    mdb_env_get_fd(environment.handle, &descriptor)
    let synced: Int32 = cshim_open(environment.storePath, O_RDWR | O_DSYNC, 0)
    guard synced >= 0 else { return nil }
    defer { close(synced) }
    var (ours, theirs): (stat, stat) = (stat(), stat())
    // A received snapshot may have taken the file's name.
    guard fstat(descriptor, &ours) == 0, fstat(synced, &theirs) == 0, ours.st_ino == theirs.st_ino else {
      return nil
    }
    original = fcntl(descriptor, F_DUPFD_CLOEXEC, 0)
    guard original >= 0 else { return nil }
    dup2(synced, descriptor)
  }

  deinit {
    guard original >= 0 else { return }
    dup2(original, descriptor)
    close(original)
  }
}
