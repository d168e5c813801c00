import EtcdBase
import EtcdConfig
import EtcdPlatform
import EtcdPolicy
import EtcdSettings
import EtcdUpstream

/// The validated content of `--tenants-file`.
package struct TenantsFile: Sendable {
  /// In all limits, 0 means none.
  struct Entry: Sendable {
    var name: String
    var users: [String] = []
    /// With `sameKeysAs`, the prefix and the quota are copies of that tenant's.
    var prefix: Bytes = []
    var quota: Amount = Amount()
    var sameKeysAs: String?
    var isReadOnly: Bool = false
    var maxWatches: Int = 0
    var writeBytesPerSecond: Int = 0
    var weight: Int = 1
  }

  private(set) var entries: [Entry] = []
  /// These users may list all tenants.
  private(set) var admins: [String] = ["root"]

  /// May block. An error names the file, the line and the reason.
  package static func read(_ path: String) throws(ProxyFailure) -> TenantsFile {
    let (bytes, failure) = PipedFiles.read(path, limit: Limits.Input.configFileBytes + 1)
    if let failure { throw ProxyFailure("cannot read the tenants file: \(failure)") }
    do throws(YAMLFailure) { return try TenantsFile(bytes) } catch {
      throw ProxyFailure("\(path): \(error.text)")
    }
  }

  init(_ bytes: Bytes) throws(YAMLFailure) {
    let root = try YAMLNode.root(of: bytes)
    let top = try root.fields(["admins", "tenants"])
    guard let nodes = try top["tenants"]?.items() else { throw root.problem("the key tenants is missing") }
    if nodes.count > Limits.Tenants.count {
      throw nodes[Limits.Tenants.count].problem("there are more than \(Limits.Tenants.count) tenants")
    }
    if let names = top["admins"] { admins = try names.texts() }
    entries = try nodes.map(Self.entry)
    try checkUsers(nodes)
    try resolveNames(nodes)
    try checkPrefixes(nodes)
  }

  // MARK: One tenant

  private static let keySpaceKeys: [String] = ["prefix", "max-bytes", "max-keys", "max-leases"]

  private static func entry(_ node: YAMLNode) throws(YAMLFailure) -> Entry {
    let fields = try node.fields(
      ["name", "users"] + keySpaceKeys + [
        "max-watches", "write-bytes-per-second", "weight", "same-keys-as", "readonly",
      ])
    guard let name = fields["name"] else { throw node.problem("a tenant needs a name") }
    var entry = Entry(name: try name.text())
    guard entry.name.utf8.count <= Limits.Tenants.nameBytes,
      entry.name.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F })
    else {
      throw name.problem("a name has at most \(Limits.Tenants.nameBytes) ASCII characters, and no spaces")
    }
    guard let users = fields["users"] else {
      throw node.problem("the tenant \(entry.name) needs a list of users")
    }
    entry.users = try users.texts()
    entry.isReadOnly = try fields["readonly"]?.flag() ?? false
    entry.maxWatches = try fields["max-watches"]?.count() ?? Limits.Tenants.defaultLeasesAndWatches
    entry.writeBytesPerSecond = try fields["write-bytes-per-second"]?.size() ?? 0
    if let weight = fields["weight"] {
      entry.weight = try weight.count()
      guard (1...Limits.Tenants.weight).contains(entry.weight) else {
        throw weight.problem("weight must be between 1 and \(Limits.Tenants.weight)")
      }
    }
    try readKeySpace(of: &entry, fields, node)
    return entry
  }

  private static func readKeySpace(of entry: inout Entry, _ fields: [String: YAMLNode], _ node: YAMLNode)
    throws(YAMLFailure)
  {
    if let owner = try fields["same-keys-as"]?.text() {
      for key in keySpaceKeys {
        if let field = fields[key] {
          throw field.problem("\(key) cannot be used with same-keys-as; that of \(owner) applies")
        }
      }
      return entry.sameKeysAs = owner
    }
    guard let prefix = fields["prefix"] else {
      throw node.problem("the tenant \(entry.name) needs a prefix or same-keys-as")
    }
    entry.prefix = try prefix.text().bytes
    guard entry.prefix.count <= Limits.Tenants.prefixBytes else {
      throw prefix.problem("a prefix has at most \(Limits.Tenants.prefixBytes) bytes")
    }
    guard entry.prefix[0] != 0 else { throw prefix.problem("keys that begin with a zero byte are reserved") }
    entry.quota = Amount(
      bytes: try fields["max-bytes"]?.size() ?? 0, keys: try fields["max-keys"]?.count() ?? 0,
      leases: try fields["max-leases"]?.count() ?? Limits.Tenants.defaultLeasesAndWatches)
  }

  // MARK: Conflicts between tenants

  private func checkUsers(_ nodes: [YAMLNode]) throws(YAMLFailure) {
    var tenants: [Key: String] = [:]
    for (entry, node) in zip(entries, nodes) {
      for user in entry.users {
        guard let other = tenants.updateValue(entry.name, forKey: Key(user)) else { continue }
        throw node.problem("the user \(goQuoted(user)) already belongs to the tenant \(other)")
      }
    }
  }

  private mutating func resolveNames(_ nodes: [YAMLNode]) throws(YAMLFailure) {
    var named: [String: Entry] = [:]
    for (entry, node) in zip(entries, nodes) where named.updateValue(entry, forKey: entry.name) != nil {
      throw node.problem("the tenant \(entry.name) appears twice")
    }
    for index in entries.indices {
      guard let name = entries[index].sameKeysAs else { continue }
      guard let owner = named[name], owner.sameKeysAs == nil else {
        throw nodes[index].problem(
          "same-keys-as must name a tenant that has a prefix, and \(goQuoted(name)) is none")
      }
      (entries[index].prefix, entries[index].quota) = (owner.prefix, owner.quota)
    }
  }

  private func checkPrefixes(_ nodes: [YAMLNode]) throws(YAMLFailure) {
    func conflict(_ one: Int, _ other: Int, _ relation: String) -> YAMLFailure {
      let (first, second) = (min(one, other), max(one, other))
      let texts = [second, first].map {
        "the prefix \(goQuoted(String(utf8: entries[$0].prefix))) of \(entries[$0].name)"
      }
      return nodes[second].problem(
        "\(texts[0]) \(relation) \(texts[1]) on line \(nodes[first].line); choose another prefix")
    }
    let owners = entries.indices.filter { entries[$0].sameKeysAs == nil }.sorted {
      Key(entries[$0].prefix) < Key(entries[$1].prefix)
    }
    for (outer, inner) in zip(owners, owners.dropFirst())
    where entries[inner].prefix.starts(with: entries[outer].prefix) {
      throw conflict(outer, inner, "overlaps")
    }
    var tags: [Int64: Int] = [:]
    for index in owners {
      guard let other = tags.updateValue(index, forKey: NamespaceLeases(tenant: entries[index].prefix).tag)
      else { continue }
      throw conflict(other, index, "has the same lease checksum as")
    }
  }
}

extension YAMLNode {
  fileprivate func texts() throws(YAMLFailure) -> [String] {
    try items().map { item throws(YAMLFailure) in try item.text() }
  }

  fileprivate func count() throws(YAMLFailure) -> Int {
    guard let count = value.integer(Int.self), count >= 0 else {
      throw invalid("expected a whole number that is not negative")
    }
    return count
  }

  fileprivate func size() throws(YAMLFailure) -> Int {
    guard let size = value.string.flatMap({ Int64($0) ?? parseSize($0) }) ?? value.int64, size >= 0 else {
      throw invalid("expected a number of bytes, or a size such as 500MB or 2GiB")
    }
    return Int(size)
  }
}
