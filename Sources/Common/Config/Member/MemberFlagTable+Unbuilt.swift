/// Flags of etcd 3.5 and 3.6 whose features are not built. Enabling such a feature stops the start.
extension MemberFlag {
  static let unbuiltFlags: [MemberFlag] = [
    MemberFlag(
      "experimental-txn-mode-write-with-shared-buffer", .bool(\.unbuilt["shared-buffer", or: false]), "true",
      .unbuilt, support: .unsupported("the store has no such buffer; remove the flag"), "")
  ]
}
