import EtcdBase

/// The header fields that came together: a head or trailers. A block that a peer repeats is decoded and checked once.
final class FieldBlock {
  enum Kind: UInt8, Sendable { case request, reply, trailers }

  /// The values of pseudo-fields.
  struct Pseudo: Sendable {
    var method = Method.other
    var methodText = Bytes()
    var path = Bytes()
    /// The value of `host` where `:authority` is absent.
    var authority = Bytes()
    var status = 0
  }

  let pseudo: Pseudo
  /// The fields without pseudo-fields and without gRPC's timeout.
  let fields: HeaderList
  /// The fields break a rule of HTTP/2.
  let isMalformed: Bool
  /// There are more bytes than `Limits.Request.headerBytes`. The rest is left out.
  let isTooLarge: Bool
  /// The value of `content-length`; -1 without one.
  let bodyLength: Int
  let isGRPC: Bool
  /// What the handler of the requests has found out about the block.
  var note: AnyObject?

  init(_ builder: consuming FieldBlockBuilder) {
    isMalformed = !builder.rules.isComplete
    isTooLarge = builder.isTooLarge
    bodyLength = builder.rules.bodyLength
    fields = builder.fields
    var pseudo = builder.pseudo
    if pseudo.authority.isEmpty, let host = fields.withValue("host", { Bytes($0) }) { pseudo.authority = host }
    self.pseudo = pseudo
    isGRPC = fields.withValue("content-type") { GRPC.isContentType($0) } ?? false
  }
}

/// Checks and collects the fields of a block.
struct FieldBlockBuilder {
  fileprivate var rules: H2FieldRules
  fileprivate var pseudo = FieldBlock.Pseudo()
  fileprivate var fields = HeaderList()
  fileprivate var isTooLarge = false
  /// All bytes, as HTTP/2 counts them.
  private(set) var byteCount = 0

  init(_ kind: FieldBlock.Kind) { rules = H2FieldRules(kind) }

  mutating func add(_ field: HPACK.Field) throws(HPACK.Failure) {
    byteCount += field.tableBytes
    // A small block can refer to a large entry many times: decoding it all would cost us far more than the sender.
    if byteCount > Limits.Request.headerBytes + Limits.HTTP2.rejectedHeaderBytes { throw .tooLarge }
    if byteCount > Limits.Request.headerBytes { isTooLarge = true }
    field.name.withSpan { name in
      field.value.withSpan { value in
        guard !isTooLarge, rules.field(name, value) else { return }
        if name.first == 0x3A { addPseudo(name, field.value) } else { fields.add(name: name, value: value) }
      }
    }
  }

  /// `H2FieldRules` accepts only these and `:scheme`. Their second letters differ.
  private mutating func addPseudo(_ name: ByteSpan, _ value: Bytes) {
    switch name[1] {
    case 0x6D:  // :method
      pseudo.methodText = value
      pseudo.method = value.withSpan { Method($0) }
    case 0x70: pseudo.path = value  // :path
    case 0x61: pseudo.authority = value  // :authority
    case 0x73 where name.count == 7 && name[2] == 0x74:  // :status
      pseudo.status = value.withSpan { HTTP1Syntax.decimal($0) } ?? 0
    default: break
    }
  }
}
