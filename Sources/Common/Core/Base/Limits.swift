/// Every bound of the programs, grouped by what it bounds. A queue, buffer, cache or retry without a bound is a bug.
///
/// A limit is declared in the `Limits.swift` of the module that uses it. If several do, it is in the one that the others import, or else
/// here. A module adds to a shared group with an extension. A bound that a flag can set names the flag.
///
/// Limits are computed properties. A new value for a `static let` would change the module's interface, and rebuild every module that imports it.
package enum Limits {
  /// Users who sign in, and their tokens.
  package enum Auth {}

  /// Backups that a member makes by itself (`--backup-dir`).
  package enum Backup {
    /// A member lists its folder this often, to confirm that the target still has the files of a restore.
    package static var checkTime: TimeSpan { .seconds(10) }
    /// Between two checkpoints, which show `backup verify --max-age` that the backups of an idle cluster are current.
    package static var checkpointTime: TimeSpan { .seconds(30) }
    /// A restored store continues so far behind the restored revision that no client sees a revision twice: a week at 1,500 writes a
    /// second, as etcd's operations guide recommends.
    package static var skippedRevisions: Int64 { 1_000_000_000 }
  }

  /// The client library, which `etcdctl` and the gRPC proxy use.
  package enum Client {
    /// Largest request. As etcd 3.4: clientv3/options.go.
    package static var sendBytes: Int { 2 * 1024 * 1024 }
    /// Largest reply.
    package static var receiveBytes: Int { Int(Int32.max) }
    /// Time for one attempt to connect, TLS handshake included. As grpc-go: minConnectTimeout.
    package static var connectTimeout: TimeSpan { .seconds(20) }
    /// Shortest interval between keep-alive pings. Servers close connections that ping more often. As grpc-go:
    /// internal.KeepaliveMinPingTime.
    package static var pingInterval: TimeSpan { .seconds(10) }
  }

  /// A compaction, and what it may cost the requests beside it. `--auto-compaction-mode` starts compactions.
  package enum Compaction {
    /// A late reader holds up a compaction for at most this long. Then its range ends with the error "compacted". A
    /// late watcher never holds one up: it is cancelled as compacted.
    package static var readerWaitTime: TimeSpan { .seconds(60) }
    /// Rows removed in one slice, unless `--experimental-compaction-batch-limit` says otherwise.
    package static var sliceRows: Int { 128 }
  }

  /// One connection, so that a bad client does not hurt the others. These hold for HTTP/1.1 and HTTP/2.
  package enum Connection {
    /// Input read at once from a client.
    package static var readChunkBytes: Int { 64 * 1024 }
  }

  /// Reads of a store that is not entirely in the page cache.
  package enum DiskReads {
    /// A task requests no further rows ahead once it waits for this many bytes.
    package static var aheadBytes: Int { 4 * 1024 * 1024 }
  }

  /// What a member remembers in its journal: events, the times of revisions, and the console's plots.
  package enum Events {}

  /// When a member counts as unfit, and how the cluster reacts.
  package enum Fitness {
    /// How long a diagnosis waits for its test write before it reports the disk as unverified. Peers wait two seconds for it.
    package static var probeTimeout: TimeSpan { .milliseconds(1_500) }
  }

  /// The gRPC proxy (`etcd grpc-proxy`).
  package enum GRPCProxy {
    /// Watches of one client stream. Another one is refused. A member bounds them by memory only.
    package static var watchesPerStream: Int { 100_000 }
  }

  /// An HTTP/2 peer, which may otherwise make us work or hold memory without end.
  package enum HTTP2 {}

  /// What members remember and tell each other about their history, and what they keep of replaced data.
  package enum History {
    /// Earlier timelines that a history lists. It travels in a header, and older ancestors only improve messages.
    package static var ancestors: Int { 8 }
    /// The largest revision bump of a forced start. The store's own revision gets the other half of the range.
    package static var revisionBump: Int64 { Int64(Limits.Raft.index / 2) }
  }

  /// Files and encoded values from outside, and the log's lines.
  package enum Input {
    /// Arrays and objects inside each other. Go allows 10,000. Our stack is shared with others.
    package static var jsonNesting: Int { 1_000 }
    /// Bytes of a message, or of a field's value, that a log line shows. Names and keys from outside may be as long as
    /// a request.
    static var logTextBytes: Int { 16 * 1024 }
  }

  /// Automatic membership with `--join`.
  package enum Join {
    /// One part of an uploaded snapshot. A process holds it in memory before it can check the signature.
    package static var uploadPartBytes: Int { 1 << 20 }
    /// The wait for the reply to a recovery order, which covers an examination of all members or the deletion of a large store.
    package static var orderTimeout: TimeSpan { .seconds(20) }
    /// A member must be unreachable for this long before an empty one with its name counts as its successor and not as a duplicate.
    package static var goneTime: TimeSpan { .seconds(3) }
  }

  /// The mirror of a proxy (`--mirror`).
  package enum Mirror {
    /// A confirmation without a reply for this long has failed.
    package static var confirmationTimeout: TimeSpan { .seconds(2) }
  }

  /// Pages for operators: health, metrics, profiles, key prefixes.
  package enum Page {
    /// Time for the read that `/health` waits for. As etcd 3.4: etcdhttp/metrics.go, checkHealth.
    package static var healthTimeout: TimeSpan { .seconds(1) }
    /// Bytes kept of a key prefix: two parts of a path of the usual length.
    package static var prefixBytes: Int { 64 }
  }

  /// Other members, and the links to them.
  package enum Peer {
    /// A link without input for this long is dropped. As etcd 3.4: rafthttp/peer.go, ConnReadTimeout.
    package static var silenceTime: TimeSpan { .seconds(5) }
  }

  /// How proxies choose a history, and how they verify what they remember of it.
  package enum ProxyHistory {}

  /// What Raft may hold, and what other members may send.
  package enum Raft {
    /// Payload of one entry. With its frame it must fit into a record that the log can read back.
    package static var entryBytes: Int { Limits.WAL.recordBytes - 1024 }
    /// No cluster reaches this term or index: an election adds one to the term, an entry one to the index.
    package static var term: UInt64 { 1 << 62 }
    package static var index: UInt64 { 1 << 62 }
    /// A message may raise a member's term by this much: more elections than a cluster holds in sixty years. The log
    /// tells an entry from a state by its term: a term twice as far ahead must be a member's id.
    package static var termLeap: UInt64 { 1 << 31 }
    /// Default of `--max-learners`. As etcd 3.4: membership/cluster.go, maxLearners.
    package static var learners: Int { 1 }
  }

  /// One range request. Small ranges are answered at once, large ones in slices as their client reads them.
  package enum Range {
    /// Some work is counted in rows or nodes. There, so many bytes of a value count as one more row.
    package static var rowBytes: Int { 1024 }
  }

  /// How members find damaged data, and mend it.
  package enum Repair {}

  /// Log lines that each failed request or refused connection would cause.
  package enum RepeatedLines {
    /// Lines with one cause that are written before the pacing begins, so that an operator sees each manual attempt.
    package static var burst: Int { 10 }
    /// A cause that has not occurred for this long has ended. It is well above `Limits.Retry.refusalPause`.
    static var quietTime: TimeSpan { .seconds(600) }
    /// Causes that are paced separately for each statement. Clients can invent causes, so further ones are paced together.
    package static var causes: Int { 64 }
  }

  /// One member's part in the cluster: proposals, applied entries and its log in memory.
  package enum Replica {
    /// Entries kept behind a snapshot, so that a slow follower can catch up from the log. As etcd 3.4:
    /// etcdserver/server.go, DefaultSnapshotCatchUpEntries.
    package static var catchUpEntries: UInt64 { 5_000 }
  }

  /// One request of a client. `--max-request-bytes` sets the largest request.
  package enum Request {
    /// A message may be this much larger than `--max-request-bytes`, for gRPC's overhead. As etcd 3.4: v3rpc/grpc.go.
    package static var grpcOverheadBytes: Int { 512 * 1024 }
    /// Largest reply. As grpc-go 1.26: server.go, defaultServerMaxSendMessageSize.
    package static var replyBytes: Int { Int(Int32.max) }
  }

  /// Retries after a refusal that only an operator can end, such as a changed password or an expired certificate.
  package enum Retry {
    /// The first pause is short, because a rotation of credentials causes refusals for a moment.
    static var firstPause: TimeSpan { .milliseconds(50) }
    /// The longest pause, give or take a fifth. Each attempt may cost a member a password hash or a TLS handshake.
    static var refusalPause: TimeSpan { .seconds(30) }
  }

  /// How a member verifies its own files.
  package enum Scrub {
    /// Revisions that the log names when `--force-new-cluster` drops damaged rows.
    package static var namedRows: Int { 20 }
  }

  /// All connections of one process together: a member's, a proxy's.
  package enum Server {}

  /// The key-value store on disk.
  package enum Store {
    /// Default of `--quota-backend-bytes`.
    static var defaultQuotaBytes: Int64 { 2 * 1024 * 1024 * 1024 }
    /// Share of the quota in use above which the log and a metric warn.
    package static var quotaWarningPercent: Int64 { 80 }
    /// Free disk space below which a member refuses writes: two of the largest requests and what a commit rewrites, so
    /// that deletions and compactions still work. Writes resume at twice as much.
    package static var diskReserveBytes: Int64 { 4 * 1024 * 1024 }
    /// Rows and bytes per transaction when a whole store is loaded. An fsync of the WAL may have to wait for one of them.
    package static var rowsPerLoadTransaction: Int { 16_384 }
    package static var bytesPerLoadTransaction: Int { 4 * 1024 * 1024 }
    /// A batch of writes goes to the commit thread when it has this size, if that thread is free.
    package static var batchBytes: Int { 16 * 1024 * 1024 }
  }

  /// The write-ahead log.
  package enum WAL {
    /// A larger record is damage, not data. As etcd 3.4: wal/decoder.go (10 MB).
    package static var recordBytes: Int { 10 * 1024 * 1024 }
  }

  /// Watchers of the v3 API.
  package enum Watch {}

  /// A member that votes and keeps no keys, and the preferred leader.
  package enum Witness {}
}

extension Limits {
  package enum RoundTrips {
    /// A route that has become longer shows after this many samples.
    static var kept: Int { 16 }
    /// A process counts as loaded only if this many samples in a row were slow.
    static var recent: Int { 3 }
    /// The first samples include cold caches and handshakes.
    static var settled: Int { 5 }
    /// Shorter times and differences are within the noise of scheduling.
    package static var noise: TimeSpan { .milliseconds(1) }
  }
}
