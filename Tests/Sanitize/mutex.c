// Makes Swift's `Mutex` visible to ThreadSanitizer. Its fast path is inlined and instrumented, but a contended lock changes hands inside the
// runtime library. Without these wrappers, which run.sh links with `--wrap`, the data that it guards is reported as a race.
#include <sanitizer/tsan_interface.h>

#define LOCK "$s15Synchronization12_MutexHandleV9_lockSlowyys6UInt32VF"
#define UNLOCK "$s15Synchronization12_MutexHandleV11_unlockSlowyyF"
#define METHOD __attribute__((swiftcall)) void
#define SELF __attribute__((swift_context)) void *

METHOD real_lock(unsigned thread, SELF mutex) __asm__("__real_" LOCK);
METHOD real_unlock(SELF mutex) __asm__("__real_" UNLOCK);
METHOD lock(unsigned thread, SELF mutex) __asm__("__wrap_" LOCK);
METHOD unlock(SELF mutex) __asm__("__wrap_" UNLOCK);

METHOD lock(unsigned thread, SELF mutex) {
  real_lock(thread, mutex);
  __tsan_acquire(mutex);
}

METHOD unlock(SELF mutex) {
  __tsan_release(mutex);
  real_unlock(mutex);
}
