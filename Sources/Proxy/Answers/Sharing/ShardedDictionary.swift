/// Chooses its part of a `ShardedDictionary`.
protocol ShardKey: Hashable {
  /// The same for equal keys. An uneven spread only makes the parts grow in larger steps.
  var shardNumber: Int { get }
}

extension Int: ShardKey { var shardNumber: Int { self } }
extension Int64: ShardKey { var shardNumber: Int { Int(truncatingIfNeeded: self) } }

/// A dictionary that grows in small steps. A `Dictionary` rehashes all its entries at once, and the tables of watchers would all do so
/// for the same request.
struct ShardedDictionary<Key: ShardKey, Value> {
  private var shards: [[Key: Value]] = Array(repeating: [:], count: 64)

  subscript(key: Key) -> Value? {
    get { shards[key.shardNumber & 63][key] }
    _modify { yield &shards[key.shardNumber & 63][key] }
  }

  subscript(key: Key, default value: Value) -> Value {
    get { self[key] ?? value }
    _modify { yield &shards[key.shardNumber & 63][key, default: value] }
  }

  mutating func removeValue(forKey key: Key) -> Value? { shards[key.shardNumber & 63].removeValue(forKey: key) }

  var count: Int { shards.reduce(0) { $0 + $1.count } }
  var entries: FlattenSequence<[[Key: Value]]> { shards.joined() }
}
