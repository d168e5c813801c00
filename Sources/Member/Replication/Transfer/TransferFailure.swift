/// Why a transfer, or one of its requests, has failed.
package struct TransferFailure: Error, CustomStringConvertible {
  package enum Kind: Sendable {
    /// The connection broke, or could not be made.
    case interrupted
    /// No process listens at the address.
    case connectionRefused
    /// No byte has moved for too long.
    case stalled
    /// The receiver's disk is too small.
    case noSpace
    /// The other member does not know the request, or what it sends cannot be decoded.
    case notUnderstood
    /// A refusal, a damaged store, or an error of a disk.
    case other
  }

  package let kind: Kind
  package let description: String

  package init(_ kind: Kind, _ description: String) { (self.kind, self.description) = (kind, description) }

  init(_ description: String) { self.init(.other, description) }

  /// Whether repeating the request may help.
  var isOfNetwork: Bool { [.interrupted, .connectionRefused, .stalled].contains(kind) }
}
