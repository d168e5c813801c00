// Written by wiregen from v3election.proto. Do not edit.
// swift-format-ignore-file

import EtcdBase

package struct CampaignRequest: WireMessage {
  package var name: Bytes = []
  package var lease: Int64 = 0
  package var value: Bytes = []

  package init() {}
  package init(
    name: Bytes = [],
    lease: Int64 = 0,
    value: Bytes = []
  ) {
    self.name = name
    self.lease = lease
    self.value = value
  }

  package var encodedSize: Int {
    var size = 0
    if !name.isEmpty { size += 1 + WireSize.delimited(name.count) }
    if lease != 0 { size += 1 + WireSize.varint(lease) }
    if !value.isEmpty { size += 1 + WireSize.delimited(value.count) }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if !name.isEmpty {
      writer.byte(10)
      writer.bytes(name)
    }
    if lease != 0 {
      writer.byte(16)
      writer.varint(UInt64(bitPattern: lease))
    }
    if !value.isEmpty {
      writer.byte(26)
      writer.bytes(value)
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 10: name = try reader.bytes()
      case 16: lease = try reader.int64()
      case 26: value = try reader.bytes()
      default: try reader.skip(tag, isKnown: 1...3 ~= tag >> 3)
      }
    }
  }
}

package struct CampaignResponse: WireMessage {
  package var header: ResponseHeader? = nil
  package var leader: LeaderKey? = nil

  package init() {}
  package init(
    header: ResponseHeader? = nil,
    leader: LeaderKey? = nil
  ) {
    self.header = header
    self.leader = leader
  }

  package var encodedSize: Int {
    var size = 0
    if let value = header { size += 1 + WireSize.delimited(value.encodedSize) }
    if let value = leader { size += 1 + WireSize.delimited(value.encodedSize) }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if let value = header {
      writer.byte(10)
      writer.message(value)
    }
    if let value = leader {
      writer.byte(18)
      writer.message(value)
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 10: try reader.message(&header)
      case 18: try reader.message(&leader)
      default: try reader.skip(tag, isKnown: 1...2 ~= tag >> 3)
      }
    }
  }
}

package struct LeaderKey: WireMessage {
  package var name: Bytes = []
  package var key: Bytes = []
  package var rev: Int64 = 0
  package var lease: Int64 = 0

  package init() {}
  package init(
    name: Bytes = [],
    key: Bytes = [],
    rev: Int64 = 0,
    lease: Int64 = 0
  ) {
    self.name = name
    self.key = key
    self.rev = rev
    self.lease = lease
  }

  package var encodedSize: Int {
    var size = 0
    if !name.isEmpty { size += 1 + WireSize.delimited(name.count) }
    if !key.isEmpty { size += 1 + WireSize.delimited(key.count) }
    if rev != 0 { size += 1 + WireSize.varint(rev) }
    if lease != 0 { size += 1 + WireSize.varint(lease) }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if !name.isEmpty {
      writer.byte(10)
      writer.bytes(name)
    }
    if !key.isEmpty {
      writer.byte(18)
      writer.bytes(key)
    }
    if rev != 0 {
      writer.byte(24)
      writer.varint(UInt64(bitPattern: rev))
    }
    if lease != 0 {
      writer.byte(32)
      writer.varint(UInt64(bitPattern: lease))
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 10: name = try reader.bytes()
      case 18: key = try reader.bytes()
      case 24: rev = try reader.int64()
      case 32: lease = try reader.int64()
      default: try reader.skip(tag, isKnown: 1...4 ~= tag >> 3)
      }
    }
  }
}

package struct LeaderRequest: WireMessage {
  package var name: Bytes = []

  package init() {}
  package init(
    name: Bytes = []
  ) {
    self.name = name
  }

  package var encodedSize: Int {
    var size = 0
    if !name.isEmpty { size += 1 + WireSize.delimited(name.count) }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if !name.isEmpty {
      writer.byte(10)
      writer.bytes(name)
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 10: name = try reader.bytes()
      default: try reader.skip(tag, isKnown: tag >> 3 == 1)
      }
    }
  }
}

package struct LeaderResponse: WireMessage {
  package var header: ResponseHeader? = nil
  package var kv: KeyValue? = nil

  package init() {}
  package init(
    header: ResponseHeader? = nil,
    kv: KeyValue? = nil
  ) {
    self.header = header
    self.kv = kv
  }

  package var encodedSize: Int {
    var size = 0
    if let value = header { size += 1 + WireSize.delimited(value.encodedSize) }
    if let value = kv { size += 1 + WireSize.delimited(value.encodedSize) }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if let value = header {
      writer.byte(10)
      writer.message(value)
    }
    if let value = kv {
      writer.byte(18)
      writer.message(value)
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 10: try reader.message(&header)
      case 18: try reader.message(&kv)
      default: try reader.skip(tag, isKnown: 1...2 ~= tag >> 3)
      }
    }
  }
}

package struct ResignRequest: WireMessage {
  package var leader: LeaderKey? = nil

  package init() {}
  package init(
    leader: LeaderKey? = nil
  ) {
    self.leader = leader
  }

  package var encodedSize: Int {
    var size = 0
    if let value = leader { size += 1 + WireSize.delimited(value.encodedSize) }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if let value = leader {
      writer.byte(10)
      writer.message(value)
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 10: try reader.message(&leader)
      default: try reader.skip(tag, isKnown: tag >> 3 == 1)
      }
    }
  }
}

package struct ResignResponse: WireMessage {
  package var header: ResponseHeader? = nil

  package init() {}
  package init(
    header: ResponseHeader? = nil
  ) {
    self.header = header
  }

  package var encodedSize: Int {
    var size = 0
    if let value = header { size += 1 + WireSize.delimited(value.encodedSize) }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if let value = header {
      writer.byte(10)
      writer.message(value)
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 10: try reader.message(&header)
      default: try reader.skip(tag, isKnown: tag >> 3 == 1)
      }
    }
  }
}

package struct ProclaimRequest: WireMessage {
  package var leader: LeaderKey? = nil
  package var value: Bytes = []

  package init() {}
  package init(
    leader: LeaderKey? = nil,
    value: Bytes = []
  ) {
    self.leader = leader
    self.value = value
  }

  package var encodedSize: Int {
    var size = 0
    if let value = leader { size += 1 + WireSize.delimited(value.encodedSize) }
    if !value.isEmpty { size += 1 + WireSize.delimited(value.count) }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if let value = leader {
      writer.byte(10)
      writer.message(value)
    }
    if !value.isEmpty {
      writer.byte(18)
      writer.bytes(value)
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 10: try reader.message(&leader)
      case 18: value = try reader.bytes()
      default: try reader.skip(tag, isKnown: 1...2 ~= tag >> 3)
      }
    }
  }
}

package struct ProclaimResponse: WireMessage {
  package var header: ResponseHeader? = nil

  package init() {}
  package init(
    header: ResponseHeader? = nil
  ) {
    self.header = header
  }

  package var encodedSize: Int {
    var size = 0
    if let value = header { size += 1 + WireSize.delimited(value.encodedSize) }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if let value = header {
      writer.byte(10)
      writer.message(value)
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 10: try reader.message(&header)
      default: try reader.skip(tag, isKnown: tag >> 3 == 1)
      }
    }
  }
}

extension CampaignRequest: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "name", "name", .bytes),
    FieldDescriptor(2, "lease", "lease", .int64),
    FieldDescriptor(3, "value", "value", .bytes),
  ])
}

extension CampaignResponse: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "header", "header", .message(ResponseHeader.self)),
    FieldDescriptor(2, "leader", "leader", .message(LeaderKey.self)),
  ])
}

extension LeaderKey: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "name", "name", .bytes),
    FieldDescriptor(2, "key", "key", .bytes),
    FieldDescriptor(3, "rev", "rev", .int64),
    FieldDescriptor(4, "lease", "lease", .int64),
  ])
}

extension LeaderRequest: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "name", "name", .bytes),
  ])
}

extension LeaderResponse: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "header", "header", .message(ResponseHeader.self)),
    FieldDescriptor(2, "kv", "kv", .message(KeyValue.self)),
  ])
}

extension ResignRequest: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "leader", "leader", .message(LeaderKey.self)),
  ])
}

extension ResignResponse: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "header", "header", .message(ResponseHeader.self)),
  ])
}

extension ProclaimRequest: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "leader", "leader", .message(LeaderKey.self)),
    FieldDescriptor(2, "value", "value", .bytes),
  ])
}

extension ProclaimResponse: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "header", "header", .message(ResponseHeader.self)),
  ])
}
