import EtcdBase
import Testing

@testable import EtcdTCPGateway

@Suite struct EndpointChoiceTests {
  private func endpoint(_ host: String, priority: UInt16 = 0, weight: UInt16 = 0) -> EndpointChoice.Endpoint {
    EndpointChoice.Endpoint(host: host, port: 2379, priority: priority, weight: weight)
  }

  private func picks(_ choice: inout EndpointChoice, _ count: Int) -> [String: Int] {
    var counts: [String: Int] = [:]
    for _ in 0..<count { counts[choice.pick()?.host ?? "none", default: 0] += 1 }
    return counts
  }

  @Test func `without weights endpoints take turns`() {
    var choice = EndpointChoice([endpoint("a"), endpoint("b"), endpoint("c")])
    #expect(picks(&choice, 30) == ["a": 10, "b": 10, "c": 10])
  }

  @Test(arguments: [0, 5] as [UInt16])
  func `a later priority serves only when no earlier one does, with weights or without`(weight: UInt16) {
    var choice = EndpointChoice([
      endpoint("late", priority: 20, weight: weight), endpoint("early", priority: 10, weight: weight),
    ])
    #expect(picks(&choice, 20) == ["early": 20])
    let news = choice.failed("early:2379")
    #expect(news)
    #expect(picks(&choice, 20) == ["late": 20])
    let upstream = choice.recovered("early:2379")
    #expect(upstream)
    #expect(picks(&choice, 20) == ["early": 20])
  }

  @Test func `connections are shared by weight, and endpoints without one are chosen rarely`() {
    var choice = EndpointChoice([endpoint("a", weight: 70), endpoint("b", weight: 30), endpoint("rare")])
    let counts = picks(&choice, 20_000)
    let (a, b, rare) = (counts["a"] ?? 0, counts["b"] ?? 0, counts["rare"] ?? 0)
    #expect((13_200...14_400).contains(a) && (5_400...6_500).contains(b) && (100...320).contains(rare))
  }

  @Test func `the nearest endpoints serve, and another one only when they have failed`() {
    var choice = EndpointChoice([endpoint("far"), endpoint("near"), endpoint("next")], prefersNearest: true)
    #expect(picks(&choice, 30) == ["far": 10, "near": 10, "next": 10])
    choice.measured("far:2379", .milliseconds(40))
    choice.measured("near:2379", .milliseconds(2))
    choice.measured("next:2379", .milliseconds(4))
    #expect(picks(&choice, 30) == ["near": 15, "next": 15])
    // One slow packet changes nothing.
    choice.measured("next:2379", .milliseconds(6))
    #expect(picks(&choice, 30) == ["near": 15, "next": 15])
    for name in ["near:2379", "next:2379"] { _ = choice.failed(name) }
    #expect(picks(&choice, 3) == ["far": 3])
  }

  @Test func `a failed endpoint is not chosen, and reported once`() {
    var choice = EndpointChoice([endpoint("a"), endpoint("b")])
    let first = choice.failed("a:2379")
    let second = choice.failed("a:2379")
    let unknown = choice.failed("z:2379")
    #expect(first && !second && !unknown)
    #expect(picks(&choice, 4) == ["b": 4])
    _ = choice.failed("b:2379")
    #expect(choice.inactive.map(\.host) == ["a", "b"] && !choice.hasActive)
  }

  @Test func `when all have failed a connection tries each once, by priority`() {
    let (early, late, other) = (endpoint("early", priority: 1), endpoint("late", priority: 2), endpoint("b"))
    var choice = EndpointChoice([late, early])
    _ = choice.failed("early:2379")
    _ = choice.failed("late:2379")
    let first = choice.pick()
    let second = choice.pick(without: [early])
    let third = choice.pick(without: [early, late])
    #expect(first == early && second == late && third == nil)
    // An active endpoint comes before all that failed.
    choice.replace(with: [early, late, other])
    let good = choice.pick()
    let rest = choice.pick(without: [other])
    #expect(good == other && rest == early)
  }

  @Test func `endpoints that stay in a new list keep their state`() {
    var choice = EndpointChoice([endpoint("a"), endpoint("b")])
    _ = choice.failed("a:2379")
    choice.replace(with: [endpoint("a"), endpoint("c"), endpoint("c")])
    #expect(choice.endpoints.map(\.host) == ["a", "c"])
    #expect(picks(&choice, 3) == ["c": 3])
    choice.replace(with: [endpoint("b")])
    choice.replace(with: [endpoint("a")])
    #expect(picks(&choice, 1) == ["a": 1])
    #expect(endpoint("::1").name == "[::1]:2379")
  }
}
