/// Describes a status from waitpid(2), as "exit status 1" or "signal 9". Nil if the process succeeded.
package func failureText(waitStatus status: Int32) -> String? {
  if status == 0 { return nil }
  return status & 0x7F == 0 ? "exit status \(status >> 8 & 0xFF)" : "signal \(status & 0x7F)"
}
