// JoinSecret: reads `--join-secret-file`, and signs messages with it. Members and `etcdctl` share it.
//
// It opens no connection and imports no part of a member, so that `etcdctl` does not link one.

/// Why a process with `--join`, or a command for one, cannot go on.
package struct JoinFailure: Error, CustomStringConvertible {
  package let description: String
  package init(_ description: String) { self.description = description }
}
