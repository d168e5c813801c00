// MVCC: the v3 keys, their history and their leases.
//
// `Store` executes ranges, writes, transactions and compactions. It finds keys in the `KeyIndex`, and their rows in a `Backend`. `Lessor`
// keeps the leases. The module is pure, and knows nothing about users or members.
//
// It is part of the unsafe core. Invariants: the index owns its nodes and records, and a pointer to one is valid until the index next
// changes. A row is valid during one visit. Keys and rows leave the module only as copies, or as spans for the duration of one call.
