/// What a child shares with this process.
package struct ChildTraits: OptionSet, Sendable {
  package let rawValue: Int32
  package init(rawValue: Int32) { self.rawValue = rawValue }

  // spawn.c has the same numbers.

  /// A session of its own, which signals from the terminal do not reach. A mere process group would be stopped when it reads the terminal.
  package static let ownSession = ChildTraits(rawValue: 1 << 0)
  /// The kernel kills the child when the thread that has started it exits. With `ownSession`, it kills the whole process group.
  package static let diesWithParent = ChildTraits(rawValue: 1 << 1)
  /// It also gets the descriptors that this process has inherited, as a shell's `3< file` and `<(command)` need.
  package static let keepsDescriptors = ChildTraits(rawValue: 1 << 2)
  /// It starts with the `HeldSignals` blocked.
  package static let holdsSignals = ChildTraits(rawValue: 1 << 3)
  package static let keepsCredentials = ChildTraits(rawValue: 1 << 4)
  /// It is the reason for which this process runs, so this process adopts orphans, and counts them as its descendants.
  package static let ownsOrphans = ChildTraits(rawValue: 1 << 5)
  /// Its process group is killed when it exits. Needs `ownSession`.
  package static let leavesNothing = ChildTraits(rawValue: 1 << 6)
  /// This process may be a member or a proxy, so the credentials in `ETCD_` variables are ours too.
  package static let ofServer = ChildTraits(rawValue: 1 << 7)

  /// The command of `lock` or `watch`. It keeps the terminal and, as in Go, the whole environment.
  package static let foreground: ChildTraits = [
    .diesWithParent, .keepsDescriptors, .keepsCredentials, .ownsOrphans,
  ]
  /// The service of `register`.
  package static let service: ChildTraits = [.ownSession, .diesWithParent, .keepsDescriptors, .ownsOrphans]
  /// A command that may start a daemon, as one that restarts a server does.
  package static let task: ChildTraits = [.ownSession, .diesWithParent]
  /// A command that runs again and again, and whose leftovers would pile up.
  package static let check: ChildTraits = [.ownSession, .diesWithParent, .leavesNothing]
  /// This program or its next version, with our configuration.
  package static let ownProgram: ChildTraits = [.holdsSignals, .keepsCredentials]
}
