import EtcdBase
import EtcdPlatform

/// How many threads serve clients.
package struct ThreadSettings: Sendable {
  /// As given; 0 leaves it to the program.
  package var wanted = 0

  static let help =
    "Number of threads for client connections. 1 uses only the main thread; 0 selects a number based on the CPU count."

  /// One processor is left to the member's own thread.
  package var forMember: Int { wanted > 0 ? wanted : processorCount - 1 }
  package var forProxy: Int { min(wanted > 0 ? wanted : processorCount, Limits.Server.threads) }
}
