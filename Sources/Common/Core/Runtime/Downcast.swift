/// Converts an object to its exact class, and stops the process if it has another. Unlike `as!`, it needs only one comparison.
@inlinable @inline(__always)
package func downcast<Target: AnyObject>(_ object: AnyObject, to _: Target.Type) -> Target {
  invariant(
    ObjectIdentifier(type(of: object)) == ObjectIdentifier(Target.self), "an object has an unexpected class")
  return unsafeDowncast(object, to: Target.self)
}
