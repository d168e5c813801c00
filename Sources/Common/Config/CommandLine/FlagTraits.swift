/// What a flag of a server means beyond its value.
package struct FlagTraits: OptionSet, Sendable {
  package let rawValue: UInt16

  package init(rawValue: UInt16) { self.rawValue = rawValue }

  /// A reload of a proxy applies it.
  package static let reloads: FlagTraits = FlagTraits(rawValue: 1)
  /// A reload of a member applies it too.
  package static let reloadsInMember: FlagTraits = [.reloads, FlagTraits(rawValue: 2)]
  /// A reload of a proxy opens the log again for it.
  package static let reopensLog: FlagTraits = [.reloads, FlagTraits(rawValue: 4)]
  /// It limits who may do what, so a flag before it that lacks its value must not consume it.
  static let restricts: FlagTraits = FlagTraits(rawValue: 8)
  /// Its default would expose more keys, allow writes, or select another cluster, so a reload does not revert to that by omission.
  static let guarded: FlagTraits = [.restricts, FlagTraits(rawValue: 16)]
  /// It has a meaning with `etcd proxy --tcp`, which sees no requests.
  static let tcp: FlagTraits = FlagTraits(rawValue: 32)
  /// It applies only to a port with TLS.
  static let listenerTLS: FlagTraits = [.restricts, FlagTraits(rawValue: 64)]
  /// It says what to do with the settings, and is no setting itself.
  static let startup: FlagTraits = [.restricts, .tcp, FlagTraits(rawValue: 128)]
  /// A list whose items may begin or end with a space, such as the parts of the common name `Example, Inc.`
  static let keepsSpaces: FlagTraits = FlagTraits(rawValue: 256)
}
