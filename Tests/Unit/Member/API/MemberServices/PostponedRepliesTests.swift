import EtcdBase
import EtcdEvent
import EtcdMemoryNetwork
import Testing

@testable import EtcdMemoryMember

@Test(arguments: [
  ("/v3/lease/leases", "{}"), ("/v3/lease/timetolive", #"{"ID":1,"keys":true}"#),
  (
    "/v3/kv/txn",
    #"{"compare":[{"key":"YQ==","range_end":"Yg==","target":"MOD","result":"LESS","mod_revision":9}]}"#
  ),
])
func `a costly read in a spent turn gets its response from deferred work`(path: String, json: String) throws {
  let bench = try ServiceBench()
  try #require(bench.post("/v3/lease/grant", #"{"ID":1,"TTL":600}"#).status == 200)
  let client = bench.client()
  var isAnsweredAtOnce: Bool = true
  bench.loop.post {
    for _ in 0..<1_000_000_000 { if bench.loop.isTurnSpent { break } }
    isAnsweredAtOnce = client.request("POST", path, body: json.bytes).status != 0
  }
  bench.loop.turn(waits: false)
  bench.endTurn()
  #expect(!isAnsweredAtOnce && MemoryClient.Reply(client.output()).status == 200)
}
