import EtcdBase
import EtcdDiagnosis

/// A proxy's response at `/proxy/tenants`, in the formats of `tenant list`.
struct TenantReport {
  /// The response, with null for usage that is not measured. Fields of later releases are kept.
  let json: JSONValue
  private let tenants: [JSONValue]

  /// The fields that come from the members. The proxy counts everything else itself.
  private static let measuredFields: [String] = ["bytes", "keys", "leases"]

  /// Nil if `page` is not a list of tenants.
  init?(_ page: JSONValue) {
    guard let listed = page["tenants"]?.array, listed.allSatisfy({ $0["name"]?.string != nil }) else {
      return nil
    }
    tenants = listed.map { $0["isMeasured"]?.bool == true ? $0 : $0.setting(Self.measuredFields, to: .null) }
    json = page.setting(["tenants"], to: .array(tenants))
  }

  /// Why the usage cannot be relied on; nil if it can.
  var problem: String? {
    if let reason = json["problem"]?.string, !reason.isEmpty {
      return "usage is unknown or out of date: " + reason
    }
    let unmeasured: Int = tenants.count { $0["isMeasured"]?.bool != true }
    return unmeasured == 0 ? nil : "usage is unknown for \(unmeasured) of \(tenants.count) tenants"
  }

  static let header: [String] = [
    "name", "prefix", "access", "size", "keys", "leases", "watches", "write limit", "queued", "rejected",
  ]

  var rows: [[String]] { tenants.map(Self.row) }

  private static func row(_ tenant: JSONValue) -> [String] {
    func text(_ field: String) -> String { ClusterEvent.printable(tenant[field]?.string ?? "") }
    func number(_ field: String) -> String { tenant[field]?.int64?.description ?? "unknown" }
    let owner: String = text("sameKeysAs")
    let writeLimit: Int64 = tenant["writeBytesPerSecond"]?.int64 ?? 0
    return [
      text("name"), owner.isEmpty ? text("prefix") : "\(text("prefix")) (of \(owner))",
      tenant["isReadOnly"]?.bool == true ? "readonly" : "readwrite",
      usage(tenant["bytes"], of: tenant["maxBytes"], format: sizeText),
      usage(tenant["keys"], of: tenant["maxKeys"]), usage(tenant["leases"], of: tenant["maxLeases"]),
      usage(tenant["watches"], of: tenant["maxWatches"]),
      writeLimit > 0 ? "\(sizeText(writeLimit))/s" : "none", number("queued"), number("rejected"),
    ]
  }

  /// `3 of 4 (75%)`, or `3` without a limit. The percentage is rounded down, so 100% means that the limit is reached.
  private static func usage(
    _ used: JSONValue?, of limit: JSONValue?, format: (Int64) -> String = { String($0) }
  ) -> String {
    let amount: String = used?.int64.map(format) ?? "unknown"
    guard let limit = limit?.int64, limit > 0 else { return amount }
    let percentage: String = used?.int64.map { " (\(Int128($0) * 100 / Int128(limit))%)" } ?? ""
    return "\(amount) of \(format(limit))\(percentage)"
  }
}

extension JSONValue {
  /// This object with another value in these fields.
  fileprivate func setting(_ names: [String], to value: JSONValue) -> JSONValue {
    .object((members ?? []).map { names.contains($0.name) ? Member($0.name, value) : $0 })
  }
}
