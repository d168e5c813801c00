import EtcdPlatform

/// Messages from any thread to an event loop. The first one wakes the loop. As with a `Mailbox`, senders must limit what they post.
package struct Inbox<Message: Sendable>: Sendable {
  package let wake: Wake
  let mailbox: Mailbox<Message>

  /// Several inboxes may share a `wake`. Its owner then watches it, and calls `takeAll` on each of them.
  package init(wake: Wake = Wake()) {
    self.wake = wake
    mailbox = Mailbox { wake.signal() }
  }

  package func post(_ message: Message) { mailbox.post(message) }

  package func takeAll() -> [Message] { mailbox.takeAll() }

  /// Runs `receive` on the loop for each message, as long as the returned watch is kept.
  package func watch(on loop: EventLoop, _ receive: @escaping (Message) -> Void) -> WakeWatch {
    wake.watch(on: loop) { for message in mailbox.takeAll() { receive(message) } }
  }
}
