/// What the `Nemesis` can do.
enum Fault: CaseIterable {
  // Routes
  case loss, slowNetwork, slowLink, narrowLink, oneWayCut, cutLink, isolatedServer, isolatedLeader, briefOutage,
    outage,
    partition, bridge, flapping
  case cutClients, slowResponses, muteMember
  // Connections
  case refusedLink, refusedLeader, resetConnections, resetStorm, lostResponses, halfOpenConnections
  case exhaustedLimit
  case lateNames, failingNames, partialNames
  // Processes
  case kill, killLeader, powerCut, powerCutOfLeader, powerCutOfAll, killDuringSync, restartLoop, gracefulStop
  case pause, pauseLeader, migratedLeader, reload, slowProcessor
  // Disks
  case slowDisk, slowDisks, hangingDisk, ioError, ioErrorAtStart, fullDisk, bitRot, lostLog, damagedStore,
    emptiedProxy
  // Clocks
  case drift, wallClockJump

  /// It damages data, or makes writes fail.
  var breaksDisk: Bool {
    [.lostLog, .damagedStore, .bitRot, .ioError, .ioErrorAtStart, .fullDisk].contains(self)
  }

  /// Some kinds of requests may work under it while others fail.
  var isPartial: Bool {
    [.slowNetwork, .slowLink, .narrowLink, .refusedLeader, .muteMember, .slowDisk, .slowDisks].contains(self)
  }
}
