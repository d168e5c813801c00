import Base
import Platform

/// How many threads serve clients.
package struct ThreadSettings: Sendable {
  /// As given; 0 leaves it to the program.
  package var wanted = 0

  static let help =
    "Threads for the connections of clients: 1 leaves them to the main thread, 0 chooses by the number of processors."

  /// One processor is left to the member's own thread.
  package var forMember: Int { wanted > 0 ? wanted : processorCount - 1 }
  package var forProxy: Int { min(wanted > 0 ? wanted : processorCount, Limits.Server.threads) }
}
