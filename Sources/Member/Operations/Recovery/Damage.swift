import EtcdBase

/// Why a member needs the state of another one.
package struct Damage: Equatable, Sendable {
  package var reason: String
  /// The log lacks what the member has acknowledged, even if its files can be read.
  package var isLogLost: Bool
  /// The majority that the member's intact copy differs from. Empty if the copy is damaged: any other member may be the source.
  package var sources: [MemberID]

  package init(_ reason: String, isLogLost: Bool = false, sources: [MemberID] = []) {
    self.reason = reason
    self.isLogLost = isLogLost
    self.sources = sources
  }
}
