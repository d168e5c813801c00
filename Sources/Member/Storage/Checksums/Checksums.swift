// Checksums: checksums of what was applied to a store. They let a member detect damage without asking other members.
//
// Fault model: the disk may change, lose, misplace or roll back any bytes of the store's file. Memory is trusted.
//
// Invariants:
// - A checksum is computed from the bytes in memory when they are written. It is computed from the file only if the last commit has none,
//   because an earlier release wrote it.
// - Every commit stores the `StoreChecksums` of its whole content. They are sums, so a commit only adds and subtracts its own changes.
// - A running store also has the checksum of each row in memory (`RowTable`), and verifies every row that it reads from the file. That table
//   is built when the store is opened, and is trusted only as far as it adds up to the stored sums.
//
// Example: one byte of a value changes while the member is stopped. At the start, the sum over the heads of all rows is still right, so the
// key index can be built. Four of the 256 cells are wrong, and only one row counts in all four. That row is refused; all others are served.
//
// It is part of the unsafe core. Invariant: a record is read only during the call that passes it, and within its length.
