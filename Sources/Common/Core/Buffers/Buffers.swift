// Buffers: the only code that turns memory into views of bytes. It is part of the unsafe core.
//
// Invariants:
// - A declaration without a pointer in its signature is memory-safe for any arguments. A wrong index or count stops the process.
// - A `ByteSpan` cannot outlive the memory that it shows, and a `FixedWriter` cannot leave the closure that gets it.
// - No uninitialized byte can be read or sent: a `FixedWriter` must be filled completely.
//
// These rely on Swift's rule of exclusive access: while a method of a `ByteWriter` runs a closure, that closure must not use the same
// writer. The compiler checks that for local values. For a property of a class, only debug builds do, unless `OutputBuffer` lends it.
//
// The declarations with pointers serve the rest of the unsafe core. Strict memory safety keeps other modules from using them.
