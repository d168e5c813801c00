import EtcdBase
import EtcdDiagnosis
import EtcdDisk
import EtcdRecovery
import EtcdStateMachine

/// What a repair needs when neither log nor store can be read: three small files of JSON in `member`.
package struct RepairFiles {
  /// A member and its cluster.
  package struct Cluster: Equatable {
    package var id: ClusterID
    package var own: MemberID
    package var members: [MemberRecord]

    package init(id: ClusterID, own: MemberID, members: [MemberRecord]) {
      self.id = id
      self.own = own
      self.members = members
    }
  }

  private let disk: any Disk
  private let directory: String

  package init(_ disk: any Disk, _ directory: DataDirectory) {
    self.disk = disk
    self.directory = directory.member
  }

  /// From `peers`. Nil if the member has never had a peer that it could repair itself from.
  package var cluster: Cluster? {
    guard let json: JSONValue = file("peers").read(), let id: UInt64 = json["cluster"]?.uint64,
      let own: UInt64 = json["member"]?.uint64,
      let members: [MemberRecord] = json["members"].flatMap({ MemberRecord.readList($0.serialized()) })
    else { return nil }
    return Cluster(id: ClusterID(id), own: MemberID(own), members: members)
  }

  package func write(cluster: Cluster?) throws(DiskError) {
    try write(
      "peers",
      cluster.map {
        JSONValue([
          "cluster": .integer($0.id.rawValue), "member": .integer($0.own.rawValue),
          "members": try? JSONValue(parsing: MemberRecord.list($0.members)),
        ])
      })
  }

  /// From `damage`. While that file exists the member does not serve.
  package var damage: Damage? {
    file("damage").read().map {
      Damage(
        $0["reason"]?.string ?? "", isLogLost: $0["isLogLost"]?.bool ?? true,
        sources: $0["sources"].flatMap { [MemberID](json: $0) } ?? [])
    }
  }

  package func write(damage: Damage?) throws(DiskError) {
    try write(
      "damage",
      damage.map {
        JSONValue(["reason": .string($0.reason), "isLogLost": .bool($0.isLogLost), "sources": $0.sources.json])
      })
  }

  /// From `repaired`.
  package var lastRepair: RepairFacts? { file("repaired").read().flatMap { RepairFacts(json: $0) } }

  /// Counts a repair, and keeps it for the doctor.
  package func noteRepair(_ reason: String, in place: String, from source: String, wallNanoseconds: Int64)
    throws(DiskError)
  {
    var repair: RepairFacts = lastRepair ?? RepairFacts()
    repair.count &+= 1
    repair.time = TimeSpan(nanoseconds: wallNanoseconds)
    (repair.reason, repair.directory, repair.source) = (reason, place, source)
    try write("repaired", repair.json)
  }

  private func file(_ name: String) -> RecordFile { RecordFile(disk, in: directory, name, format: .plain) }

  /// Durable when it returns. Nil removes the file.
  private func write(_ name: String, _ json: JSONValue?) throws(DiskError) {
    if let json { try file(name).write(json) } else { try file(name).remove() }
  }
}
