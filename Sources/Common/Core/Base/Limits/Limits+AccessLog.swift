extension Limits {
  /// The access log, which must neither delay requests nor fill the memory.
  package enum AccessLog {
    /// Lines that wait for a slow disk or pipe: some five thousand. Further ones are lost, and their number is logged.
    package static var waitingBytes: Int { 1024 * 1024 }
    /// Bytes kept of a request's body until its line is written. A key is at the beginning of each request.
    package static var bodyStartBytes: Int { 256 }
    /// Bytes shown of a path or a name. Clients choose them, and they may be as long as a head.
    package static var shownBytes: Int { 512 }
    /// At its end the program waits this long for the last lines.
    package static var closeTime: TimeSpan { .seconds(1) }
  }
}
