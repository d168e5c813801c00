// Written by wiregen from rpc_maintenance.proto. Do not edit.
// swift-format-ignore-file

import EtcdBase

package enum AlarmType: WireEnum {
  case none, nospace, corrupt
  /// A number without a name here, kept as it came.
  case unrecognized(Int32)

  package init(rawValue: Int32) {
    switch rawValue {
    case 0: self = .none
    case 1: self = .nospace
    case 2: self = .corrupt
    default: self = .unrecognized(rawValue)
    }
  }

  package var rawValue: Int32 {
    switch self {
    case .none: 0
    case .nospace: 1
    case .corrupt: 2
    case .unrecognized(let number): number
    }
  }
}

package struct AlarmRequest: WireMessage {
  package enum AlarmAction: WireEnum {
    case get, activate, deactivate
    /// A number without a name here, kept as it came.
    case unrecognized(Int32)

    package init(rawValue: Int32) {
      switch rawValue {
      case 0: self = .get
      case 1: self = .activate
      case 2: self = .deactivate
      default: self = .unrecognized(rawValue)
      }
    }

    package var rawValue: Int32 {
      switch self {
      case .get: 0
      case .activate: 1
      case .deactivate: 2
      case .unrecognized(let number): number
      }
    }
  }

  package var action: AlarmRequest.AlarmAction = .get
  package var memberID: UInt64 = 0
  package var alarm: AlarmType = .none

  package init() {}
  package init(
    action: AlarmRequest.AlarmAction = .get,
    memberID: UInt64 = 0,
    alarm: AlarmType = .none
  ) {
    self.action = action
    self.memberID = memberID
    self.alarm = alarm
  }

  package var encodedSize: Int {
    var size = 0
    if action != .get { size += 1 + WireSize.varint(action.rawValue) }
    if memberID != 0 { size += 1 + WireSize.varint(memberID) }
    if alarm != .none { size += 1 + WireSize.varint(alarm.rawValue) }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if action != .get {
      writer.byte(8)
      writer.varint(UInt64(bitPattern: Int64(action.rawValue)))
    }
    if memberID != 0 {
      writer.byte(16)
      writer.varint(memberID)
    }
    if alarm != .none {
      writer.byte(24)
      writer.varint(UInt64(bitPattern: Int64(alarm.rawValue)))
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 8: action = try reader.enumeration()
      case 16: memberID = try reader.varint()
      case 24: alarm = try reader.enumeration()
      default: try reader.skip(tag, isKnown: 1...3 ~= tag >> 3)
      }
    }
  }
}

package struct AlarmMember: WireMessage {
  package var memberID: UInt64 = 0
  package var alarm: AlarmType = .none

  package init() {}
  package init(
    memberID: UInt64 = 0,
    alarm: AlarmType = .none
  ) {
    self.memberID = memberID
    self.alarm = alarm
  }

  package var encodedSize: Int {
    var size = 0
    if memberID != 0 { size += 1 + WireSize.varint(memberID) }
    if alarm != .none { size += 1 + WireSize.varint(alarm.rawValue) }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if memberID != 0 {
      writer.byte(8)
      writer.varint(memberID)
    }
    if alarm != .none {
      writer.byte(16)
      writer.varint(UInt64(bitPattern: Int64(alarm.rawValue)))
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 8: memberID = try reader.varint()
      case 16: alarm = try reader.enumeration()
      default: try reader.skip(tag, isKnown: 1...2 ~= tag >> 3)
      }
    }
  }
}

package struct AlarmResponse: WireMessage {
  package var header: ResponseHeader? = nil
  package var alarms: [AlarmMember] = []

  package init() {}
  package init(
    header: ResponseHeader? = nil,
    alarms: [AlarmMember] = []
  ) {
    self.header = header
    self.alarms = alarms
  }

  package var encodedSize: Int {
    var size = 0
    if let value = header { size += 1 + WireSize.delimited(value.encodedSize) }
    size += WireSize.messages(alarms, tagSize: 1)
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if let value = header {
      writer.byte(10)
      writer.message(value)
    }
    writer.messages(18, alarms)
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 10: try reader.message(&header)
      case 18: try reader.message(&alarms)
      default: try reader.skip(tag, isKnown: 1...2 ~= tag >> 3)
      }
    }
  }
}

package struct DowngradeRequest: WireMessage {
  package enum DowngradeAction: WireEnum {
    case validate, enable, cancel
    /// A number without a name here, kept as it came.
    case unrecognized(Int32)

    package init(rawValue: Int32) {
      switch rawValue {
      case 0: self = .validate
      case 1: self = .enable
      case 2: self = .cancel
      default: self = .unrecognized(rawValue)
      }
    }

    package var rawValue: Int32 {
      switch self {
      case .validate: 0
      case .enable: 1
      case .cancel: 2
      case .unrecognized(let number): number
      }
    }
  }

  package var action: DowngradeRequest.DowngradeAction = .validate
  package var version: String = ""

  package init() {}
  package init(
    action: DowngradeRequest.DowngradeAction = .validate,
    version: String = ""
  ) {
    self.action = action
    self.version = version
  }

  package var encodedSize: Int {
    var size = 0
    if action != .validate { size += 1 + WireSize.varint(action.rawValue) }
    if !version.isEmpty { size += 1 + WireSize.delimited(version.utf8.count) }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if action != .validate {
      writer.byte(8)
      writer.varint(UInt64(bitPattern: Int64(action.rawValue)))
    }
    if !version.isEmpty {
      writer.byte(18)
      writer.string(version)
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 8: action = try reader.enumeration()
      case 18: version = try reader.string()
      default: try reader.skip(tag, isKnown: 1...2 ~= tag >> 3)
      }
    }
  }
}

package struct DowngradeResponse: WireMessage {
  package var header: ResponseHeader? = nil
  package var version: String = ""

  package init() {}
  package init(
    header: ResponseHeader? = nil,
    version: String = ""
  ) {
    self.header = header
    self.version = version
  }

  package var encodedSize: Int {
    var size = 0
    if let value = header { size += 1 + WireSize.delimited(value.encodedSize) }
    if !version.isEmpty { size += 1 + WireSize.delimited(version.utf8.count) }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if let value = header {
      writer.byte(10)
      writer.message(value)
    }
    if !version.isEmpty {
      writer.byte(18)
      writer.string(version)
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 10: try reader.message(&header)
      case 18: version = try reader.string()
      default: try reader.skip(tag, isKnown: 1...2 ~= tag >> 3)
      }
    }
  }
}

package struct StatusRequest: WireMessage {
  package init() {}

  package var encodedSize: Int {
    0
  }

  package func encode(to writer: inout WireWriter) {
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      default: try reader.skip(tag)
      }
    }
  }
}

package struct StatusResponse: WireMessage {
  package var header: ResponseHeader? = nil
  package var version: String = ""
  package var dbSize: Int64 = 0
  package var leader: UInt64 = 0
  package var raftIndex: UInt64 = 0
  package var raftTerm: UInt64 = 0
  package var raftAppliedIndex: UInt64 = 0
  package var errors: [String] = []
  package var dbSizeInUse: Int64 = 0
  package var isLearner: Bool = false
  package var storageVersion: String = ""
  package var dbSizeQuota: Int64 = 0
  package var downgradeInfo: DowngradeInfo? = nil

  package init() {}
  package init(
    header: ResponseHeader? = nil,
    version: String = "",
    dbSize: Int64 = 0,
    leader: UInt64 = 0,
    raftIndex: UInt64 = 0,
    raftTerm: UInt64 = 0,
    raftAppliedIndex: UInt64 = 0,
    errors: [String] = [],
    dbSizeInUse: Int64 = 0,
    isLearner: Bool = false,
    storageVersion: String = "",
    dbSizeQuota: Int64 = 0,
    downgradeInfo: DowngradeInfo? = nil
  ) {
    self.header = header
    self.version = version
    self.dbSize = dbSize
    self.leader = leader
    self.raftIndex = raftIndex
    self.raftTerm = raftTerm
    self.raftAppliedIndex = raftAppliedIndex
    self.errors = errors
    self.dbSizeInUse = dbSizeInUse
    self.isLearner = isLearner
    self.storageVersion = storageVersion
    self.dbSizeQuota = dbSizeQuota
    self.downgradeInfo = downgradeInfo
  }

  package var encodedSize: Int {
    var size = 0
    if let value = header { size += 1 + WireSize.delimited(value.encodedSize) }
    if !version.isEmpty { size += 1 + WireSize.delimited(version.utf8.count) }
    if dbSize != 0 { size += 1 + WireSize.varint(dbSize) }
    if leader != 0 { size += 1 + WireSize.varint(leader) }
    if raftIndex != 0 { size += 1 + WireSize.varint(raftIndex) }
    if raftTerm != 0 { size += 1 + WireSize.varint(raftTerm) }
    if raftAppliedIndex != 0 { size += 1 + WireSize.varint(raftAppliedIndex) }
    for value in errors { size += 1 + WireSize.delimited(value.utf8.count) }
    if dbSizeInUse != 0 { size += 1 + WireSize.varint(dbSizeInUse) }
    if isLearner { size += 1 + 1 }
    if !storageVersion.isEmpty { size += 1 + WireSize.delimited(storageVersion.utf8.count) }
    if dbSizeQuota != 0 { size += 1 + WireSize.varint(dbSizeQuota) }
    if let value = downgradeInfo { size += 1 + WireSize.delimited(value.encodedSize) }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if let value = header {
      writer.byte(10)
      writer.message(value)
    }
    if !version.isEmpty {
      writer.byte(18)
      writer.string(version)
    }
    if dbSize != 0 {
      writer.byte(24)
      writer.varint(UInt64(bitPattern: dbSize))
    }
    if leader != 0 {
      writer.byte(32)
      writer.varint(leader)
    }
    if raftIndex != 0 {
      writer.byte(40)
      writer.varint(raftIndex)
    }
    if raftTerm != 0 {
      writer.byte(48)
      writer.varint(raftTerm)
    }
    if raftAppliedIndex != 0 {
      writer.byte(56)
      writer.varint(raftAppliedIndex)
    }
    for value in errors {
      writer.byte(66)
      writer.string(value)
    }
    if dbSizeInUse != 0 {
      writer.byte(72)
      writer.varint(UInt64(bitPattern: dbSizeInUse))
    }
    if isLearner {
      writer.byte(80)
      writer.bool(isLearner)
    }
    if !storageVersion.isEmpty {
      writer.byte(90)
      writer.string(storageVersion)
    }
    if dbSizeQuota != 0 {
      writer.byte(96)
      writer.varint(UInt64(bitPattern: dbSizeQuota))
    }
    if let value = downgradeInfo {
      writer.byte(106)
      writer.message(value)
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 10: try reader.message(&header)
      case 18: version = try reader.string()
      case 24: dbSize = try reader.int64()
      case 32: leader = try reader.varint()
      case 40: raftIndex = try reader.varint()
      case 48: raftTerm = try reader.varint()
      case 56: raftAppliedIndex = try reader.varint()
      case 66: errors.append(try reader.string())
      case 72: dbSizeInUse = try reader.int64()
      case 80: isLearner = try reader.bool()
      case 90: storageVersion = try reader.string()
      case 96: dbSizeQuota = try reader.int64()
      case 106: try reader.message(&downgradeInfo)
      default: try reader.skip(tag, isKnown: 1...13 ~= tag >> 3)
      }
    }
  }
}

package struct DowngradeInfo: WireMessage {
  package var enabled: Bool = false
  package var targetVersion: String = ""

  package init() {}
  package init(
    enabled: Bool = false,
    targetVersion: String = ""
  ) {
    self.enabled = enabled
    self.targetVersion = targetVersion
  }

  package var encodedSize: Int {
    var size = 0
    if enabled { size += 1 + 1 }
    if !targetVersion.isEmpty { size += 1 + WireSize.delimited(targetVersion.utf8.count) }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if enabled {
      writer.byte(8)
      writer.bool(enabled)
    }
    if !targetVersion.isEmpty {
      writer.byte(18)
      writer.string(targetVersion)
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 8: enabled = try reader.bool()
      case 18: targetVersion = try reader.string()
      default: try reader.skip(tag, isKnown: 1...2 ~= tag >> 3)
      }
    }
  }
}

package struct DefragmentRequest: WireMessage {
  package init() {}

  package var encodedSize: Int {
    0
  }

  package func encode(to writer: inout WireWriter) {
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      default: try reader.skip(tag)
      }
    }
  }
}

package struct DefragmentResponse: WireMessage {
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

package struct HashRequest: WireMessage {
  package init() {}

  package var encodedSize: Int {
    0
  }

  package func encode(to writer: inout WireWriter) {
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      default: try reader.skip(tag)
      }
    }
  }
}

package struct HashResponse: WireMessage {
  package var header: ResponseHeader? = nil
  package var hash: UInt32 = 0

  package init() {}
  package init(
    header: ResponseHeader? = nil,
    hash: UInt32 = 0
  ) {
    self.header = header
    self.hash = hash
  }

  package var encodedSize: Int {
    var size = 0
    if let value = header { size += 1 + WireSize.delimited(value.encodedSize) }
    if hash != 0 { size += 1 + WireSize.varint(UInt64(hash)) }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if let value = header {
      writer.byte(10)
      writer.message(value)
    }
    if hash != 0 {
      writer.byte(16)
      writer.varint(UInt64(hash))
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 10: try reader.message(&header)
      case 16: hash = try reader.uint32()
      default: try reader.skip(tag, isKnown: 1...2 ~= tag >> 3)
      }
    }
  }
}

package struct HashKVRequest: WireMessage {
  package var revision: Int64 = 0

  package init() {}
  package init(
    revision: Int64 = 0
  ) {
    self.revision = revision
  }

  package var encodedSize: Int {
    var size = 0
    if revision != 0 { size += 1 + WireSize.varint(revision) }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if revision != 0 {
      writer.byte(8)
      writer.varint(UInt64(bitPattern: revision))
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 8: revision = try reader.int64()
      default: try reader.skip(tag, isKnown: tag >> 3 == 1)
      }
    }
  }
}

package struct HashKVResponse: WireMessage {
  package var header: ResponseHeader? = nil
  package var hash: UInt32 = 0
  package var compactRevision: Int64 = 0
  package var hashRevision: Int64 = 0

  package init() {}
  package init(
    header: ResponseHeader? = nil,
    hash: UInt32 = 0,
    compactRevision: Int64 = 0,
    hashRevision: Int64 = 0
  ) {
    self.header = header
    self.hash = hash
    self.compactRevision = compactRevision
    self.hashRevision = hashRevision
  }

  package var encodedSize: Int {
    var size = 0
    if let value = header { size += 1 + WireSize.delimited(value.encodedSize) }
    if hash != 0 { size += 1 + WireSize.varint(UInt64(hash)) }
    if compactRevision != 0 { size += 1 + WireSize.varint(compactRevision) }
    if hashRevision != 0 { size += 1 + WireSize.varint(hashRevision) }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if let value = header {
      writer.byte(10)
      writer.message(value)
    }
    if hash != 0 {
      writer.byte(16)
      writer.varint(UInt64(hash))
    }
    if compactRevision != 0 {
      writer.byte(24)
      writer.varint(UInt64(bitPattern: compactRevision))
    }
    if hashRevision != 0 {
      writer.byte(32)
      writer.varint(UInt64(bitPattern: hashRevision))
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 10: try reader.message(&header)
      case 16: hash = try reader.uint32()
      case 24: compactRevision = try reader.int64()
      case 32: hashRevision = try reader.int64()
      default: try reader.skip(tag, isKnown: 1...4 ~= tag >> 3)
      }
    }
  }
}

package struct SnapshotRequest: WireMessage {
  package init() {}

  package var encodedSize: Int {
    0
  }

  package func encode(to writer: inout WireWriter) {
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      default: try reader.skip(tag)
      }
    }
  }
}

package struct SnapshotResponse: WireMessage {
  package var header: ResponseHeader? = nil
  package var remainingBytes: UInt64 = 0
  package var blob: Bytes = []
  package var version: String = ""

  package init() {}
  package init(
    header: ResponseHeader? = nil,
    remainingBytes: UInt64 = 0,
    blob: Bytes = [],
    version: String = ""
  ) {
    self.header = header
    self.remainingBytes = remainingBytes
    self.blob = blob
    self.version = version
  }

  package var encodedSize: Int {
    var size = 0
    if let value = header { size += 1 + WireSize.delimited(value.encodedSize) }
    if remainingBytes != 0 { size += 1 + WireSize.varint(remainingBytes) }
    if !blob.isEmpty { size += 1 + WireSize.delimited(blob.count) }
    if !version.isEmpty { size += 1 + WireSize.delimited(version.utf8.count) }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if let value = header {
      writer.byte(10)
      writer.message(value)
    }
    if remainingBytes != 0 {
      writer.byte(16)
      writer.varint(remainingBytes)
    }
    if !blob.isEmpty {
      writer.byte(26)
      writer.bytes(blob)
    }
    if !version.isEmpty {
      writer.byte(34)
      writer.string(version)
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 10: try reader.message(&header)
      case 16: remainingBytes = try reader.varint()
      case 26: blob = try reader.bytes()
      case 34: version = try reader.string()
      default: try reader.skip(tag, isKnown: 1...4 ~= tag >> 3)
      }
    }
  }
}

package struct MoveLeaderRequest: WireMessage {
  package var targetID: UInt64 = 0

  package init() {}
  package init(
    targetID: UInt64 = 0
  ) {
    self.targetID = targetID
  }

  package var encodedSize: Int {
    var size = 0
    if targetID != 0 { size += 1 + WireSize.varint(targetID) }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if targetID != 0 {
      writer.byte(8)
      writer.varint(targetID)
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 8: targetID = try reader.varint()
      default: try reader.skip(tag, isKnown: tag >> 3 == 1)
      }
    }
  }
}

package struct MoveLeaderResponse: WireMessage {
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

extension AlarmType: JSONEnum {
  package static let jsonName = "etcdserverpb.AlarmType"
  package static let jsonNames: [(name: String, number: Int32)] = [("NONE", 0), ("NOSPACE", 1), ("CORRUPT", 2)]
}

extension AlarmRequest.AlarmAction: JSONEnum {
  package static let jsonName = "etcdserverpb.AlarmRequest_AlarmAction"
  package static let jsonNames: [(name: String, number: Int32)] = [("GET", 0), ("ACTIVATE", 1), ("DEACTIVATE", 2)]
}

extension DowngradeRequest.DowngradeAction: JSONEnum {
  package static let jsonName = "etcdserverpb.DowngradeRequest_DowngradeAction"
  package static let jsonNames: [(name: String, number: Int32)] = [("VALIDATE", 0), ("ENABLE", 1), ("CANCEL", 2)]
}

extension AlarmRequest: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "action", "action", .enumeration(AlarmRequest.AlarmAction.self)),
    FieldDescriptor(2, "memberID", "memberID", .uint64),
    FieldDescriptor(3, "alarm", "alarm", .enumeration(AlarmType.self)),
  ])
}

extension AlarmMember: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "memberID", "memberID", .uint64),
    FieldDescriptor(2, "alarm", "alarm", .enumeration(AlarmType.self)),
  ])
}

extension AlarmResponse: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "header", "header", .message(ResponseHeader.self)),
    FieldDescriptor(2, "alarms", "alarms", .message(AlarmMember.self), .repeated),
  ])
}

extension DowngradeRequest: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "action", "action", .enumeration(DowngradeRequest.DowngradeAction.self)),
    FieldDescriptor(2, "version", "version", .string),
  ])
}

extension DowngradeResponse: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "header", "header", .message(ResponseHeader.self)),
    FieldDescriptor(2, "version", "version", .string),
  ])
}

extension StatusRequest: JSONMessage {
  package static let descriptor = MessageDescriptor([
  ])
}

extension StatusResponse: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "header", "header", .message(ResponseHeader.self)),
    FieldDescriptor(2, "version", "version", .string),
    FieldDescriptor(3, "dbSize", "dbSize", .int64),
    FieldDescriptor(4, "leader", "leader", .uint64),
    FieldDescriptor(5, "raftIndex", "raftIndex", .uint64),
    FieldDescriptor(6, "raftTerm", "raftTerm", .uint64),
    FieldDescriptor(7, "raftAppliedIndex", "raftAppliedIndex", .uint64),
    FieldDescriptor(8, "errors", "errors", .string, .repeated),
    FieldDescriptor(9, "dbSizeInUse", "dbSizeInUse", .int64),
    FieldDescriptor(10, "isLearner", "isLearner", .bool),
    FieldDescriptor(11, "storageVersion", "storageVersion", .string),
    FieldDescriptor(12, "dbSizeQuota", "dbSizeQuota", .int64),
    FieldDescriptor(13, "downgradeInfo", "downgradeInfo", .message(DowngradeInfo.self)),
  ])
}

extension DowngradeInfo: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "enabled", "enabled", .bool),
    FieldDescriptor(2, "targetVersion", "targetVersion", .string),
  ])
}

extension DefragmentRequest: JSONMessage {
  package static let descriptor = MessageDescriptor([
  ])
}

extension DefragmentResponse: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "header", "header", .message(ResponseHeader.self)),
  ])
}

extension HashRequest: JSONMessage {
  package static let descriptor = MessageDescriptor([
  ])
}

extension HashResponse: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "header", "header", .message(ResponseHeader.self)),
    FieldDescriptor(2, "hash", "hash", .uint32),
  ])
}

extension HashKVRequest: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "revision", "revision", .int64),
  ])
}

extension HashKVResponse: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "header", "header", .message(ResponseHeader.self)),
    FieldDescriptor(2, "hash", "hash", .uint32),
    FieldDescriptor(3, "compact_revision", "compactRevision", .int64),
    FieldDescriptor(4, "hash_revision", "hashRevision", .int64),
  ])
}

extension SnapshotRequest: JSONMessage {
  package static let descriptor = MessageDescriptor([
  ])
}

extension SnapshotResponse: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "header", "header", .message(ResponseHeader.self)),
    FieldDescriptor(2, "remaining_bytes", "remainingBytes", .uint64),
    FieldDescriptor(3, "blob", "blob", .bytes),
    FieldDescriptor(4, "version", "version", .string),
  ])
}

extension MoveLeaderRequest: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "targetID", "targetID", .uint64),
  ])
}

extension MoveLeaderResponse: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "header", "header", .message(ResponseHeader.self)),
  ])
}
