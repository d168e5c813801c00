import EtcdBase
import Testing

@testable import EtcdHTTP

/// The shortcuts that avoid copies of a body must not change it.
@Suite struct BodyCopyTests {
  private func pattern(_ count: Int) -> Bytes { (0..<count).map { UInt8($0 % 251) } }

  @Test(arguments: [(50_000, 1, 16_384), (3_000, 1, 3_005), (10, 1_000, 2_048)])
  func `only a frame with many messages is taken in pieces`(length: Int, count: Int, longest: Int) throws {
    let pair = Pair()
    pair.server.turn.isLimited = true
    pair.recorder.notesBodies = false
    var pieces: [Int] = []
    pair.recorder.tookBody = { pieces.append($1.count) }
    pair.run()
    let call = try pair.open(.grpc("/s/m", authority: "h"))
    for _ in 0..<count { call.sendMessage(pattern(length)) }
    pair.run()
    #expect(pieces.max() == longest && pieces.reduce(0, +) == count * (length + 5))
  }

  @Test(arguments: [10, 100_000])
  func `a reply may take over its buffer`(length: Int) throws {
    let (pair, message) = (Pair(), pattern(length))
    pair.recorder.answer = {
      var buffer = ByteWriter()
      buffer.append([9, 9, 9, 9, 9] + message)
      $0.replyUnary(taking: &buffer)
      let isTaken = buffer.isEmpty
      #expect(isTaken == (length > 10))
    }
    try pair.open(.grpc("/s/m", authority: "h")).finish()
    pair.run()
    let prefix: Bytes = [0] + withUnsafeBytes(of: UInt32(length).bigEndian) { Bytes($0) }
    #expect(pair.caller.body == prefix + message && pair.caller.events.last == "ended")
  }

  @Test(arguments: [ClientConnection.Version.http1, .http2])
  func `copied and encoded pieces keep their order across a closed window`(version: ClientConnection.Version)
    throws
  {
    let (pair, pieces) = (Pair(version), [20_000, 0, 20_000, 70_000, 1, 15].map(pattern))
    pair.recorder.answer = { exchange in
      exchange.startGRPC()
      for (number, piece) in pieces.enumerated() {
        if number % 2 == 0 { exchange.send(piece) } else { exchange.send { $0.append(piece) } }
      }
      exchange.finishGRPC()
    }
    try pair.open(.grpc("/s/m", authority: "h")).finish()
    pair.run()
    #expect(pair.caller.body == pieces.flatMap { $0 } && pair.caller.events.last == "ended")
  }
}
