// MVCC: the v3 keys, their history and their leases.
//
// `Store` executes ranges, writes, transactions and compactions. It finds keys in the `KeyIndex`, and their rows in a `Backend`. `Lessor`
// keeps the leases. The module is pure, and knows nothing about users or members.
