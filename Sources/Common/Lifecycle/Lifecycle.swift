// Lifecycle: what signals do to a running member or proxy. It reloads the configuration, upgrades the binary in place, and stops.
//
// Nothing changes or stops before it has been validated. The module may import the other modules of Common, and never serves a request.
//
// It is part of the unsafe core. Invariants: the argument lists for `exec` are copies that end in a null pointer and are never freed.
// Other pointers are valid for one system call.
