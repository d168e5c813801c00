/// Flags of etcd 3.5 and 3.6 whose features are not built. They accept their defaults, and refuse the start otherwise.
extension MemberFlag {
  static let unbuiltFlags: [MemberFlag] = [
    switched(
      "experimental-txn-mode-write-with-shared-buffer", true,
      "the store has no such buffer; leave the flag out"),
    switched(
      "experimental-enable-distributed-tracing", nameSince36: "enable-distributed-tracing", false, noTraces),
    text(
      "experimental-distributed-tracing-address", nameSince36: "distributed-tracing-address", "localhost:4317",
      noTraces),
    text(
      "experimental-distributed-tracing-service-name", nameSince36: "distributed-tracing-service-name", "etcd",
      noTraces),
    text(
      "experimental-distributed-tracing-instance-id", nameSince36: "distributed-tracing-instance-id", "",
      noTraces),
    MemberFlag(
      "experimental-distributed-tracing-sampling-rate",
      .int(\.unbuilt["distributed-tracing-sampling-rate", or: 0]), "0", .unbuilt,
      support: .unsupported(noTraces),
      nameSince36: "distributed-tracing-sampling-rate", ""),
  ]

  private static let noTraces =
    "the member sends no traces; --access-log and --warning-unary-request-duration tell how long calls take"

  private static func text(
    _ name: String, nameSince36: String, _ standard: String, _ reason: String
  ) -> MemberFlag {
    MemberFlag(
      name, .text(\.unbuilt[name, or: ""]), standard, .unbuilt, support: .unsupported(reason),
      nameSince36: nameSince36, "")
  }

  private static func switched(
    _ name: String, nameSince36: String? = nil, _ standard: Bool, _ reason: String
  ) -> MemberFlag {
    MemberFlag(
      name, .bool(\.unbuilt[name, or: false]), String(standard), .unbuilt, support: .unsupported(reason),
      nameSince36: nameSince36, "")
  }
}
