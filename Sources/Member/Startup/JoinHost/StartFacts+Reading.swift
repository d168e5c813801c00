import EtcdBackend
import EtcdBootstrap
import EtcdConfig
import EtcdDisk
import EtcdJoin
import EtcdLifecycle
import EtcdPeers
import EtcdPlatform
import EtcdRecovery
import EtcdStartPlan
import EtcdStoreFiles
import EtcdWAL

extension StartFacts {
  /// Writes and locks nothing, so a member may be running on the directory.
  package init(
    reading settings: Settings, after handover: Handover? = nil, disk: any Disk = localDisk.value,
    engine: any StoreEngine = defaultStoreEngine
  ) {
    let directory = settings.directory
    self.init(settings, directory, after: handover)
    isBridge = BridgeChannel.toParent != nil
    do {
      use = try directory.use(disk)
      wasReadOnlyProxy = try use == .proxy && disk.exists(directory.path + "/proxy/readonly")
      wasWritableProxy = try use == .proxy && disk.exists(directory.path + "/proxy/writable")
    } catch { useProblem = "\(error)" }

    let files = JoinFiles(disk, directory)
    hasWAL = disk.hasWAL(in: directory.wal)
    hasData = files.hasData
    mismatch = settings.mismatchOfVolumes(disk)
    remains = hasWAL ? nil : settings.remainsOfMember(disk, engine)
    damage = RepairFiles(disk, directory).damage
    hasRepairSource = RepairFiles(disk, directory).cluster != nil
    hasForceMarker = ForceMarker(disk, directory).isSet
    hasUnfinishedForce = (try? RevisionBump.file(disk, directory).exists()) == true
    hasCommittedRestore = PreparedData(directory, disk).isCommitted
    needsRestoreCheck = files.needsRestoreCheck
    historyFile = try? RecordFiles(disk, directory).read()
    if historyFile == nil { orphanedHistoryFile = RecordFiles(disk, directory).copy.read() }

    do { record = try files.read() } catch { recordProblem = "\(error)" }
    isRecordOfData = files.describesData(record)
    isRecordOfRestore = files.hasRecordOfRestore
  }
}
