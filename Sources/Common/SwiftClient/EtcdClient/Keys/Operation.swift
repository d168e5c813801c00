#if canImport(FoundationEssentials)
  import FoundationEssentials
#else
  import Foundation
#endif

extension Etcd {
  /// A step of a transaction.
  public struct Operation: Sendable {
    private enum Kind: Sendable {
      case read(KeyRange, ReadOptions)
      /// The request lacks its key.
      case put(Bytes, Etcdserverpb_PutRequest)
      case delete(KeyRange, returnsPrevious: Bool)
      case transaction(Transaction)
    }

    private let kind: Kind

    /// Reads a key.
    public static func get(_ key: some BytesConvertible) -> Operation { read(.key(key)) }

    /// Reads a range.
    public static func read(_ range: KeyRange, options: ReadOptions = ReadOptions()) -> Operation {
      Operation(kind: .read(range, options))
    }

    /// Sets the value and the lease of a key.
    public static func put(
      _ key: some BytesConvertible, _ value: some BytesConvertible, lease: LeaseID? = nil,
      returnsPrevious: Bool = false
    ) -> Operation {
      var request = Etcdserverpb_PutRequest()
      (request.value, request.lease, request.prevKv) = (
        value.etcdBytes.data, lease?.rawValue ?? 0, returnsPrevious
      )
      return Operation(kind: .put(key.etcdBytes, request))
    }

    /// Sets the value of an existing key, and keeps its lease.
    public static func setValue(of key: some BytesConvertible, to value: some BytesConvertible) -> Operation {
      var request = Etcdserverpb_PutRequest()
      (request.value, request.ignoreLease) = (value.etcdBytes.data, true)
      return Operation(kind: .put(key.etcdBytes, request))
    }

    /// Sets the lease of an existing key, and keeps its value.
    public static func setLease(of key: some BytesConvertible, to lease: LeaseID?) -> Operation {
      var request = Etcdserverpb_PutRequest()
      (request.lease, request.ignoreValue) = (lease?.rawValue ?? 0, true)
      return Operation(kind: .put(key.etcdBytes, request))
    }

    /// Deletes a key.
    public static func delete(_ key: some BytesConvertible, returnsPrevious: Bool = false) -> Operation {
      delete(range: .key(key), returnsPrevious: returnsPrevious)
    }

    /// Deletes a range.
    public static func delete(range: KeyRange, returnsPrevious: Bool = false) -> Operation {
      Operation(kind: .delete(range, returnsPrevious: returnsPrevious))
    }

    /// Nests a transaction.
    public static func transaction(
      if conditions: [Condition], then success: [Operation], else failure: [Operation] = []
    ) -> Operation {
      Operation(kind: .transaction(Transaction(conditions: conditions, success: success, failure: failure)))
    }

    var writes: Bool {
      switch kind {
      case .read: false
      case .put, .delete: true
      case .transaction(let nested): nested.writes
      }
    }

    func encoded(in keySpace: KeySpace) throws -> Etcdserverpb_RequestOp {
      var operation = Etcdserverpb_RequestOp()
      switch kind {
      case .read(let range, let options): operation.requestRange = try options.request(for: range, in: keySpace)
      case .put(let key, var request):
        request.key = try keySpace.encode(key)
        operation.requestPut = request
      case .delete(let range, let returnsPrevious):
        var request = Etcdserverpb_DeleteRangeRequest()
        (request.key, request.rangeEnd) = try keySpace.encode(range)
        request.prevKv = returnsPrevious
        operation.requestDeleteRange = request
      case .transaction(let nested): operation.requestTxn = try nested.encoded(in: keySpace)
      }
      return operation
    }
  }
}
