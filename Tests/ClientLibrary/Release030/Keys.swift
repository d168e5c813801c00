import EtcdClient
import Foundation

struct OwnKey: Etcd.BytesConvertible {
  var etcdBytes: Etcd.Bytes { "key/\(1)" }
}

func bytes(_ bytes: Etcd.Bytes) {
  let _: [any Etcd.BytesConvertible] = [bytes, "a", "ab".dropFirst(), Data(), [UInt8](), OwnKey()]
  let _: [Etcd.Bytes] = [Data()].map(Etcd.Bytes.init).sorted()
  let _: (Settings) throws -> Etcd.Bytes = Etcd.Bytes.init(json:)
  exactly((bytes.data, bytes.string, bytes < Etcd.Bytes("a")))((Data, String, Bool).self)
  let _: [(String) -> Etcd.KeyRange] = [
    Etcd.KeyRange.key(_:), Etcd.KeyRange.prefix(_:), Etcd.KeyRange.from(_:),
  ]
  let _: (OwnKey, Data) -> Etcd.KeyRange = Etcd.KeyRange.from(_:to:)
}

func reads(_ etcd: Etcd, key: any Etcd.BytesConvertible) async throws {
  exactly(try await etcd.get(key))(Etcd.KeyValue?.self)
  exactly(try await etcd.read(.all))(Etcd.ReadResult.self)
  let _: (String, Etcd.ReadOptions) async throws -> Etcd.KeyValue? = etcd.get(_:options:)
  let _: (String, Settings.Type) async throws -> Settings? = etcd.get(_:as:)
  let _: (Etcd.KeyRange, Etcd.ReadOptions) async throws -> Etcd.ReadResult = etcd.read(_:options:)
  sequence(of: Etcd.KeyValue.self, etcd.list(prefix: "a"))
  sequence(of: Etcd.KeyValue.self, etcd.list(.all))
  let _: (String, Int64?, Int, Bool) -> _ = etcd.list(prefix:revision:pageSize:keysOnly:)
  let _: (Etcd.KeyRange, Int64?, Int, Bool) -> _ = etcd.list(_:revision:pageSize:keysOnly:)
}

func readOptions() {
  let make = Etcd.ReadOptions.init(
    revision:limit:sortedBy:descending:keysOnly:serializable:createRevisions:modRevisions:)
  var options: Etcd.ReadOptions = .init()
  options.sortedBy = make(1, 1, .key, true, true, true, 1...2, nil).sortedBy
  switch options.sortedBy {
  case .key, .value, .version, .createRevision, .modRevision: break
  }
  let _: WritableKeyPath<Etcd.ReadOptions, Int64?> = \.revision
  let _: WritableKeyPath<Etcd.ReadOptions, Int?> = \.limit
  let _: [WritableKeyPath<Etcd.ReadOptions, Bool>] = [\.descending, \.keysOnly, \.serializable]
  let _: [WritableKeyPath<Etcd.ReadOptions, ClosedRange<Int64>?>] = [\.createRevisions, \.modRevisions]
}

func writes(_ etcd: Etcd) async throws {
  try await etcd.put("a", "b")
  try await etcd.put("a", json: Settings())
  try await etcd.delete("a")
  try await etcd.delete(prefix: "a")
  try await etcd.delete(range: .all)
  try await etcd.compact(to: 1)
  try await etcd.update("a") { $0?.value.string ?? "b" }
  try await etcd.update("a", default: 0) { $0 += 1 }
  exactly(try await etcd.update("a", isolation: nil) { _ in Data() })(Data.self)
  exactly(try await etcd.update("a", default: Settings(), isolation: nil) { $0.limit = 1 })(Settings.self)
  let _: (String, Data, Etcd.LeaseID?, Bool) async throws -> Etcd.WriteResult = etcd.put(
    _:_:lease:returnsPrevious:)
  let _: (String, Settings, Etcd.LeaseID?) async throws -> Etcd.WriteResult = etcd.put(_:json:lease:)
  let _: (String, Bool) async throws -> Etcd.WriteResult = etcd.delete(_:returnsPrevious:)
  let _: (String, Bool) async throws -> Etcd.WriteResult = etcd.delete(prefix:returnsPrevious:)
  let _: (Etcd.KeyRange, Bool) async throws -> Etcd.WriteResult = etcd.delete(range:returnsPrevious:)
  let _: (Int64, Bool) async throws -> Void = etcd.compact(to:waitsForRemoval:)
}

func entries(_ entry: Etcd.KeyValue) throws {
  exactly((entry.key, entry.value, entry.lease, entry.staleness))(
    (Etcd.Bytes, Etcd.Bytes, Etcd.LeaseID?, Duration?).self)
  exactly([entry.createRevision, entry.modRevision, entry.version])([Int64].self)
  let _: Settings = try entry.decode()
  let _: (Settings.Type) throws -> Settings = entry.decode(as:)
}

func conditions() {
  typealias Number = Etcd.Condition.Number
  let _: [Etcd.Condition] = [.modRevision("a") == 1, .createRevision("a") != 1]
  let _: [Etcd.Condition] = [.version("a") < 1, .lease("a") > 1]
  let _: [Etcd.Condition] = [.value("a") == "b", .value("a") != "b"]
  let _: [Etcd.Condition] = [.value("a") < "b", .value("a") > "b"]
  let _: [(String) -> Number] = [
    Number.modRevision(_:), Number.createRevision(_:), Number.version(_:), Number.lease(_:),
  ]
  let _: [(Etcd.KeyRange) -> Number] = [Number.modRevision(in:), Number.createRevision(in:)]
  let _: [(String) -> Etcd.Condition] = [Etcd.Condition.exists(_:), Etcd.Condition.missing(_:)]
}

func operations() -> [Etcd.Operation] {
  typealias Operation = Etcd.Operation
  let _: (String) -> Operation = Operation.get(_:)
  let _: (Etcd.KeyRange, Etcd.ReadOptions) -> Operation = Operation.read(_:options:)
  let _: (String, Data, Etcd.LeaseID?, Bool) -> Operation = Operation.put(_:_:lease:returnsPrevious:)
  let _: (String, Data) -> Operation = Operation.setValue(of:to:)
  let _: (String, Etcd.LeaseID?) -> Operation = Operation.setLease(of:to:)
  let _: (String, Bool) -> Operation = Operation.delete(_:returnsPrevious:)
  let _: (Etcd.KeyRange, Bool) -> Operation = Operation.delete(range:returnsPrevious:)
  let _: ([Etcd.Condition], [Operation], [Operation]) -> Operation = Operation.transaction(if:then:else:)
  return [.read(.all), .put("a", "b"), .delete("a"), .delete(range: .all), .transaction(if: [], then: [])]
}

func transactions(_ etcd: Etcd) async throws {
  let transact = etcd.transaction(if:then:else:)
  exactly(try await transact([.exists("a")], operations(), []).responses)(
    [Etcd.TransactionResult.Response].self)
  switch try await etcd.transaction(then: []).responses[0] {
  case .read(let read):
    exactly((read.entries, read.count, read.hasMore, read.revision, read.staleness))(
      ([Etcd.KeyValue], Int, Bool, Int64, Duration?).self)
  case .write(let write):
    exactly((write.revision, write.count, write.previous))((Int64, Int, [Etcd.KeyValue]).self)
  case .transaction(let nested):
    exactly((nested.succeeded, nested.revision, nested.staleness, nested.entries))(
      (Bool, Int64, Duration?, [Etcd.KeyValue]).self)
  }
}
