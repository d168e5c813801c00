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
}
