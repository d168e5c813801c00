import EtcdBase
import Testing

@testable import EtcdConfig

@Suite struct ProxyFileTests {
  private let command = ["proxy", "--config-file", "f.yml"]

  private func read(_ file: String, _ flags: [String] = []) throws -> ProxyCommandLine {
    guard case .proxy(let settings) = outcome(command + flags, file: file) else {
      throw try ending(command + flags, file: file)
    }
    return settings
  }

  @Test func `keys are flag names, and flags add to the file`() throws {
    let read = try read(
      "\u{FEFF}endpoints: [a:1, b:2]\r\nendpoint-weights: [a:1=5]\r\nproxy-protocol: on\r\nmax-request-bytes: 2MiB\r\n",
      ["--readonly"])
    #expect(read.given.endpoints == ["a:1", "b:2"] && read.proxyFeatures.preference.weights == ["a:1": 5])
    #expect(
      read.clientPorts.proxyProtocol == "on" && read.given.maxRequestBytes == 2 << 20
        && read.proxyFeatures.isReadOnly
    )
  }

  @Test(arguments: [
    ("", "no settings"), ("read-only: true", "readonly"),
    ("drain-delay: 5", "unit"),
    ("drain-delay: 25h", "between"), ("namespace: 010", "quotes"), ("namespace: [a]", "not a valid"),
    ("check-config: true", "unknown key"), ("share: true\nshare: false", "twice"), ("namespace:", "no value"),
    ("share: true\n---\nnamespace: a", "more than one"),
  ])
  func `a mistake in the file is an error that names it`(file: String, words: String) throws {
    let ended = try ending(command + ["--endpoints=a:1"], file: file)
    #expect(ended.code == 1 && ended.errors.contains(words), "\(ended.errors)")
  }

  @Test func `a reload takes over only the reloadable flags, and shows no password`() throws {
    let mirror: String = "endpoints: a:1\nmirror: all\n"
    var running = try read(mirror + "mirror-user: u:old")
    let changes = running.update(.reloads, from: try read(mirror + "readonly: true\nmirror-user: u:new"))
    #expect(
      changes.map(\.text) == [#"readonly from "false" to "true""#, #"mirror-user from "u:***" to "u:***""#])
    #expect(running.proxyFeatures.isReadOnly && running.proxyFeatures.mirror.user == "u:old")
  }

  @Test(arguments: [("readonly", "true", "false"), ("namespace", "a", "''")])
  func `a guarded setting reverts to its default only explicitly`(key: String, value: String, standard: String)
    throws
  {
    let flags: [String] = ["--endpoints=a:1"]
    let running = try read("---\n\(key): \(value)", flags)
    #expect(running.omission(in: try read("share: true", flags))?.contains(key) == true)
    #expect(running.omission(in: try read("\(key): \(standard)", flags)) == nil)
  }

  @Test func `join may be a list, and its times need a unit`() throws {
    let (join, words) = ("join: [http://a:1, http://b:1]\n", ["--config-file", "f.yml"])
    #expect(try read(join).given.join == "http://a:1,http://b:1")
    #expect(try settings(words, file: join + "proxy: on").join.text == "http://a:1,http://b:1")
    #expect(try ending(words, file: join + "join-replace-after: 300").errors.contains("has no unit"))
  }
}
