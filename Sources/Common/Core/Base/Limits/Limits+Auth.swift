extension Limits {
  /// Users who sign in, and their tokens.
  package enum Auth {
    /// Threads that check and hash passwords. One processor is left to the loop. More threads would starve the disk's.
    package static var passwordThreads: Int { 4 }
    /// Password checks and hashes that wait, up to a tenth of a second each. Above it, the client with most of them
    /// gets "too many requests". Equal checks count once.
    package static var waitingPasswords: Int { 8_192 }
    /// Different passwords that wait for one user, or for all unknown names. All but one of them are wrong.
    package static var waitingPasswordsPerUser: Int { 64 }
    /// Tasks of clients that have gone are removed after this many new ones. Their memory counts for no connection.
    package static var passwordsPerSweep: UInt64 { 64 }
    /// The queue forgets half of what it remembers of each client after this many checks, some ten seconds of work for
    /// one thread. The client with the fewest checks goes first.
    package static var rememberedPasswordChecks: Int { 256 }
    /// A sign-in is checked again this often if users change meanwhile.
    package static var signInAttempts: Int { 8 }
    /// Simple tokens remembered, two for each authentication. When the table is full, the user with the most tokens loses the one
    /// that was used least recently.
    package static var simpleTokens: Int { Aging.room(128, of: 100_000) }
    /// Simple tokens checked per second for expiry. An expired token is refused in any case.
    package static var tokensPerSweep: Int { 1_000 }
    /// Longest signed token that is read. With the largest keys one has about a thousand bytes.
    package static var webTokenBytes: Int { 8_192 }
    /// Signed tokens whose signature is remembered as good until they expire. They are evicted like simple tokens.
    package static var verifiedTokens: Int { Aging.room(4, of: 4_096) }
    /// Checking a signature costs as much as this many requests, when turns are shared between connections.
    package static var signatureWeight: Int { 16 }
    /// Messages that wait because this member has not applied their token yet.
    package static var messagesAheadOfToken: Int { 1_000 }
    /// When that many wait, this many of the clients with the most are refused at once, so that the queue is rarely searched.
    package static var messagesEvictedAtOnce: Int { 100 }
    /// Streams and watchers whose permissions are checked in one step after users or roles have changed: about a millisecond.
    package static var reviewedWatchersPerStep: Int { 2_000 }
    /// How often open v2 watches are compared with the v2 users and roles, so that a revoked one ends within a second.
    package static var v2WatchReviewInterval: TimeSpan { .milliseconds(250) }
    /// Subjects named in the log line about a reloaded CA file. A system's bundle has more than a hundred.
    package static var loggedCAs: Int { 8 }
    /// Longest shared secret for signed tokens.
    package static var tokenSecretBytes: Int { 64 * 1024 }
    /// Passwords of the v2 API remembered as good until they change.
    package static var verifiedV2Passwords: Int { Aging.room(2, of: 1_024) }
  }
}
