import EtcdBackend
import EtcdLMDB
import EtcdPlatform

// StoreFiles: opening a store or a snapshot file, whichever format it has.
//
// This module chooses the storage engine, and no other module imports one. `SnapshotFile` reads snapshots, and `OfflineStore` has the
// operations on a store that no member has open.
//
// It is part of the unsafe core. Invariant: a file stays open as long as its rows are being visited.

/// The engine of members, mirrors and tools.
package var defaultStoreEngine: any StoreEngine { localStoreEngine.value }

package let localStoreEngine: PerProcess<any StoreEngine> = PerProcess { lmdbEngine }
