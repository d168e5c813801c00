// LMDB: the storage engine, which keeps a store in one LMDB file.
//
// `LMDBBackend` serves the event loop and collects its changes in a `Batch`, which `CommitThread` writes. Other modules see only the
// protocols of `Backend`. The engine never reports a commit before it is durable.
