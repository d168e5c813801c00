import EtcdBase

/// A remedy that an operator can run exactly as printed. No other remedy has a command.
///
/// Each case needs a test that creates the situation and runs the command. The scenario `doctor coverage` reads this list to check that.
package enum RemedyCommand: Hashable, Sendable {
  case start(String, Deployment)
  case restart(String, Deployment)
  case synchronizeClock(String, Deployment)
  /// `argument` is the member's name, or its ID if the name is ambiguous.
  case replace(String, argument: String, isServing: Bool, isWitness: Bool, endpoints: [String])
  case removeUnstarted(MemberID, endpoints: [String])
  case removeLearner(MemberID, endpoints: [String])
  case removeWitness(MemberID, endpoints: [String])
  case add(String, peerURLs: [String], endpoints: [String])
  case promote(MemberID)
  /// `isTemporary`: the present leader has a higher priority, and takes the leadership back.
  case moveLeader(to: String, MemberID, leaderURL: String, isTemporary: Bool)
  case recoverSpace(hasRecentDeletions: Bool)
  case defragment(url: String)
  case disarm
  case undelete(arguments: String)
  case undeleteFromBackups(arguments: String, member: String, target: String, isEncrypted: Bool)
  case restoreFromBackups(member: String, flags: [String])
  case initialize
  case forceInitialization
  case recover(String)
  case restoreCluster
  case restoreCopy(name: String)
  case rejoin(String)
  case deleteCopy(member: String, name: String)
}

extension RemedyCommand {
  var needsQuorum: Bool {
    switch self {
    case .start, .restart, .synchronizeClock, .defragment, .restoreFromBackups, .initialize,
      .forceInitialization, .recover, .restoreCluster, .restoreCopy, .rejoin, .deleteCopy:
      false
    default: true
    }
  }
}
