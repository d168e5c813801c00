/// Flags of etcd 3.5 and 3.6 whose features are not built. Enabling such a feature stops the start. Flags that only tune one are
/// accepted with a warning, because templates set them while the feature is off, where etcd ignores them too.
extension MemberFlag {
  static let unbuiltFlags: [MemberFlag] = [
    MemberFlag(
      "experimental-txn-mode-write-with-shared-buffer", .bool(\.unbuilt["shared-buffer", or: false]), "true",
      .unbuilt, support: .unsupported("the store has no such buffer; remove the flag"), ""),
    MemberFlag(
      "experimental-enable-distributed-tracing", .bool(\.unbuilt["tracing", or: false]), "false", .unbuilt,
      support: .unsupported(noTraces), nameSince36: "enable-distributed-tracing", ""),
    tracing("distributed-tracing-address", .text(\.unbuilt["address", or: ""]), "localhost:4317"),
    tracing("distributed-tracing-service-name", .text(\.unbuilt["service-name", or: ""]), "etcd"),
    tracing("distributed-tracing-instance-id", .text(\.unbuilt["instance-id", or: ""]), ""),
    tracing("distributed-tracing-sampling-rate", .int(\.unbuilt["sampling-rate", or: 0]), "0"),
  ]

  private static let noTraces =
    "the member sends no traces; use --access-log or --warning-unary-request-duration to log request durations"

  /// - Parameter name: as in etcd 3.6. In 3.5 it begins with `experimental-`.
  private static func tracing(_ name: String, _ kind: Flag<Settings>.Kind, _ standard: String) -> MemberFlag {
    MemberFlag(
      "experimental-" + name, kind, standard, .unbuilt, support: .noEffect("distributed tracing is off"),
      nameSince36: name, "")
  }
}
