extension Limits {
  /// Files and encoded values from outside, and the log's lines.
  package enum Input {
    /// A larger configuration file was not written by a person.
    package static var configFileBytes: Int { 1024 * 1024 }
    /// Lists within lists of a configuration file. Two are of use.
    package static var configFileDepth: Int { 32 }
    /// Keys of one map of a configuration file. Merging could otherwise double them again and again.
    package static var configFileKeys: Int { 10_000 }
    /// Arrays and objects inside each other. Go allows 10,000. Our stack is shared with others.
    package static var jsonNesting: Int { 1_000 }
    /// Protobuf messages inside each other. A nested transaction takes two levels, so this allows 500. Go has no bound
    /// but its stack.
    package static var messageNesting: Int { 1_000 }
    /// A larger certificate, key or revocation list is refused.
    package static var certificateFileBytes: Int { 16 * 1024 * 1024 }
    /// Signatures checked to find a chain from a certificate to a trusted one. As Go: crypto/x509,
    /// maxChainSignatureChecks.
    package static var chainSignatureChecks: Int { 100 }
    /// Bytes of a message, or of a field's value, that a log line shows. Names and keys from outside may be as long as
    /// a request.
    package static var logTextBytes: Int { 16 * 1024 }
    /// A log line waits this long for a full pipe. Then it is dropped.
    package static var logWaitMilliseconds: Int32 { 100 }
    /// The longest that a caller waits for its log line. A quarter of the default election timeout, so that a leader keeps its role.
    package static var logStallTime: TimeSpan { .milliseconds(250) }
    /// Log lines that are kept while the output is blocked: some thousands, which covers an ordinary disk stall.
    package static var queuedLogBytes: Int { 1024 * 1024 }
    /// An exiting process waits this long for a blocked log output, because its last lines say why it exits.
    package static var logFlushTime: TimeSpan { .seconds(5) }
  }
}
