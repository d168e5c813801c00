/// Flags of etcd 3.5 and 3.6 whose features are not built. They accept their defaults, and refuse the start otherwise.
extension MemberFlag {
  static let unbuiltFlags: [MemberFlag] = [
    MemberFlag(
      "experimental-txn-mode-write-with-shared-buffer", .bool(\.unbuilt["shared-buffer", or: false]), "true",
      .unbuilt, support: .unsupported("the store has no such buffer; leave the flag out"), ""),
    tracing("enable-distributed-tracing", .bool(\.unbuilt["tracing", or: false]), "false"),
    tracing("distributed-tracing-address", .text(\.unbuilt["address", or: ""]), "localhost:4317"),
    tracing("distributed-tracing-service-name", .text(\.unbuilt["service-name", or: ""]), "etcd"),
    tracing("distributed-tracing-instance-id", .text(\.unbuilt["instance-id", or: ""]), ""),
    tracing("distributed-tracing-sampling-rate", .int(\.unbuilt["sampling-rate", or: 0]), "0"),
  ]

  private static let noTraces =
    "the member sends no traces; --access-log and --warning-unary-request-duration tell how long calls take"

  /// - Parameter name: as in etcd 3.6. In 3.5 it begins with `experimental-`.
  private static func tracing(_ name: String, _ kind: Flag<Settings>.Kind, _ standard: String) -> MemberFlag {
    MemberFlag(
      "experimental-" + name, kind, standard, .unbuilt, support: .unsupported(noTraces), nameSince36: name, "")
  }
}
