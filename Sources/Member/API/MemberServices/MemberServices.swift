// MemberServices: the services that only a member has: leases, members, maintenance, users, locks and elections, and the v2 API.
//
// `ClientServices` makes them, together with the key services of `Services`. They see their member through `Interfaces` only, so tests
// run them over a state in memory. They open no sockets; only passwords and long lists use threads.
