#if canImport(FoundationEssentials)
  import FoundationEssentials
#else
  import Foundation
#endif

extension Etcd {
  /// A condition of a transaction, such as `.modRevision("/n") == 7` or `.missing("/n")`.
  public struct Condition: Sendable {
    /// A numeric property of a key, or of every key in a range. All of them are 0 for a key that does not exist.
    public struct Number: Sendable {
      fileprivate let range: KeyRange
      fileprivate let target: Etcdserverpb_Compare.CompareTarget

      /// The revision of the key's last change.
      public static func modRevision(_ key: some BytesConvertible) -> Number { modRevision(in: .key(key)) }
      /// The revision of the last change of each key in a range.
      public static func modRevision(in range: KeyRange) -> Number { Number(range: range, target: .mod) }
      /// The revision at which the key was created.
      public static func createRevision(_ key: some BytesConvertible) -> Number {
        createRevision(in: .key(key))
      }
      /// The revision at which each key in a range was created.
      public static func createRevision(in range: KeyRange) -> Number { Number(range: range, target: .create) }
      /// The number of changes since the key was created.
      public static func version(_ key: some BytesConvertible) -> Number {
        Number(range: .key(key), target: .version)
      }
      /// The raw ID of the key's lease.
      public static func lease(_ key: some BytesConvertible) -> Number {
        Number(range: .key(key), target: .lease)
      }

      /// Holds if the property equals the number.
      public static func == (property: Number, number: Int64) -> Condition { property.compared(.equal, number) }
      /// Holds if the property differs from the number.
      public static func != (property: Number, number: Int64) -> Condition {
        property.compared(.notEqual, number)
      }
      /// Holds if the property is less than the number.
      public static func < (property: Number, number: Int64) -> Condition { property.compared(.less, number) }
      /// Holds if the property is greater than the number.
      public static func > (property: Number, number: Int64) -> Condition {
        property.compared(.greater, number)
      }

      private func compared(_ result: Etcdserverpb_Compare.CompareResult, _ number: Int64) -> Condition {
        let operand: Etcdserverpb_Compare.OneOf_TargetUnion =
          switch target {
          case .mod: .modRevision(number)
          case .create: .createRevision(number)
          case .lease: .lease(number)
          default: .version(number)
          }
        return Condition(range: range, target: target, result: result, operand: operand)
      }
    }

    /// The value of a key. Every comparison with the value of a missing key is false, including `!=`.
    public struct Value: Sendable {
      fileprivate let key: Bytes

      /// The value of this key.
      public static func value(_ key: some BytesConvertible) -> Value { Value(key: key.etcdBytes) }

      /// Holds if the key has this value.
      public static func == (property: Value, value: some BytesConvertible) -> Condition {
        property.compared(.equal, value)
      }
      /// Holds if the key has another value.
      public static func != (property: Value, value: some BytesConvertible) -> Condition {
        property.compared(.notEqual, value)
      }
      /// Holds if the key's value is bytewise less.
      public static func < (property: Value, value: some BytesConvertible) -> Condition {
        property.compared(.less, value)
      }
      /// Holds if the key's value is bytewise greater.
      public static func > (property: Value, value: some BytesConvertible) -> Condition {
        property.compared(.greater, value)
      }

      private func compared(_ result: Etcdserverpb_Compare.CompareResult, _ value: some BytesConvertible)
        -> Condition
      {
        Condition(range: .key(key), target: .value, result: result, operand: .value(value.etcdBytes.data))
      }
    }

    fileprivate let range: KeyRange
    fileprivate let target: Etcdserverpb_Compare.CompareTarget
    fileprivate let result: Etcdserverpb_Compare.CompareResult
    fileprivate let operand: Etcdserverpb_Compare.OneOf_TargetUnion
    /// Set for the condition of a lock, which must mean the same key in a transaction of any namespace.
    var fixedKeySpace: KeySpace?

    /// Holds if the key exists.
    public static func exists(_ key: some BytesConvertible) -> Condition { Number.createRevision(key) > 0 }
    /// Holds if the key does not exist.
    public static func missing(_ key: some BytesConvertible) -> Condition { Number.createRevision(key) == 0 }

    func encoded(in keySpace: KeySpace) throws(EtcdError) -> Etcdserverpb_Compare {
      var compare = Etcdserverpb_Compare()
      (compare.key, compare.rangeEnd) = try (fixedKeySpace ?? keySpace).encode(range)
      (compare.target, compare.result, compare.targetUnion) = (target, result, operand)
      return compare
    }
  }
}
