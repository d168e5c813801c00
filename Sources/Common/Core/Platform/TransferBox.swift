/// Moves a value that is not `Sendable` to another thread. The sender must not use it afterwards.
///
/// For values that are created on one thread and then belong to another: the loop thread opens the log, and the disk thread uses
/// it.
package struct TransferBox<Value>: @unchecked Sendable {
  // `@unchecked` is safe only if the sender keeps this rule.
  package let value: Value
  package init(_ value: Value) { self.value = value }
}
