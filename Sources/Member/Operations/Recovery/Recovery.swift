// Recovery: decides which copies of the data belong together, and when one may replace another. It does no I/O of its own.
//
// Fault model. Beyond crashes and partitions, any number of data directories may be emptied, rolled back to an earlier state, restored
// from a snapshot, forced into a new cluster, or damaged on disk. Members may run Go etcd, which reports no history.
// Members do not lie.
//
// Invariants:
//
// 1. Two members exchange Raft messages only while nothing shows that their copies belong to different histories (`HistoryKeeper`).
// 2. A member that has lost a directory with which it took part neither votes nor acknowledges, once any peer has told it so. An empty
//    witness does not choose between members with data even before that.
// 3. A repair replaces a copy only by one of the same, known history (`RepairMachine`).
// 4. An intact copy is replaced only if a majority of independently derived copies differs from it (`RepairVerdict`).
// 5. Whatever is replaced without proof that the new copy contains it goes to the `Quarantine`.
//
// Three independent kinds of evidence tell histories apart, because each has a blind spot:
//
// - The `History` differs after a new bootstrap, a restore or a forced start. It is missing in older directories.
// - The identity of each peer's directory shows that a volume was emptied, before any second history exists.
// - The `LogLineage` shows that committed logs have forked, as happens when a majority is rolled back within one history.
//
// An example: A, B and C hold history H. A and B restart with empty volumes while C is down, elect a leader and draw history J. When C
// returns, each side reads the other's `CopyStatement` as it opens a link, and refuses the link. C cannot reach a quorum of H, so it exits
// with its data untouched. A and B go on, and report the conflict. Had C been reachable at their start, it would have told A and B that it
// knows other directories for them, and they would have exited before their first vote.
