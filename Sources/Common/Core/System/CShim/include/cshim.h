// Small C helpers that Swift cannot express: hardware CRC32C and calls that Glibc's module hides.
#ifndef CSHIM_H
#define CSHIM_H
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include <sys/socket.h>
#include <sys/uio.h>

/// CRC-32C (Castagnoli), continued from `crc` (0 to begin). Hardware where the processor has it.
uint32_t cshim_crc32c(uint32_t crc, const void *bytes, size_t count);
/// The table version, for comparison in tests.
uint32_t cshim_crc32c_table(uint32_t crc, const void *bytes, size_t count);
/// OpenSSL's SHA-1. `digest` has room for 20 bytes.
void cshim_sha1(const void *bytes, size_t count, uint8_t *digest);

int cshim_accept4(int fd, struct sockaddr *address, socklen_t *length);   // non-blocking, close-on-exec
int cshim_eventfd(void);                                                  // non-blocking, close-on-exec
int cshim_fallocate(int fd, off_t offset, off_t length);                  // blocks and size
int cshim_flock_exclusive(int fd);                                        // 0, or -1 with errno (EWOULDBLOCK when held)
int cshim_flock_shared(int fd);                                           // the same, beside other shared locks
int cshim_open(const char *path, int flags, mode_t mode);
/// Switches O_DIRECT. Returns 0, or -1 if that fails or the file system is neither ext4 nor XFS.
int cshim_set_direct(int fd, int is_direct);
/// An argument of main, the program's name first. Null after the last one; do not ask beyond that.
const char *cshim_argument(size_t index);
/// The path by which the program was executed, which may be relative; null if the kernel does not pass it.
const char *cshim_program_path(void);
/// Name of the calling thread as `ps -L` shows it; at most 15 characters are kept.
void cshim_name_thread(const char *name);
// The processors that this process may use.
int cshim_processor_count(void);
/// Monotonic and wall clock, nanoseconds.
int64_t cshim_monotonic_now(void);
int64_t cshim_realtime_now(void);
/// The C allocator: bytes in use, given back to it and kept, taken from the system by arenas and by mappings.
struct cshim_heap { ptrdiff_t used, free, arenas, mapped; };
struct cshim_heap cshim_heap(void);
/// Gives freed memory at the top of the heap back to the system.
void cshim_trim_heap(void);
/// Has the allocator reuse freed blocks of up to this size, instead of returning their pages to the system.
void cshim_reuse_blocks(size_t bytes);
/// malloc and free with a cache for I/O buffers; see blocks.c. Any thread may call them.
void *cshim_block_allocate(size_t bytes);
void cshim_block_free(void *block);
/// The size of the block that `cshim_block_allocate` returns for this many bytes, or 0 if it does not cache such blocks.
size_t cshim_block_size(size_t bytes);
void cshim_block_trim(void);
/// Takes the pages of the program and its libraries that cannot be written out of this process: those that are needed again
/// come back from the page cache, one cheap fault for sixteen of them.
void cshim_release_program_pages(void);
/// Makes a page fault in the program's code map at most this many bytes, rounded up to whole pages.
void cshim_limit_fault_around(size_t bytes);

/// Asks the name servers of /etc/resolv.conf for the SRV records of exactly this name. The answer's length, which may be beyond
/// `room`; or -1 and a `reason` of netdb.h (HOST_NOT_FOUND ...). Blocks.
int cshim_dns_query_services(const char *name, unsigned char *answer, int room, int *reason);
/// Writes the search domains, separated by spaces, and returns `ndots`.
int cshim_dns_search_list(unsigned char *text, int room);

/// `getaddrinfo` that asks DNS for the name as written first, and then applies the search list only if `may_search`. Blocks.
struct addrinfo;
int cshim_getaddrinfo_as_written(const char *name, const char *port, const struct addrinfo *hints, struct addrinfo **list,
                                 int may_search);

/// Profiles, by SIGPROF on each thread's own processor time. One at a time; begun, fed and ended by one thread.
/// 0, or -1 when one is under way or there is no memory for `words` of samples.
int cshim_profile_begin(size_t words, int samples_per_second);
/// Samples this thread from now on; again and again for the same one does nothing.
void cshim_profile_attach(int tid);
/// The samples, each a count (1), a depth and addresses from the innermost out; `free` them.
uint64_t *cshim_profile_end(size_t *words);

/// What another thread is doing: ask, give it a few milliseconds, then take. `slot` below 64 keeps several apart.
enum { CSHIM_STACK_FRAMES = 48 };
struct cshim_stack { int depth; uint64_t frames[CSHIM_STACK_FRAMES]; };
int cshim_stack_ask(int slot, int tid);
/// 1 where it answered in time.
int cshim_stack_take(int slot, struct cshim_stack *stack);

/// Where an address lies, as far as the loader knows: 0 where it does not. `symbol` may be null.
struct cshim_place { const char *module; uint64_t offset; const char *symbol; };
int cshim_find_place(uint64_t address, struct cshim_place *place);

/// From now on SIGTERM and SIGINT end the process at once, also one that is pending. Call it at the start, and after a failed exec.
void cshim_stop_at_once(void);
/// Leaves these signals to the event loop until it removes its handler. Block them before it installs that handler; this unblocks them.
void cshim_stop_through_loop(void);
/// Call it before exec. Returns the signal that forbids the exec, or 0. The next program must call `cshim_stop_at_once`.
int cshim_stop_prepare_exec(void);
/// Ends the process by SIGTERM or SIGINT. PID 1 cannot, and exits with code 0.
_Noreturn void cshim_stop_exit(int number);

/// Records the program that a restart executes: the open file `descriptor`, or the running program if that is -1. `path` may be null. The
/// pointers must stay valid. Returns the program's descriptor, which the next program inherits, or -1. No other descriptor is kept so far.
int cshim_restart_prepare(int descriptor, const char *path, char *const *arguments);
/// A path that executes the recorded program, even if its file has been replaced.
const char *cshim_restart_path(void);
/// The next program inherits this descriptor, unless it is closed before. Call it from one thread at a time.
void cshim_restart_keep(int descriptor);
/// Replaces this process with the program, and closes all descriptors above 2 that are not kept. Returns only if that fails.
/// After SIGTERM or SIGINT, the process ends instead.
void cshim_restart(char *const *environment);
/// Restarts after an abort, SIGSEGV or SIGBUS; the last two leave a core file first. The signal's number is written to `digits`, which are
/// two characters inside `environment`. The pointers must stay valid.
void cshim_restart_after_crash(char *const *environment, char *digits);
/// Sets the name that `ps` shows. Call it on the main thread.
void cshim_name_process(const char *name);
/// An anonymous file in memory, close-on-exec; -1 on failure.
int cshim_memory_file(const char *name);

/// Starts a program of the PATH. It gets `descriptors[i]` as its number i, and /dev/null in place of -1. `traits` is the raw value of
/// Swift's `ChildTraits`. Returns 0, or the number of the error.
int cshim_spawn(char *const *arguments, char *const *environment, const int *descriptors, int count, int traits, pid_t *child);
/// Makes the kernel kill this process when its parent exits. An exec of the parent does not count.
void cshim_die_with_parent(void);

/// The kernel's limit for one message.
#define CSHIM_MOST_DESCRIPTORS 253
/// Sends a message with descriptors over a Unix socket. Returns 0, or the number of the error.
int cshim_send_descriptors(int socket, const void *bytes, size_t length, const int *descriptors, int count);
/// Receives such a message without blocking, and returns its length as recv(2) does. The descriptors are close-on-exec.
ssize_t cshim_receive_descriptors(int socket, void *bytes, size_t capacity, int *descriptors, int *count);

#endif
