// Interfaces: what the services, the links to peers and the pages know of their member.
//
// `Server` implements these protocols over the replica, and tests over a state in memory. `MemberContext` holds those that most parts
// need. Everything here is used on the loop; other threads report to it through `Completions`.
