import EtcdBase
import Testing

@testable import EtcdConfig

@Suite struct ProxyFileTests {
  private let command = ["grpc-proxy", "start", "--config-file", "f.yml"]

  private func read(_ file: String, _ flags: [String] = []) throws -> ProxyCommandLine {
    guard case .proxy(let settings) = outcome(command + flags, file: file) else {
      throw try ending(command + flags, file: file)
    }
    return settings
  }

  @Test func `keys are flag names, and flags add to the file`() throws {
    let read = try read(
      "\u{FEFF}endpoints: [a:1, b:2]\r\nendpoint-weights: [5, 1]\r\nproxy-protocol: on\r\nmax-send-bytes: 2MiB\r\n",
      ["--readonly"])
    #expect(read.given.endpoints == ["a:1", "b:2"] && read.older.weights == ["5", "1"])
    #expect(
      read.clientPorts.proxyProtocol == "on" && read.older.sendBytes == 2 << 20 && read.proxyFeatures.isReadOnly
    )
  }

  @Test(arguments: [
    ("", "no settings"), ("read-only: true", "readonly"), ("readonly: false", "contradicts"),
    ("drain-delay: 5", "unit"),
    ("drain-delay: -1s", "between"), ("namespace: 010", "quotes"), ("namespace: [a]", "not a valid"),
    ("check-config: true", "unknown key"), ("debug: true\ndebug: false", "twice"), ("namespace:", "no value"),
    ("debug: true\n---\nnamespace: a", "more than one"),
  ])
  func `a mistake in the file is an error that names it`(file: String, words: String) throws {
    let ended = try ending(command + ["--readonly"], file: file)
    #expect(ended.code == 1 && ended.errors.contains(words), "\(ended.errors)")
  }

  @Test func `a reload takes over only the reloadable flags, and shows no password`() throws {
    var running = try read("mirror: all\nmirror-user: u:old")
    let changes = running.update(.reloads, from: try read("readonly: true\nmirror: all\nmirror-user: u:new"))
    #expect(
      changes.map(\.text) == [#"readonly from "false" to "true""#, #"mirror-user from "u:***" to "u:***""#])
    #expect(running.proxyFeatures.isReadOnly && running.proxyFeatures.mirror.user == "u:old")
  }

  @Test(arguments: [
    ("listen-addr: localhost:23790", 0), ("listen-addr: 0.0.0.0:23790", 1), ("listen-addr: 127.0.0.1:1", 1),
    ("listen-addr: 0.0.0.0:1\nadvertise-client-url: p:1", 0),
    ("listen-addr: 0.0.0.0:1\nadvertise-self: true", 0),
  ])
  func `the default advertised address gets a warning where it cannot be right`(file: String, count: Int) throws
  {
    #expect(try read(file).warnings.count == count)
  }

  @Test(arguments: [
    ("readonly", "true", "false"), ("namespace", "a", "''"), ("endpoints", "a:1", "127.0.0.1:2379"),
  ])
  func `a guarded setting reverts to its default only explicitly`(key: String, value: String, standard: String)
    throws
  {
    let running = try read("---\n\(key): \(value)")
    #expect(running.omission(in: try read("debug: true"))?.contains(key) == true)
    #expect(running.omission(in: try read("\(key): \(standard)")) == nil)
  }

  @Test func `join may be a list, and its times need a unit`() throws {
    let (join, words) = ("join: [http://a:1, http://b:1]\n", ["--config-file", "f.yml"])
    #expect(try read(join).given.join == "http://a:1,http://b:1")
    #expect(try settings(words, file: join + "proxy: on").join.text == "http://a:1,http://b:1")
    #expect(try ending(words, file: join + "join-replace-after: 300").errors.contains("has no unit"))
  }
}
