/// A reference that does not keep its target alive, for closures that may run after the target has ended.
///
/// Faster than `weak`: after a weak reference, an object's reference counting stays slow for the rest of its life. The target
/// creates this reference and must call `cut` in its `deinit`.
package final class UnownedReference<Target: AnyObject> {
  /// Nil after `cut`.
  package private(set) unowned var target: Target?

  package init(_ target: Target) { self.target = target }

  package func cut() { target = nil }
}
