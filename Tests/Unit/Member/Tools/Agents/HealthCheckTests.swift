import EtcdBase
import EtcdConfig
import EtcdEvent
import Testing

@testable import EtcdAgents
@testable import EtcdCLI

struct HealthCheckTests {
  private func options(_ words: [String]) throws -> CheckOptions? {
    try CheckOptions(Invocation(["register", "k", "v"] + words, on: EventLoop()))
  }

  /// The news of one check per second, by the second.
  private func news(_ results: [CheckFailure?], failures: Int = 2) -> [Int: CheckHistory.News] {
    var history = CheckHistory(failures: failures)
    var found: [Int: CheckHistory.News] = [:]
    for (second, result) in results.enumerated() {
      found[second] = history.add(result, at: Instant(nanoseconds: 0) + .seconds(Int64(second)))
    }
    return found
  }

  @Test func `the value selects the kind of check`() throws {
    let expected: [String: CheckOptions.Target] = [
      "HTTP://u:p@[::1]:80?a=b@c": .http(url: "http://u:p@[::1]:80?a=b@c", isSecure: false),
      "https://[::1]/é": .http(url: "https://[::1]/é", isSecure: true),
      "http://:8080/": .http(url: "http://127.0.0.1:8080/", isSecure: false),
      "tcp://[fe80::1%25lo]:5432": .tcp(host: "fe80::1%lo", port: 5432),
      "tcp://db:5432/": .tcp(host: "db", port: 5432),
      "curl -f http://localhost/": .command("curl -f http://localhost/"),
      "/not/yet/there": .command("/not/yet/there"), "./check": .command("./check"), "true": .command("true"),
    ]
    for (value, target) in expected { #expect(try options(["--check", value])?.target == target) }
    #expect(try options(["--check=true", "--", "service", "--check", "other"])?.failures == 2)
    #expect(try options([]) == nil)
  }

  @Test(arguments: [
    "", "localhost", "localhost:8080", "localhost/health", "127.0.0.1:80/health?a&b", ":8080", "grpc://a:1",
    "http://",
    "http://a:99999/", "http://a:0/", "http://::1/", "http://a/b c", "http://u:secret/x@a/", "tcp://a",
    "tcp://a:1/health",
    "tcp://u:secret@a:1",
  ])
  func `an invalid check is refused`(value: String) {
    let failure: Failure? = #expect(throws: Failure.self) { try options(["--check", value]) }
    #expect(failure?.text.contains("secret") == false)
  }

  @Test(arguments: [
    ["--check-failures=2"], ["--check-cacert=ca.pem"], ["--check=true", "--check", "false"],
    ["--check=true", "--check-failures=0"], ["--check=http://a/", "--check-cacert=ca.pem"],
    ["--check=tcp://a:1", "--check-cacert=ca.pem"], ["--check=https://a/", "--check-cacert="],
    ["--check=https://a/", "--check-cacert=/dev/null"],
  ])
  func `a flag without effect is refused`(words: [String]) {
    #expect(throws: Failure.self) { try options(words) }
  }

  @Test func `only consecutive failures count`() {
    let slow = CheckFailure("slow")
    #expect(
      news([nil, slow, nil, slow, nil, slow, slow, slow, nil]) == [
        1: .tolerated(slow), 6: .fails(slow), 8: .passesAgain,
      ])
    #expect(news([nil, slow], failures: 1) == [1: .fails(slow)])
    #expect(news([slow, nil], failures: 5) == [0: .fails(slow), 1: .passesAgain])
  }

  @Test func `a new reason is logged although its timestamp changes`() {
    let results: [CheckFailure] = (0..<30).map {
      CheckFailure(
        $0 < 20 ? "status 503" : "status 500", detail: "\($0): " + ($0 < 10 ? "starting" : "disk full"))
    }
    #expect(news(results).keys.sorted() == [0, 11, 21])
  }

  @Test(arguments: [1, 2, 3])
  func `reasons that keep changing do not flood the log`(repeats: Int) {
    let lines: Int = news((0..<3600).map { CheckFailure("status 503", detail: "\($0 / repeats)") }).count
    #expect((50...120).contains(lines))
  }

  @Test func `the duration is no part of a reason`() {
    #expect(
      HTTPProbe.withoutDuration("Failed to connect to a port 1 after 12 ms: no")
        == "Failed to connect to a port 1: no")
  }
}
