import EtcdBackend
import EtcdMVCC

/// The keys and leases of a store that a leader sent, read into memory.
///
/// A million keys take half a second, so this is created on a thread of its own while the state machine goes on.
/// Installing it is then quick.
package final class LoadedSnapshot {
  let backend: any Backend
  let lessor: Lessor
  let store: Store

  /// Reads the whole store. `backend` belongs to this object until the state machine has installed it.
  package init(backend: any Backend, options: LessorOptions) {
    self.backend = backend
    lessor = Lessor(backend: backend, options: options)
    store = Store(backend: backend, leases: lessor)
  }

  /// Frees the memory. After an install this object holds the old content of the state machine.
  package func empty() {
    store.freeMemory()
    lessor.freeMemory()
  }
}
