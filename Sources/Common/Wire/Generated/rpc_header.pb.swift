// Written by wiregen from rpc_header.proto. Do not edit.
// swift-format-ignore-file

import EtcdBase

package struct ResponseHeader: WireMessage {
  package var clusterID: UInt64 = 0
  package var memberID: UInt64 = 0
  package var revision: Int64 = 0
  package var raftTerm: UInt64 = 0
  package var staleSeconds: UInt64 = 0

  package init() {}
  package init(
    clusterID: UInt64 = 0,
    memberID: UInt64 = 0,
    revision: Int64 = 0,
    raftTerm: UInt64 = 0,
    staleSeconds: UInt64 = 0
  ) {
    self.clusterID = clusterID
    self.memberID = memberID
    self.revision = revision
    self.raftTerm = raftTerm
    self.staleSeconds = staleSeconds
  }

  package var encodedSize: Int {
    var size = 0
    if clusterID != 0 { size += 1 + WireSize.varint(clusterID) }
    if memberID != 0 { size += 1 + WireSize.varint(memberID) }
    if revision != 0 { size += 1 + WireSize.varint(revision) }
    if raftTerm != 0 { size += 1 + WireSize.varint(raftTerm) }
    if staleSeconds != 0 { size += 2 + WireSize.varint(staleSeconds) }
    return size
  }

  package func encode(to writer: inout WireWriter) {
    if clusterID != 0 {
      writer.byte(8)
      writer.varint(clusterID)
    }
    if memberID != 0 {
      writer.byte(16)
      writer.varint(memberID)
    }
    if revision != 0 {
      writer.byte(24)
      writer.varint(UInt64(bitPattern: revision))
    }
    if raftTerm != 0 {
      writer.byte(32)
      writer.varint(raftTerm)
    }
    if staleSeconds != 0 {
      writer.tag(8000)
      writer.varint(staleSeconds)
    }
  }

  package mutating func merge(from reader: inout WireReader) throws(DecodeError) {
    while true {
      let tag = try reader.tag()
      switch tag {
      case 0: return
      case 8: clusterID = try reader.varint()
      case 16: memberID = try reader.varint()
      case 24: revision = try reader.int64()
      case 32: raftTerm = try reader.varint()
      case 8000: staleSeconds = try reader.varint()
      default: try reader.skip(tag, isKnown: 1...4 ~= tag >> 3 || tag >> 3 == 1000)
      }
    }
  }
}

extension ResponseHeader: JSONMessage {
  package static let descriptor = MessageDescriptor([
    FieldDescriptor(1, "cluster_id", "clusterId", .uint64),
    FieldDescriptor(2, "member_id", "memberId", .uint64),
    FieldDescriptor(3, "revision", "revision", .int64),
    FieldDescriptor(4, "raft_term", "raftTerm", .uint64),
    FieldDescriptor(1000, "stale_seconds", "staleSeconds", .uint64),
  ])
}
