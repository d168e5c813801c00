import EtcdBase
import EtcdWire
import Testing

@testable import EtcdServices

@Suite struct TxnReplyTests {
  private func put(revision: Int64 = 5, previous: KeyValue? = nil) -> ResponseOp {
    ResponseOp(
      response: .responsePut(PutResponse(header: ResponseHeader(revision: revision), prevKv: previous)))
  }

  @Test func `the repeated response of plain puts gives the usual encoding`() throws {
    let response = TxnResponse(succeeded: true, responses: [put(), put(), put()])
    let field: Bytes = try #require(response.repeatedPutField)
    #expect(TxnResponse(succeeded: true).encoded() + field + field + field == response.encoded())
  }

  @Test func `responses that differ are not repeated`() {
    let others: [ResponseOp] = [
      put(revision: 6), put(previous: KeyValue()), ResponseOp(response: .responseRange(RangeResponse())),
      ResponseOp(),
    ]
    for other in others {
      #expect(TxnResponse(responses: [other, put(), put()]).repeatedPutField == nil)
      #expect(TxnResponse(responses: [put(), put(), other]).repeatedPutField == nil)
    }
  }
}
