// Join: the decisions of `--join`, by which a cluster bootstraps, grows and replaces its members without an operator. It does no I/O.
//
// Every process polls all addresses that it has heard of (`Survey`), and gets each one's `Presence`. A request only tells the receiver
// where to ask back; all decisions rest on replies. A process without data is a `Candidate`, one with data passes the `StartCheck`, and the
// leader changes the membership as its `Autopilot` decides.
//
// Fault model. Processes crash, pause, lose their volumes and change their addresses. Volumes may be cloned. The network may partition, and
// DNS may be late, partial, or different for each process. Other clusters with the same flags, even on copies of the
// volumes, may get addresses that this one had. Processes do not lie.
//
// Invariants, which `Candidate`, `StartCheck` and `Autopilot` assert before they act:
//
// 1. A cluster is bootstrapped only by exactly `--cluster-size` candidates that have stored the same `InitialMembership`. None of them has ever seen
//    a member with data, and every address that any of them has heard of has replied that it is empty.
//    `etcdctl cluster init --force` waives the second sentence.
// 2. A member ID belongs to one data directory. An empty directory always gets a new ID.
// 3. Data is set aside only if a leader with a quorum reports that the cluster no longer uses it: a leader of the same history, or of one
//    that an operator has put in its place. Only an operator deletes it.
// 4. The autopilot never has more voters than the size, and never lowers the failure tolerance unless the size was lowered.
// 5. A restore or a recovery begins a timeline only after a majority of the former voters has stopped for good, unless it is forced
//    (`Takeover`).
//
// The current answer for the name decides which processes these rules apply to (`NameAnswer`). A remembered or gossiped address can lead to a
// member of the same cluster, but never to a new member or a rival.
//
// A second cluster therefore needs `--cluster-size` new candidates whose name lists no address outside their group. That cannot be told from a
// first start, and only `--join-bootstrap manual` excludes it.
//
// An example: A, B and C are voters, and C restarts with an empty volume. C finds data at A and asks to join that history under a new ID. The
// leader sees that the old C is unreachable, frees its peer URL and adds the learner. When the learner has caught up, the leader removes the
// old C and promotes the new one. If the old volume is mounted again later, the leader reports its ID as removed, and C sets it aside.
