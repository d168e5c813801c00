// Raft: how members agree on one order of entries.
//
// A `Node` takes messages, proposals and ticks. It returns a `Ready`: what to write, what to apply, what to send. The
// comment on `Ready` is the contract with its owner.
//
// The module decides and does no I/O. It may import Base and Wire, and uses no socket, file, clock, thread or random
// number of its own: time is a tick, and the configuration holds a seeded generator.
//
// It never lets a promise leave before the promise is durable: a vote before the vote is on disk, an acknowledgement
// before the entries are.
//
// Behaviour is that of etcd 3.4's package `raft`, whose own test scripts run here unchanged. Comments name the
// differences: reads have numbers of the leader's (Node+ReadIndex.swift), a member with an unapplied snapshot does
// not campaign (Node+Election.swift), writes may be in progress while the node decides (Node+Ready.swift), and a
// rejected append skips whole terms, as in 3.5 (Node+Replication.swift). Go's has no witness (Node+Witness.swift),
// and its followers never commit by themselves (Node+FollowerCommit.swift).
