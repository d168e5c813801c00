// Runtime: the few calls of the C library that every module needs. It is part of the unsafe core.
//
// Invariant: C gets only pointers to local buffers, together with their sizes, and keeps none of them.

/// Bytes that own their storage. Parsers read from spans; use this for bytes that outlive the read.
package typealias Bytes = [UInt8]
