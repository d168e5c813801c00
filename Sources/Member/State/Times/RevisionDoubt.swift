/// The revisions between which the state of a point in time lies, for a tool that uses the lower one.
package struct RevisionDoubt: CustomStringConvertible {
  private let used: Int64
  private let highest: Int64?

  /// - Parameter highest: nil if there is no upper bound.
  package init(used: Int64, highest: Int64?) { (self.used, self.highest) = (used, highest) }

  package var description: String {
    let subject: String =
      switch highest {
      case nil: "any revisions after \(used)"
      case let highest? where highest > used: "revisions \(used + 1) to \(highest)"
      default: "changes to leases, users or v2 keys after revision \(used)"
      }
    return
      "the state at that time is uncertain: \(subject) may have been written before or after it, and are left out"
  }
}
