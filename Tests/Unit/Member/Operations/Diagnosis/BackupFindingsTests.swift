import EtcdBase
import Testing

@testable import EtcdDiagnosis

@Suite struct BackupFindingsTests {
  private func cluster(age: Int64?, failure: String? = nil) -> ClusterFacts {
    var cluster: ClusterFacts = healthyCluster()
    var backup: BackupFacts = BackupFacts()
    (backup.restorable, backup.failure) = (age.map { .seconds(1_800_000_000 - $0) }, failure)
    cluster.members[1].facts?.backupTarget = "/mnt/backup"
    cluster.members[1].facts?.backup = BackupFacts(json: backup.json)
    return cluster
  }

  @Test func `current backups are in the summary`() {
    #expect(cluster(age: 10).lines == [])
    #expect(cluster(age: 10).summary.hasSuffix("backups restorable to 2027-01-15T07:59:50Z"))
  }

  @Test(
    arguments: [(nil, nil, .warning), (180, nil, .warning), (1_000, nil, .problem), (5, "full", .problem)]
      as [(Int64?, String?, Finding.Severity)])
  func `missing, late and failing backups are findings`(
    age: Int64?, failure: String?, severity: Finding.Severity
  ) {
    #expect(cluster(age: age, failure: failure).findings().map(\.severity) == [severity])
  }

  @Test func `backups that an earlier release does not report on are not taken for good`() {
    var cluster: ClusterFacts = cluster(age: 10)
    cluster.members[1].facts?.backup = nil
    #expect(cluster.lines == ["warning m2: does not report whether its backups in /mnt/backup can be restored"])
  }
}
