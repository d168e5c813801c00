import EtcdBase
import EtcdHTTP
import EtcdWire

/// A request body of the JSON gateway. However it is split, the values and the error must be the same. Each value is
/// mapped to its request, and any bytes can be printed as a reply. The first byte chooses how the input is split, the
/// second the method.
func fuzzGateway(_ bytes: UnsafeRawBufferPointer) {
  var program = Program(bytes)
  let seed = program.byte()
  let method = EtcdWire.Method.all[program.below(EtcdWire.Method.all.count)]
  let body = program.rest()
  let whole = split(body, pieces: 0)
  let cut = split(body, pieces: max(1, seed))
  invariant(whole.values == cut.values, "the values of a body depend on how it is cut")
  invariant(isSame(whole.fault, cut.fault), "the refusal of a body depends on how it is cut")
  for value in whole.values { check(value, method) }
  checkReply(body, method)
}

private struct Split {
  var values: [Bytes] = []
  var fault: JSONSplitter.Fault?
}

private let valueLimit = 2000

private func split(_ body: Bytes, pieces seed: UInt8) -> Split {
  var splitter = JSONSplitter(limit: valueLimit)
  var found = Split()
  func keep(_ value: ByteSpan) -> Bool {
    found.values.append(Bytes(value))
    return true
  }
  inPieces(body, seed: seed) { piece in
    do throws(JSONSplitter.Fault) {
      try splitter.receive(piece.span, keep)
      return true
    } catch {
      found.fault = error
      return false
    }
  }
  if found.fault == nil {
    do throws(JSONSplitter.Fault) { try splitter.end(keep) } catch { found.fault = error }
  }
  return found
}

/// How much of a too long value had arrived depends on how the input is split. So does whether invalid bytes behind
/// the limit were seen.
private func isSame(_ a: JSONSplitter.Fault?, _ b: JSONSplitter.Fault?) -> Bool {
  if case .tooLong? = a { return b != nil }
  if case .tooLong? = b { return a != nil }
  return a == b
}

private func check(_ value: Bytes, _ method: EtcdWire.Method) {
  invariant(value.count <= valueLimit, "a value beyond the limit")
  value.withUnsafeBytes { bytes in
    var parser = JSONParser(bytes.span)
    do throws(JSONError) {
      invariant(try parser.next() != nil, "a value is nothing")
      invariant(parser.offset == bytes.count, "a value and something behind it")
    } catch { broken("the parser refuses what the splitter found: \(error)") }
    do throws(JSONMappingError) { _ = try method.request(json: bytes.span) } catch { return }
  }
}

/// Any bytes: no trap, and the same result in parts of whole fields as at once.
private func checkReply(_ body: Bytes, _ method: EtcdWire.Method) {
  var output = ByteWriter()
  var range = ReplyTranscription(method)
  body.withUnsafeBytes { bytes in
    do throws(DecodeError) {
      try method.transcribeReply(bytes.span, to: &output)
      try range.append(bytes.span, to: &output)
    } catch { return }
    range.end(&output)
  }
}

func gatewaySeeds() -> [(name: String, bytes: Bytes)] {
  let txn =
    #"{"compare":[{"target":"VALUE","key":"Zg==","value":"Yg=="}],"success":[{"request_put":{"key":"Zg==","lease":"7"}}]}"#
  let range = RangeResponse(
    header: ResponseHeader(clusterID: 1, revision: 2), kvs: [KeyValue(key: "a".bytes, value: "b".bytes)],
    count: 1)
  return [
    ("put", [1, 24] + #"{"key":"Zm9v","value":"YmFy"}"#.bytes),
    ("txn", [2, 26] + txn.bytes),
    (
      "watch",
      [3, 40]
        + "{\"create_request\":{\"key\":\"Zg==\"}}\n{\"cancel_request\":{\"watch_id\":\"1\"}} null 12".bytes
    ),
    ("bad", [4, 23] + #"{"key":[102,111],"limit":"-1","x":{"y":[tru]}}"#.bytes),
    ("range", [5, 23] + range.encoded()),
  ]
}
