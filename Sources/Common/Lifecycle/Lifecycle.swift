// Lifecycle: what signals do to a running member or proxy. It reloads the configuration, upgrades the binary in place, and stops.
//
// Nothing changes or stops before it has been validated. The module may import the other modules of Common, and never serves a request.
