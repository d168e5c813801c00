extension Limits {
  /// Users who sign in, and their tokens.
  package enum Auth {
    /// Threads that check and hash passwords. One processor is left to the loop. More threads would starve the disk's.
    package static let passwordThreads = 4
    /// Password checks and hashes that wait, up to a tenth of a second each. Above it, the client with most of them
    /// gets "too many requests". Equal checks count once.
    package static let waitingPasswords: Int = 8_192
    /// Different passwords that wait for one user, or for all unknown names. All but one of them are wrong.
    package static let waitingPasswordsPerUser: Int = 64
    /// Tasks of clients that have gone are removed after this many new ones. Their memory counts for no connection.
    package static let passwordsPerSweep: UInt64 = 64
    /// The queue forgets half of what it remembers of each client after this many checks, some ten seconds of work for
    /// one thread. The client with the fewest checks goes first.
    package static let rememberedPasswordChecks = 256
    /// A sign-in is checked again this often if users change meanwhile.
    package static let signInAttempts = 8
    /// Simple tokens remembered. Each costs its user a password check, so this takes hours to fill.
    package static let simpleTokens = 100_000
    /// Simple tokens checked per second for expiry. An expired token is refused in any case.
    package static let tokensPerSweep = 1_000
    /// Longest signed token that is read. With the largest keys one has about a thousand bytes.
    package static let webTokenBytes = 8_192
    /// Signed tokens whose signature is remembered as good until they expire.
    package static let verifiedTokens = 4_096
    /// Checking a signature costs as much as this many requests, when turns are shared between connections.
    package static let signatureWeight = 16
    /// Messages that wait because this member has not applied their token yet.
    package static let messagesAheadOfToken = 1_000
    /// Longest shared secret for signed tokens.
    package static let tokenSecretBytes = 64 * 1024
    /// Passwords of the v2 API remembered as good until they change.
    package static let verifiedV2Passwords = 1_024
  }
}
