// Peers: a member's traffic with the other members, in the protocol of Go etcd.
//
// `PeerNetwork` sends Raft's messages, and `PeerInput` gives the received ones to the replica. `Links` has the streams, `Port` answers
// other members' requests, `Calls` makes requests to them, `Snapshots` moves whole stores. The module opens no listener and knows no client.
