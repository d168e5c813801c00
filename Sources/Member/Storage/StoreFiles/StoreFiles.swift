// Storage: everything that a member stores on disk.
//
// `WAL` is the write-ahead log, `SnapStore` the snapshot files, both in etcd's own formats. `DataDirectory` names
// their paths. `Backend` is the interface of the key-value tables. A `StoreEngine` opens a `DurableStore`, the backend
// on disk; `MemoryBackend` has no disk. `BoltReader` and `BoltWriter` exchange bbolt files with Go's etcd.
//
// Only the folder of the engine knows its library. Files are used through a `Disk` where tests need one that fails or forgets.
//
// It never reports "durable" before the disk does. It repairs a torn write at the end of the log, never other damage.
// It never continues after a failed write or sync: the content of the disk is unknown then until the next start.
