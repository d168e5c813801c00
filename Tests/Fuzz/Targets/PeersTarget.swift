import EtcdBase
import EtcdWire

@testable import EtcdPeers

/// Decodes both kinds of stream between members. However a stream is split, its messages must be the same.
func fuzzPeers(_ bytes: UnsafeRawBufferPointer) {
  var program = Program(bytes)
  let kind = program.byte() & 1 == 0 ? PeerStreamKind.message : .append
  let seed = program.byte()
  let input = program.rest()
  func messages(pieces: UInt8) -> [RaftMessage] {
    var decoder = PeerStreamDecoder(kind, from: MemberID(2), to: MemberID(1))
    var found: [RaftMessage] = []
    inPieces(input, seed: pieces) { piece in (try? decoder.receive(piece.span) { found.append($0) }) != nil }
    return found
  }
  invariant(
    messages(pieces: 0) == messages(pieces: max(1, seed)), "a peer's messages depend on how the stream is cut")
}

func peerSeeds() -> [(name: String, bytes: Bytes)] {
  [("message", PeerStreamKind.message), ("append", .append)].map { name, kind in
    var encoder = PeerStreamEncoder(kind)
    var output = ByteWriter()
    for index in UInt64(1)...3 {
      var message = RaftMessage(type: .app)
      message.term = 2
      message.logTerm = 2
      message.index = index
      message.entries = [Entry(term: 2, index: index + 1, data: [1, 2, 3])]
      encoder.encode(message, to: &output)
    }
    encoder.encodeHeartbeat(to: &output)
    return (name, [kind == .message ? 0 : 1, 3] + output.bytes)
  }
}
