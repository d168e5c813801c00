// LMDB: the storage engine, which keeps a store in one LMDB file.
//
// `LMDBBackend` serves the event loop and collects its changes in a `Batch`, which `CommitThread` writes. Other modules see only the
// protocols of `Backend`. The engine never reports a commit before it is durable.
//
// It is part of the unsafe core. Invariants: a pointer into the map is valid while the transaction that found it is open, and one into a
// batch while that batch exists. Neither is kept beyond the visit that gets it.
