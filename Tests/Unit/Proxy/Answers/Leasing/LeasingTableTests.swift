import EtcdBase
import EtcdStateMachine
import EtcdWire
import Testing

@testable import EtcdLeasing

@Suite struct LeasingTableTests {
  private let now = Instant(nanoseconds: 1_000_000_000)
  private let k = Key("k")

  private func pair(_ value: String, _ revision: Int64, version: Int64 = 1, lease: Int64 = 0) -> KeyValue {
    KeyValue(
      key: "k".bytes, createRevision: revision - version + 1, modRevision: revision, version: version,
      value: value.bytes, lease: lease)
  }

  /// A table that owns `k` since revision 10, with "a" in it.
  private func owner() -> LeasingTable {
    var table = LeasingTable(LeasingKeys(prefix: "lz/".bytes))
    table.begin(session: 5)
    #expect(table.read(k, at: now).0 == .acquire)
    let effects = table.acquired(k, in: 5, born: 10, pair("a", 4), revision: 10, at: now)
    #expect(effects == [.watch(k, from: 11)])
    return table
  }

  private func put(_ value: String) -> GuardedWrite {
    GuardedWrite(.put(PutRequest(key: k.bytes, value: value.bytes)), LeasingKeys(prefix: "lz/".bytes))
  }
  private func delete(_ key: Bytes, _ end: Bytes) -> GuardedWrite {
    GuardedWrite(.delete(DeleteRangeRequest(key: key, rangeEnd: end)), LeasingKeys(prefix: "lz/".bytes))
  }

  private func read(_ table: inout LeasingTable) -> LeasingTable.Read { table.read(k, at: now).0 }

  private func put(_ table: inout LeasingTable, _ value: String, at revision: Int64, lease: Int64 = 0)
    -> [LeasingTable.Effect]
  {
    let ticket = table.begin(put("b"))
    let change = LeasingChange.put(PutRequest(key: k.bytes, value: value.bytes, lease: lease))
    return table.end(ticket, .committed([change], revision: revision), at: now)
  }

  @Test func `owned keys are read without a member, but only during a session`() {
    var table = owner()
    #expect(read(&table) == .reply(pair("a", 4), asOf: 10))
    #expect(table.end() == [.unwatch(k)])
    #expect(read(&table) == .pass)
    table.begin(session: 6)
    #expect(read(&table) == .acquire)
  }

  @Test func `while a key is being acquired, members answer its other reads; leasing keys are never acquired`()
  {
    var table = LeasingTable(LeasingKeys(prefix: "lz/".bytes))
    table.begin(session: 5)
    #expect(read(&table) == .acquire)
    #expect(read(&table) == .pass)
    #expect(table.read(Key("lz/k"), at: now).0 == .pass)
    // Another proxy owns the key, so it is not tried again at once.
    #expect(table.acquired(k, in: 5, born: nil, pair("a", 4), revision: 10, at: now) == [])
    #expect(read(&table) == .pass)
    #expect(table.read(k, at: now + Limits.Leasing.revokedKeyTime).0 == .acquire)
  }

  @Test func `a key that others claim before the reply to its acquisition is not kept`() {
    for isDeletion in [false, true] {
      var table = LeasingTable(LeasingKeys(prefix: "lz/".bytes))
      table.begin(session: 5)
      #expect(read(&table) == .acquire)
      if isDeletion {
        #expect(table.deleted(k, at: 12) == [.freed(k, at: 12)])
      } else {
        #expect(table.revoked(k, born: 10, lease: 5, at: now) == [.giveBack(k, born: 10)])
      }
      #expect(table.acquired(k, in: 5, born: 10, pair("a", 4), revision: 10, at: now) == [])
      #expect(table.read(k, at: now + Limits.Leasing.revokedKeyTime).0 == .acquire)
    }
  }

  @Test func `a reply from an earlier session acquires nothing`() {
    var table = LeasingTable(LeasingKeys(prefix: "lz/".bytes))
    table.begin(session: 5)
    #expect(read(&table) == .acquire)
    _ = table.end()
    table.begin(session: 6)
    #expect(table.acquired(k, in: 5, born: 10, pair("a", 4), revision: 10, at: now) == [])
    #expect(read(&table) == .acquire)
  }

  @Test func `a key is not read from during a write, and holds its result afterwards`() {
    var table = owner()
    let ticket = table.begin(put("b"))
    #expect(ticket == [k: 10])
    #expect(read(&table) == .pass)
    let change = LeasingChange.put(PutRequest(key: k.bytes, value: "b".bytes))
    #expect(table.end(ticket, .committed([change], revision: 12), at: now) == [])
    let left = KeyValue(key: k.bytes, createRevision: 4, modRevision: 12, version: 2, value: "b".bytes)
    #expect(read(&table) == .reply(left, asOf: 12))
    // The write's own event changes nothing.
    table.changed(k, left, at: 12)
    #expect(read(&table) == .reply(left, asOf: 12))
  }

  @Test func `an event that comes before the reply belongs to the write only if the revisions match`() {
    var table = owner()
    var ticket = table.begin(put("b"))
    table.changed(k, pair("b", 12, version: 2), at: 12)
    let change = LeasingChange.put(PutRequest(key: k.bytes, value: "b".bytes))
    _ = table.end(ticket, .committed([change], revision: 12), at: now)
    guard case .reply(let known, 12) = read(&table) else { return #expect(Bool(false)) }
    #expect(known?.value == "b".bytes)
    ticket = table.begin(put("b"))
    table.changed(k, pair("x", 13, version: 3), at: 13)
    _ = table.end(ticket, .committed([change], revision: 14), at: now)
    #expect(read(&table) == .fetch(born: 10))
  }

  @Test func `after two writes at once the key is read again`() {
    var table = owner()
    let first = table.begin(put("b"))
    let second = table.begin(put("b"))
    let change = LeasingChange.put(PutRequest(key: k.bytes, value: "b".bytes))
    _ = table.end(second, .committed([change], revision: 13), at: now)
    #expect(read(&table) == .pass)
    _ = table.end(first, .committed([change], revision: 12), at: now)
    #expect(read(&table) == .fetch(born: 10))
    #expect(read(&table) == .pass)
    // This read is older than one of the writes.
    #expect(table.fetched(k, born: 10, (pair("a", 4), 12)) == [])
    #expect(read(&table) == .fetch(born: 10))
    #expect(table.fetched(k, born: 10, (pair("b", 13, version: 3), 13)) == [])
    #expect(read(&table) == .reply(pair("b", 13, version: 3), asOf: 13))
  }

  @Test func `a write of unknown outcome gives the key back`() {
    var table = owner()
    let ticket = table.begin(put("b"))
    #expect(table.end(ticket, .unknown, at: now) == [.unwatch(k), .giveBack(k, born: 10)])
    #expect(read(&table) == .pass)
    #expect(table.standing(of: k) == .returning(born: 10))
    table.returned(k, born: 10)
    #expect(table.standing(of: k) == .free)
    #expect(read(&table) == .pass)
    #expect(table.read(k, at: now + Limits.Leasing.revokedKeyTime).0 == .acquire)
  }

  @Test func `a key that gets a lease is given back, since the end of the lease would go unnoticed`() {
    var table = owner()
    #expect(put(&table, "b", at: 12, lease: 9) == [.unwatch(k), .giveBack(k, born: 10)])
    #expect(read(&table) == .pass)
  }

  @Test func `a key is given back when its owner is asked for it, and only then`() {
    var table = owner()
    #expect(table.revoked(k, born: 9, lease: 4, at: now) == [])
    #expect(read(&table) == .reply(pair("a", 4), asOf: 10))
    #expect(table.revoked(k, born: 10, lease: 5, at: now) == [.unwatch(k), .giveBack(k, born: 10)])
    #expect(read(&table) == .pass)
    // A key whose acquisition's reply got lost is given back too.
    #expect(table.revoked(Key("q"), born: 11, lease: 5, at: now) == [.giveBack(Key("q"), born: 11)])
    #expect(table.revoked(Key("r"), born: 11, lease: 4, at: now) == [])
  }

  @Test func `a key whose leasing key is deleted is no longer owned`() {
    var table = owner()
    #expect(table.deleted(k, at: 9) == [.freed(k, at: 9)])
    #expect(table.standing(of: k) == .owned(born: 10))
    #expect(table.deleted(k, at: 12) == [.unwatch(k), .freed(k, at: 12)])
    #expect(table.standing(of: k) == .free)
    // Through this proxy.
    table = owner()
    let ticket = table.begin(delete([0], [0]))
    let all = LeasingChange.delete(KeyRange([0], [0]))
    #expect(
      table.end(ticket, .committed([all], revision: 13), at: now) == [.unwatch(k), .freed(k, at: 13)])
  }

  @Test func `after a write that bypassed the protocol the key is read again`() {
    var table = owner()
    table.changed(k, pair("z", 15, version: 2), at: 15)
    #expect(read(&table) == .fetch(born: 10))
    #expect(table.fetched(k, born: 10, (pair("a", 4), 14)) == [])
    #expect(read(&table) == .fetch(born: 10))
    #expect(table.fetched(k, born: 10, (pair("z", 15, version: 2), 16)) == [])
    #expect(read(&table) == .reply(pair("z", 15, version: 2), asOf: 16))
    // The version shows a foreign write between two of the proxy's own.
    _ = put(&table, "b", at: 18)
    table.changed(k, pair("b", 18, version: 4), at: 18)
    #expect(read(&table) == .fetch(born: 10))
  }

  @Test func `deleting a range counts as a write of every owned key in it`() {
    var table = owner()
    let ticket = table.begin(delete("j".bytes, "l".bytes))
    #expect(ticket == [k: 10])
    #expect(read(&table) == .pass)
    let change = LeasingChange.delete(KeyRange("j".bytes, "l".bytes))
    _ = table.end(ticket, .committed([change], revision: 12), at: now)
    #expect(read(&table) == .reply(nil, asOf: 12))
    #expect(table.begin(delete("l".bytes, "ly".bytes)) == [:])
  }

  @Test func `keys and bytes are bounded, and the least used keys are given back first`() {
    var table = LeasingTable(LeasingKeys(prefix: "lz/".bytes))
    table.begin(session: 5)
    for number in 0..<Limits.Leasing.keys {
      let key = Key("\(number)")
      #expect(table.read(key, at: now).0 == .acquire)
      _ = table.acquired(key, in: 5, born: 10, nil, revision: 10, at: now)
    }
    _ = table.read(Key("0"), at: now)
    #expect(table.read(k, at: now).0 == .pass)
    let (read, effects) = table.read(k, at: now)
    #expect(read == .acquire)
    #expect(effects.count == 2 * Limits.Leasing.keysPerTxn)
    #expect(effects.contains(.giveBack(Key("1"), born: 10)))
    #expect(!effects.contains(.giveBack(Key("0"), born: 10)))
    #expect(table.count <= Limits.Leasing.keys)
    table = LeasingTable(LeasingKeys(prefix: "lz/".bytes))
    table.begin(session: 5)
    var returned = 0
    for number in 0..<70 {
      let key = Key("\(number)")
      #expect(table.read(key, at: now).0 == .acquire)
      let pair = KeyValue(key: key.bytes, value: Bytes(repeating: 0, count: 1 << 20))
      returned += table.acquired(key, in: 5, born: 10, pair, revision: 10, at: now).count {
        if case .giveBack = $0 { true } else { false }
      }
    }
    #expect(returned > 8 && returned < 20)
  }
}
