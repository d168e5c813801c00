/// Messages between a loop and a thread with a loop of its own.
package struct ThreadMailboxes<Task: Sendable, Report: Sendable>: Sendable {
  package let toThread: Inbox<Task> = Inbox()
  package let toLoop: Inbox<Report>

  package init(loopWake: Wake = Wake()) { toLoop = Inbox(wake: loopWake) }
}
