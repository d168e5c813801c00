// JoinSecret: reads `--join-secret-file`, and signs messages with it. Members and `etcdctl` share it.

/// Why a process with `--join`, or a command for one, cannot go on.
package struct JoinFailure: Error, CustomStringConvertible {
  package let description: String
  package init(_ description: String) { self.description = description }
}
