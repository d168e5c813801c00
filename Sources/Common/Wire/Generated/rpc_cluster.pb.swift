// Written by wiregen from rpc_cluster.proto. Do not edit.
// swift-format-ignore-file

import EtcdBase

package struct ClusterMember: WireMessage {
  package var id: UInt64 = 0
  package var name: String = ""
  package var peerURLs: [String] = []
  package var clientURLs: [String] = []
  package var isLearner: Bool = false
  package var isWitness: Bool = false

  package init() {}
  package init(
    id: UInt64 = 0,
    name: String = "",
    peerURLs: [String] = [],
    clientURLs: [String] = [],
    isLearner: Bool = false,
    isWitness: Bool = false
  ) {
    self.id = id
    self.name = name
    self.peerURLs = peerURLs
    self.clientURLs = clientURLs
    self.isLearner = isLearner
    self.isWitness = isWitness
  }

  package var encodedSize: Int {
    var size = 0
    if id != 0 { size += 1 + WireSize.varint(id) }
    if !name.isEmpty { size += 1 + WireSize.delimited(name.utf8.count) }
    for value in peerURLs { size += 1 + WireSize.delimited(value.utf8.count) }
    for value in clientURLs { size += 1 + WireSize.delimited(value.utf8.count) }
    if isLearner { size += 1 + 1 }
    if isWitness { size += 2 + 1 }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if id != 0 {
      writer.byte(8)
      writer.varint(id)
    }
    if !name.isEmpty {
      writer.byte(18)
      writer.string(name)
    }
    for value in peerURLs {
      writer.byte(26)
      writer.string(value)
    }
    for value in clientURLs {
      writer.byte(34)
      writer.string(value)
    }
    if isLearner {
      writer.byte(40)
      writer.bool(isLearner)
    }
    if isWitness {
      writer.tag(8000)
      writer.bool(isWitness)
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 8: id = try reader.varint()
      case 18: name = try reader.string()
      case 26: peerURLs.append(try reader.string())
      case 34: clientURLs.append(try reader.string())
      case 40: isLearner = try reader.bool()
      case 8000: isWitness = try reader.bool()
      default: try reader.skip(tag, isKnown: 1...5 ~= tag >> 3 || tag >> 3 == 1000)
      }
    }
  }
}

package struct MemberAddRequest: WireMessage {
  package var peerURLs: [String] = []
  package var isLearner: Bool = false
  package var isWitness: Bool = false

  package init() {}
  package init(
    peerURLs: [String] = [],
    isLearner: Bool = false,
    isWitness: Bool = false
  ) {
    self.peerURLs = peerURLs
    self.isLearner = isLearner
    self.isWitness = isWitness
  }

  package var encodedSize: Int {
    var size = 0
    for value in peerURLs { size += 1 + WireSize.delimited(value.utf8.count) }
    if isLearner { size += 1 + 1 }
    if isWitness { size += 2 + 1 }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    for value in peerURLs {
      writer.byte(10)
      writer.string(value)
    }
    if isLearner {
      writer.byte(16)
      writer.bool(isLearner)
    }
    if isWitness {
      writer.tag(8000)
      writer.bool(isWitness)
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 10: peerURLs.append(try reader.string())
      case 16: isLearner = try reader.bool()
      case 8000: isWitness = try reader.bool()
      default: try reader.skip(tag, isKnown: 1...2 ~= tag >> 3 || tag >> 3 == 1000)
      }
    }
  }
}

package struct MemberAddResponse: WireMessage {
  package var header: ResponseHeader? = nil
  package var member: ClusterMember? = nil
  package var members: [ClusterMember] = []

  package init() {}
  package init(
    header: ResponseHeader? = nil,
    member: ClusterMember? = nil,
    members: [ClusterMember] = []
  ) {
    self.header = header
    self.member = member
    self.members = members
  }

  package var encodedSize: Int {
    var size = 0
    if let value = header { size += 1 + WireSize.delimited(value.encodedSize) }
    if let value = member { size += 1 + WireSize.delimited(value.encodedSize) }
    size += WireSize.messages(members, tagSize: 1)
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if let value = header {
      writer.byte(10)
      writer.message(value)
    }
    if let value = member {
      writer.byte(18)
      writer.message(value)
    }
    writer.messages(26, members)
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 10: try reader.message(&header)
      case 18: try reader.message(&member)
      case 26: try reader.message(&members)
      default: try reader.skip(tag, isKnown: 1...3 ~= tag >> 3)
      }
    }
  }
}

package struct MemberRemoveRequest: WireMessage {
  package var id: UInt64 = 0

  package init() {}
  package init(
    id: UInt64 = 0
  ) {
    self.id = id
  }

  package var encodedSize: Int {
    var size = 0
    if id != 0 { size += 1 + WireSize.varint(id) }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if id != 0 {
      writer.byte(8)
      writer.varint(id)
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 8: id = try reader.varint()
      default: try reader.skip(tag, isKnown: tag >> 3 == 1)
      }
    }
  }
}

package struct MemberRemoveResponse: WireMessage {
  package var header: ResponseHeader? = nil
  package var members: [ClusterMember] = []

  package init() {}
  package init(
    header: ResponseHeader? = nil,
    members: [ClusterMember] = []
  ) {
    self.header = header
    self.members = members
  }

  package var encodedSize: Int {
    var size = 0
    if let value = header { size += 1 + WireSize.delimited(value.encodedSize) }
    size += WireSize.messages(members, tagSize: 1)
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if let value = header {
      writer.byte(10)
      writer.message(value)
    }
    writer.messages(18, members)
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 10: try reader.message(&header)
      case 18: try reader.message(&members)
      default: try reader.skip(tag, isKnown: 1...2 ~= tag >> 3)
      }
    }
  }
}

package struct MemberUpdateRequest: WireMessage {
  package var id: UInt64 = 0
  package var peerURLs: [String] = []

  package init() {}
  package init(
    id: UInt64 = 0,
    peerURLs: [String] = []
  ) {
    self.id = id
    self.peerURLs = peerURLs
  }

  package var encodedSize: Int {
    var size = 0
    if id != 0 { size += 1 + WireSize.varint(id) }
    for value in peerURLs { size += 1 + WireSize.delimited(value.utf8.count) }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if id != 0 {
      writer.byte(8)
      writer.varint(id)
    }
    for value in peerURLs {
      writer.byte(18)
      writer.string(value)
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 8: id = try reader.varint()
      case 18: peerURLs.append(try reader.string())
      default: try reader.skip(tag, isKnown: 1...2 ~= tag >> 3)
      }
    }
  }
}

package struct MemberUpdateResponse: WireMessage {
  package var header: ResponseHeader? = nil
  package var members: [ClusterMember] = []

  package init() {}
  package init(
    header: ResponseHeader? = nil,
    members: [ClusterMember] = []
  ) {
    self.header = header
    self.members = members
  }

  package var encodedSize: Int {
    var size = 0
    if let value = header { size += 1 + WireSize.delimited(value.encodedSize) }
    size += WireSize.messages(members, tagSize: 1)
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if let value = header {
      writer.byte(10)
      writer.message(value)
    }
    writer.messages(18, members)
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 10: try reader.message(&header)
      case 18: try reader.message(&members)
      default: try reader.skip(tag, isKnown: 1...2 ~= tag >> 3)
      }
    }
  }
}

package struct MemberListRequest: WireMessage {
  package var linearizable: Bool = false

  package init() {}
  package init(
    linearizable: Bool = false
  ) {
    self.linearizable = linearizable
  }

  package var encodedSize: Int {
    var size = 0
    if linearizable { size += 1 + 1 }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if linearizable {
      writer.byte(8)
      writer.bool(linearizable)
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 8: linearizable = try reader.bool()
      default: try reader.skip(tag, isKnown: tag >> 3 == 1)
      }
    }
  }
}

package struct MemberListResponse: WireMessage {
  package var header: ResponseHeader? = nil
  package var members: [ClusterMember] = []

  package init() {}
  package init(
    header: ResponseHeader? = nil,
    members: [ClusterMember] = []
  ) {
    self.header = header
    self.members = members
  }

  package var encodedSize: Int {
    var size = 0
    if let value = header { size += 1 + WireSize.delimited(value.encodedSize) }
    size += WireSize.messages(members, tagSize: 1)
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if let value = header {
      writer.byte(10)
      writer.message(value)
    }
    writer.messages(18, members)
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 10: try reader.message(&header)
      case 18: try reader.message(&members)
      default: try reader.skip(tag, isKnown: 1...2 ~= tag >> 3)
      }
    }
  }
}

package struct MemberPromoteRequest: WireMessage {
  package var id: UInt64 = 0

  package init() {}
  package init(
    id: UInt64 = 0
  ) {
    self.id = id
  }

  package var encodedSize: Int {
    var size = 0
    if id != 0 { size += 1 + WireSize.varint(id) }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if id != 0 {
      writer.byte(8)
      writer.varint(id)
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 8: id = try reader.varint()
      default: try reader.skip(tag, isKnown: tag >> 3 == 1)
      }
    }
  }
}

package struct MemberPromoteResponse: WireMessage {
  package var header: ResponseHeader? = nil
  package var members: [ClusterMember] = []

  package init() {}
  package init(
    header: ResponseHeader? = nil,
    members: [ClusterMember] = []
  ) {
    self.header = header
    self.members = members
  }

  package var encodedSize: Int {
    var size = 0
    if let value = header { size += 1 + WireSize.delimited(value.encodedSize) }
    size += WireSize.messages(members, tagSize: 1)
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if let value = header {
      writer.byte(10)
      writer.message(value)
    }
    writer.messages(18, members)
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 10: try reader.message(&header)
      case 18: try reader.message(&members)
      default: try reader.skip(tag, isKnown: 1...2 ~= tag >> 3)
      }
    }
  }
}

extension ClusterMember: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "ID", "ID", .uint64),
    FieldDescriptor(2, "name", "name", .string),
    FieldDescriptor(3, "peerURLs", "peerURLs", .string, .repeated),
    FieldDescriptor(4, "clientURLs", "clientURLs", .string, .repeated),
    FieldDescriptor(5, "isLearner", "isLearner", .bool),
    FieldDescriptor(1000, "isWitness", "isWitness", .bool),
  ])
}

extension MemberAddRequest: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "peerURLs", "peerURLs", .string, .repeated),
    FieldDescriptor(2, "isLearner", "isLearner", .bool),
    FieldDescriptor(1000, "isWitness", "isWitness", .bool),
  ])
}

extension MemberAddResponse: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "header", "header", .message(ResponseHeader.self)),
    FieldDescriptor(2, "member", "member", .message(ClusterMember.self)),
    FieldDescriptor(3, "members", "members", .message(ClusterMember.self), .repeated),
  ])
}

extension MemberRemoveRequest: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "ID", "ID", .uint64),
  ])
}

extension MemberRemoveResponse: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "header", "header", .message(ResponseHeader.self)),
    FieldDescriptor(2, "members", "members", .message(ClusterMember.self), .repeated),
  ])
}

extension MemberUpdateRequest: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "ID", "ID", .uint64),
    FieldDescriptor(2, "peerURLs", "peerURLs", .string, .repeated),
  ])
}

extension MemberUpdateResponse: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "header", "header", .message(ResponseHeader.self)),
    FieldDescriptor(2, "members", "members", .message(ClusterMember.self), .repeated),
  ])
}

extension MemberListRequest: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "linearizable", "linearizable", .bool),
  ])
}

extension MemberListResponse: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "header", "header", .message(ResponseHeader.self)),
    FieldDescriptor(2, "members", "members", .message(ClusterMember.self), .repeated),
  ])
}

extension MemberPromoteRequest: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "ID", "ID", .uint64),
  ])
}

extension MemberPromoteResponse: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "header", "header", .message(ResponseHeader.self)),
    FieldDescriptor(2, "members", "members", .message(ClusterMember.self), .repeated),
  ])
}
