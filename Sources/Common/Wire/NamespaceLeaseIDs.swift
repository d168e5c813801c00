import EtcdBase

/// The lease IDs of an isolated namespace or a tenant. Their upper bits are a checksum of its prefix, and the others are random. Changing
/// this layout would orphan running leases.
package enum NamespaceLeaseIDs: Int64, CaseIterable, Sendable {
  case namespace = 40
  /// A tenant's checksum has 31 bits. With 23, one in 17 files with a thousand tenants would contain a collision.
  case tenant = 32

  package var randomBits: Int64 { rawValue }

  /// The upper bits are never zero, so that the small IDs that people choose by hand belong to no namespace.
  ///
  /// - Parameter checksum: the CRC-32C of the prefix.
  package func range(checksum: UInt32) -> ClosedRange<Int64> {
    let first: Int64 = (Int64(checksum) % (Int64.max >> randomBits) + 1) << randomBits
    return first...(first | (1 << randomBits - 1))
  }

  /// True if these are the IDs of a namespace or a tenant that contains the key.
  package static func belong(_ ids: ClosedRange<Int64>, toPrefixOf key: Bytes) -> Bool {
    var checksum: CRC32C = CRC32C()
    for byte in key.prefix(Limits.Auth.namespaceBytes) {
      checksum.update([byte])
      if allCases.contains(where: { $0.range(checksum: checksum.value) == ids }) { return true }
    }
    return false
  }
}
