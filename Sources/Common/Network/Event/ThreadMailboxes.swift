import EtcdPlatform

/// Messages between a loop and a thread with a loop of its own. The first message for a side wakes it.
package struct ThreadMailboxes<Task: Sendable, Report: Sendable>: Sendable {
  package let toThread: Mailbox<Task>
  package let toLoop: Mailbox<Report>
  /// Wakes the thread.
  package let wake: Wake

  package init(loopWake: Wake) {
    let wake = Wake()
    self.wake = wake
    toThread = Mailbox { wake.signal() }
    toLoop = Mailbox { loopWake.signal() }
  }
}
