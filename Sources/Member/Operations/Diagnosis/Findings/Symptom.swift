/// A finding as a check produces it: values only. The `Renderer` turns it into a `Finding`.
package struct Symptom: Hashable, Sendable {
  package var condition: Condition
  /// The member's name; empty if the condition concerns the whole cluster or the process that logs it.
  package var member: String
  /// In the order in which an operator should try them.
  package var remedies: [Remedy]
  /// The remaining failure tolerance, if the condition bears on it.
  var failureTolerance: Int?

  /// Remedies that are nil are left out.
  package init(_ condition: Condition, member: String = "", remedies: [Remedy?] = []) {
    (self.condition, self.member, self.remedies) = (condition, member, remedies.compactMap(\.self))
  }

  init(reported finding: Finding) { self.init(.reported(finding), member: finding.member) }
}
