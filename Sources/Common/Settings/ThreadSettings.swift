import EtcdBase
import EtcdPlatform

/// How many threads serve clients.
package struct ThreadSettings: Sendable {
  /// As given; 0 leaves it to the program.
  package var wanted = 0

  /// One processor is left to the member's own thread.
  package var forMember: Int { wanted > 0 ? wanted : processorCount - 1 }
  package var forProxy: Int { min(wanted > 0 ? wanted : processorCount, Limits.Server.threads) }
}
