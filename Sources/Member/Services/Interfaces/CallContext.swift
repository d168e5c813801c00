import EtcdWire

/// What a proxy attaches to a `ServerCall`. The call owns it until it finishes.
package protocol CallContext: AnyObject {
  /// The length of the client's namespace, which replies from a store leave out of each key.
  var hiddenKeyBytes: Int { get }
  /// The same for a reply that is not encoded directly from the store.
  func restoreKeys(in reply: inout TxnResponse)
  /// Called once, however the call has ended.
  func callFinished()
}
