import EtcdBase
import EtcdMemoryStore
import EtcdReplica
import EtcdStateMachine
import EtcdWAL
import EtcdWire

// The threads beside the loop: the disk thread and the commit thread of the store. They work in world time: their work happens
// at the end of the time it takes, or half of it when the process dies meanwhile.

extension SimulatedMember {
  func post(_ task: DiskTask) {
    if host.isWitness { RoleChecker.checkKeepsNoKeys(task, of: name) }
    queuedTasks.append(task)
    beginDiskWork()
  }

  private func beginDiskWork() {
    guard currentTasks.isEmpty, !queuedTasks.isEmpty else { return }
    swap(&currentTasks, &queuedTasks)
    let time = Int64(80_000 + world.random.below(400_000)) * host.diskSlowness
    world.agenda.add(.diskDone(host: host.place, process: process), at: world.now + time)
  }

  /// The disk thread has done the tasks that it took.
  func finishDiskWork() {
    if host.isDiskHanging { return retry(.diskDone(host: host.place, process: process)) }
    if let failure = host.diskFailure {
      disk.fail(after: failure.after, code: failure.code)
      host.diskFailure = nil
    }
    var tasks: [DiskTask] = []
    swap(&tasks, &currentTasks)
    _ = logWriter.perform(tasks)
    var done: [DiskReport] = []
    swap(&done, &reports)
    for report in done {
      if case .failed(let reason) = report {
        expect(disk.hasFailed || disk.isDead, "\(name): the log cannot be written: \(reason)")
        world.count(.stoppedByDisk)
        // The thread ends at a failure.
        queuedTasks = []
        return world.kill(host, losesPower: world.random.below(2) == 0)
      }
      handle(report)
    }
    beginDiskWork()
    wake()
  }

  private func retry(_ event: Event) { world.agenda.add(event, at: world.now + 50_000_000) }

  private func handle(_ report: DiskReport) {
    switch report {
    case .written(let batch, let taskCount, let work):
      replica.written(through: batch, taskCount: taskCount, byteCount: work.bytes)
    case .snapshotSaved(let index, _):
      replica.snapshotSaved(index: index, now: now)
      world.count(.snapshotSaved)
      host.receivedStores = host.receivedStores.filter { $0.key >= index }
      if world.random.below(4) == 0 {
        post(.purge(logs: world.plan.keptFiles, snapshots: world.plan.keptFiles))
      }
    case .snapshotLeftOut(let index, let reason): replica.snapshotLeftOut(index: index, reason: reason)
    case .progressed: replica.diskProgressed()
    case .probingStore: replica.probeReachedStore()
    case .probed(let failure): replica.probed(failure: failure)
    case .logSpace, .failed: break
    }
  }

  // MARK: The store

  /// Keeps the commit thread going; the end of each turn.
  func driveCommits() {
    if backend.isCommitting, !isCommitScheduled {
      isCommitScheduled = true
      let time = Int64(500_000 + world.random.below(8_000_000)) * host.diskSlowness
      world.agenda.add(.commitDone(host: host.place, process: process), at: world.now + time)
    }
    if backend.pendingOperations > 0, !isSealScheduled {
      isSealScheduled = true
      world.agenda.add(.seal(host: host.place, process: process), at: world.now + host.span(100_000_000))
    }
  }

  func sealDue() {
    isSealScheduled = false
    backend.seal()
    driveCommits()
  }

  func commitDone() {
    if host.isDiskHanging { return retry(.commitDone(host: host.place, process: process)) }
    isCommitScheduled = false
    backend.completeCommit()
    backend.reapCommit()
    replica.committed()
    wake()
  }
}
