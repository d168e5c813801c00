import EtcdBase
import EtcdV3Commands

/// Runs the real `etcdctl` on the operator's machine.
struct Etcdctl {
  let code: Int32?
  /// The standard output and error.
  let text: String

  /// - Parameter patience: the command is killed after this time, and then has no code.
  init(_ words: [String], at host: MemberHost, hasSecret: Bool = true, patience: TimeSpan = .seconds(120)) {
    let machine = world.operatorProcess.machine
    say("the operator runs at \(host.name): etcdctl \(words.joined(separator: " "))")
    let process = SimulatedProcess(
      on: machine,
      variables: [
        "ETCDCTL_ENDPOINTS": host.address, "ETCD_JOIN_SECRET_FILE": hasSecret ? JoinPlan.secretPath : "",
      ])
    var code: Int32?
    process.run(words, root: CommandTable.root) { code = $0 }
    poll(atMost: patience) { !process.isAlive }
    process.kill()
    self.code = code
    text = String(utf8: process.output)
  }

  var lines: [[String]] { text.split(separator: "\n").map { $0.split(separator: " ").map(String.init) } }

  /// The arguments of the confirmation that a plan has printed.
  var confirmation: [String]? {
    lines.first { $0.last == "--confirm" && $0.dropFirst().first == "cluster" }.map { Array($0.dropFirst()) }
  }

  func contains(_ phrase: String) -> Bool { text.bytes.offset(of: phrase.bytes) != nil }

  /// The number that follows a word in a line.
  static func number(after word: String, in line: [String]) -> Int64? {
    zip(line, line.dropFirst()).lazy.compactMap { $0 == word ? Int64($1.prefix(while: \.isNumber)) : nil }.first
  }
}
