import EtcdBase
import EtcdMVCC
import EtcdStateMachine
import EtcdWire

/// A LeaseTimeToLiveResponse without its header. It stays encoded: an array of a million keys would stop the loop.
package struct EncodedLease {
  private static let headerTag: UInt32 = 1 << 3 | 2
  private static let keyTag: UInt32 = 5 << 3 | 2
  private let fields: Bytes

  /// - Parameter store: has the keys, if they are wanted.
  package init(_ lease: LeaseTimeToLiveResponse, keysIn store: Store? = nil) {
    var output: ByteWriter = ByteWriter()
    lease.append(to: &output)
    store?.forEachKey(of: LeaseID(lease.id)) { key in
      output.append(UInt8(Self.keyTag))
      output.append(varint: UInt64(key.count))
      output.append(key)
    }
    fields = output.bytes
  }

  /// Reads a leader's LeaseInternalResponse. Its only field is the lease, with the tag that a header has.
  package init(internalResponse: Bytes) throws(DecodeError) {
    fields = try internalResponse.withSpan { bytes throws(DecodeError) in
      var outer: WireReader = WireReader(bytes)
      guard try outer.tag() == Self.headerTag else { throw .illegalTag }
      let lease: ByteSpan = try outer.raw()
      var reader: WireReader = WireReader(lease)
      guard try reader.tag() == Self.headerTag else { return Bytes(lease) }
      _ = try reader.raw()
      return Bytes(lease.extracting(last: reader.remaining))
    }
    try forEachKey { _ in }
  }

  /// With an empty header, as Go's leaders send it.
  package var internalResponse: Bytes {
    var output: ByteWriter = ByteWriter()
    output.append(UInt8(Self.headerTag))
    output.append(varint: UInt64(2 + fields.count))
    return output.bytes + response(ResponseHeader())
  }

  package func response(_ header: ResponseHeader) -> Bytes {
    LeaseTimeToLiveResponse(header: header).encoded() + fields
  }

  package func checkKeys(readableBy user: Credential, _ auth: AuthStore) throws(RPCStatus) {
    // One check is enough for root, and for a user who may read everything.
    if (try? auth.checkRead(user, key: [0], rangeEnd: RangeEnd.open)) != nil { return }
    var refusal: RPCStatus?
    try? forEachKey { key in
      guard refusal == nil else { return }
      do throws(RPCStatus) { try auth.checkRead(user, key: Bytes(key), rangeEnd: []) } catch { refusal = error }
    }
    if let refusal { throw refusal }
  }

  private func forEachKey(_ visit: (ByteSpan) -> Void) throws(DecodeError) {
    try fields.withSpan { bytes throws(DecodeError) in
      var reader: WireReader = WireReader(bytes)
      while case let tag = try reader.tag(), tag != 0 {
        if tag == Self.keyTag { visit(try reader.raw()) } else { try reader.skip(tag) }
      }
    }
  }
}
