// Platform: threads, the messages and numbers that they share, and what the kernel tells about this process.
//
// It may import Base. Pure modules do not import it.
//
// It is part of the unsafe core. Invariants: system calls get pointers only for their duration, each with its length. A thread owns its
// job until the job ends.
