// Process: the logs and notifications that a process writes, and what it finds out about itself. It is part of the unsafe core.
//
// Invariants: it parses nothing from a client or a peer. System calls get pointers only for their duration, each with its length.
