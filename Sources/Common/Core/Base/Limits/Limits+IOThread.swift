extension Limits {
  /// The threads that carry the bytes of busy connections.
  package enum IOThread {
    /// How often the loop decides anew whether connections move. Long enough for some hundred turns, short for a person.
    package static var measuringInterval: TimeSpan { .milliseconds(100) }
    /// Connections, or their worth in requests, that have something to send in an average turn. From this on the threads take over: the way to
    /// another thread and back costs some ten microseconds, which many share then.
    package static var busyLoad: Int { 4 }
    /// With less than this, connections come back: a request on its own waits for each thread to wake up.
    package static var quietLoad: Int { 2 }
    /// Requests of one connection in a turn that count as much as another connection.
    package static var requestsPerLoad: Int { 4 }
    /// If the loop waits for a processor for more than this part of its time, 1 in so many, the threads are not used for a while.
    package static var crowdedShare: Int64 { 10 }
    package static var crowdedTime: TimeSpan { .seconds(30) }
    /// Connections that move in one turn. Each takes some ten microseconds.
    package static var movesPerTurn: Int { 16 }
    /// Bytes for a client that its thread may hold, besides the kernel.
    package static var windowBytes: Int { 128 * 1024 }
    /// A thread reports that it has sent this much, unless it has something else to report before.
    package static var reportedBytes: Int { 4 * 1024 }
    /// Received bytes that wait for the loop. Above this a thread reads no more.
    package static var undeliveredBytes: Int { 16 * 1024 * 1024 }
    package static var overloadPause: TimeSpan { .milliseconds(1) }
    /// Memory that is used again for the next turns.
    package static var keptEvents: Int { 1_024 }
    package static var keptBytes: Int { 1024 * 1024 }
    package static var spareBatches: Int { 4 }
    /// More threads than this do not help: the loop is busy with their requests.
    package static var threads: Int { 8 }
  }
}
