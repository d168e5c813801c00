import CEtcdResolver
import EtcdBase

/// One service record (RFC 2782).
package struct SRVRecord: Hashable, Sendable {
  /// Clients try the lowest first.
  package var priority: UInt16
  /// The share of clients among records with the same priority.
  package var weight: UInt16
  package var port: UInt16
  /// Without a dot at the end.
  package var target: String

  package init(priority: UInt16, weight: UInt16, port: UInt16, target: String) {
    self.priority = priority
    self.weight = weight
    self.port = port
    self.target = target
  }
}

/// A name server's response to a query for service records. glibc parses it.
package struct DNSResponse {
  /// The result of following the aliases (CNAME) from the queried name.
  package enum Content: Hashable, Sendable {
    /// `seconds`: the shortest time to live in the chain.
    case services([SRVRecord], seconds: UInt32)
    /// The response has no records for this name. Send another query for it.
    case alias(String, seconds: UInt32)
  }

  package let content: Content

  package init(parsing bytes: Bytes) throws(DNSFailure) {
    content = try bytes.withUnsafeBufferPointer { (buffer) throws(DNSFailure) in
      var message = ns_msg()
      guard ns_initparse(buffer.baseAddress, Int32(buffer.count), &message) == 0 else {
        throw .malformed("it cannot be parsed")
      }
      try checkFlags(message)
      var reader = RecordReader(message: message)
      return try reader.content()
    }
  }
}

private func checkFlags(_ message: ns_msg) throws(DNSFailure) {
  func flag(_ flag: ns_flag) -> Int32 { ns_msg_getflag(message, Int32(flag.rawValue)) }
  guard flag(ns_f_qr) == 1 else { throw .malformed("it is a query") }
  guard flag(ns_f_tc) == 0 else { throw .malformed("it is truncated") }
  switch flag(ns_f_rcode) {
  case Int32(ns_r_noerror.rawValue): break
  case Int32(ns_r_nxdomain.rawValue): throw .noSuchHost
  case Int32(ns_r_notimpl.rawValue), Int32(ns_r_refused.rawValue): throw .refused
  case Int32(ns_r_servfail.rawValue): throw .temporary("server misbehaving")
  case let code: throw .temporary("server answers with code \(code)")
  }
}

/// Valid only while the message's bytes are.
private struct RecordReader {
  var message: ns_msg
  private var services: [String: [SRVRecord]] = [:]
  private var aliases: [String: String] = [:]
  private var seconds: [String: UInt32] = [:]

  init(message: ns_msg) { self.message = message }

  mutating func content() throws(DNSFailure) -> DNSResponse.Content {
    guard message._counts.0 == 1 else { throw .malformed("\(message._counts.0) questions") }
    let question = try record(ns_s_qd, 0)
    for index in 0..<Int32(message._counts.1) { try store(try record(ns_s_an, index)) }
    return try followAliases(from: Self.owner(question))
  }

  private mutating func record(_ section: ns_sect, _ index: Int32) throws(DNSFailure) -> ns_rr {
    var record = ns_rr()
    guard ns_parserr(&message, section, index, &record) == 0 else {
      throw .malformed("a record cannot be parsed")
    }
    return record
  }

  /// Names are compared in lower case.
  private static func owner(_ record: ns_rr) -> String {
    withUnsafeBytes(of: record.name) { String(utf8: $0.prefix { $0 != 0 }) }.lowercased()
  }

  private mutating func store(_ record: ns_rr) throws(DNSFailure) {
    guard Int32(record.rr_class) == Int32(ns_c_in.rawValue), let data = record.rdata else { return }
    let owner = Self.owner(record)
    switch Int32(record.type) {
    case Int32(ns_t_cname.rawValue): aliases[owner] = try name(in: record, at: 0).lowercased()
    case Int32(ns_t_srv.rawValue):
      guard record.rdlength > 6 else { throw .malformed("a service record is too short") }
      let number = { (index: Int) in UInt16(data[index]) << 8 | UInt16(data[index + 1]) }
      services[owner, default: []].append(
        SRVRecord(priority: number(0), weight: number(2), port: number(4), target: try name(in: record, at: 6)))
    default: return
    }
    // A time to live with the highest bit set means zero (RFC 2181).
    let timeToLive = record.ttl > UInt32(Int32.max) ? 0 : record.ttl
    seconds[owner] = min(seconds[owner] ?? .max, timeToLive)
  }

  /// The name at the end of a record's data. Its case is kept, because member ids are hashed from it.
  private func name(in record: ns_rr, at offset: Int) throws(DNSFailure) -> String {
    var text = [CChar](repeating: 0, count: Int(NS_MAXDNAME))
    let length = ns_name_uncompress(message._msg, message._eom, record.rdata + offset, &text, text.count)
    guard length == Int32(record.rdlength) - Int32(offset) else { throw .malformed("a name cannot be parsed") }
    let name = String(utf8: text.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) })
    // Other characters would need escapes in a URL. glibc escapes them with a backslash.
    guard name.utf8.allSatisfy({ $0.isAlphanumeric || "-_.".utf8.contains($0) }) else {
      throw .malformed("the name \(goQuoted(name)) has a character that a host name cannot have")
    }
    return name == "." ? "" : name
  }

  private func followAliases(from question: String) throws(DNSFailure) -> DNSResponse.Content {
    var (name, timeToLive) = (question, UInt32.max)
    for step in 0...Limits.Resolver.aliases {
      timeToLive = min(timeToLive, seconds[name] ?? .max)
      if let found = services[name] {
        // The target "." means that the domain does not offer the service.
        let usable = found.filter { !$0.target.isEmpty }
        if usable.isEmpty { throw .noRecords }
        return .services(usable, seconds: timeToLive)
      }
      guard let next = aliases[name] else {
        if step == 0 { throw .noRecords }
        return .alias(name, seconds: timeToLive)
      }
      name = next
    }
    throw .malformed("more than \(Limits.Resolver.aliases) aliases")
  }
}
