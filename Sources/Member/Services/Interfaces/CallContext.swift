/// What a proxy attaches to a `ServerCall`. The call owns it until it finishes.
package protocol CallContext: AnyObject {
  /// The length of the client's namespace, which replies from a store leave out of each key.
  var hiddenKeyBytes: Int { get }
  /// Called once, however the call has ended.
  func callFinished()
}
