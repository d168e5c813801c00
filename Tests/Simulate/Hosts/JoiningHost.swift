import EtcdBase
import EtcdDisk
import EtcdMemoryStore
import EtcdReplica

/// A machine of a `Deployment`. It is switched off until the operator boots it.
final class JoiningHost: MemberHost {
  /// What a data directory holds, as of the last time that a member ran on it.
  struct Contents {
    let id: MemberID
    var history: String?
  }

  static let backupPath: String = "/var/simulated-backups"
  private static var volumeCount: Int = 0

  let deployment: Deployment
  /// Other deployments use the same names.
  let memberName: String
  /// A clone has the number of its original.
  private(set) var volume: Int = 0
  var contents: Contents?
  /// The copies of data that it has set aside, as far as they were checked.
  var checkedCopies: Int = 0
  /// Since when its process has been down or its disk has hung or lacked space.
  var brokenSince: Instant?
  /// The next start has `--backup-dir`.
  var hasBackups: Bool = false
  /// What its resolver has cached, in place of the present records.
  var staleRecords: [Bytes]?
  var hiddenRecords: [Bytes] = []
  private(set) var formerAddresses: [Bytes] = []

  init(_ memberName: String, in deployment: Deployment) {
    self.deployment = deployment
    self.memberName = memberName
    super.init("\(deployment.name)-\(memberName)", isWitness: false)
    machine.lookUp = { [unowned self] in deployment.addresses(of: $0, for: self) }
    loseVolume()
  }

  var hasData: Bool { machine.drive.content.inodes[directory.snap + "/db"] != nil }
  var copiesSetAside: Int {
    let names = try? MemoryDisk(machine.drive.content).names(in: directory.path)
    return names?.count { $0.hasPrefix(DataDirectory.removedPrefix) } ?? 0
  }

  override var mayExit: Bool { false }

  override func configure(_ options: inout Options) {
    options["name"] = memberName
    options["initial-cluster"] = nil
    options["initial-cluster-state"] = nil
    options["join"] = deployment.joinText
    options["cluster-size"] = "\(deployment.flags.initialSize)"
    if world.plan.securesClients {
      options["listen-client-urls"] = nil
      options["advertise-client-urls"] = nil
    }
    options["join-bootstrap"] = deployment.flags.isManual ? "manual" : "auto"
    options["join-replace-after"] = GoDuration.text(MembershipChecker.replaceAfter)
    options["backup-dir"] = hasBackups ? Self.backupPath : nil
  }

  override func log(_ line: String) {
    super.log(line)
    deployment.checker.logged(line, at: self)
  }

  /// The supervisor does not restart it.
  func switchOff() {
    isRetired = true
    kill(losesPower: true, downFor: .zero)
    machine.hasPower = false
  }

  func boot() {
    isRetired = false
    start()
  }

  func move(to address: Bytes) {
    switchOff()
    say("\(name) moves to \(addressText(address))")
    counts.add("moves")
    formerAddresses.append(machine.ip)
    machine.ip = address
  }

  func loseVolume() {
    switchOff()
    Self.volumeCount += 1
    volume = Self.volumeCount
    machine.drive.content = DiskContent(directories: ["/var"])
    contents = nil
    checkedCopies = 0
  }

  func cloneVolume(of original: JoiningHost) {
    say("\(name) gets a clone of the volume of \(original.name)")
    volume = original.volume
    machine.drive.content = original.machine.drive.content.copy()
    contents = original.contents
    checkedCopies = original.checkedCopies
  }
}
