// Event: the event loop, sockets, listeners, timers, the resolver and child processes. The only module that imports libevent.
//
// An `EventLoop` belongs to one thread, and so do the sockets, listeners and timers made on it. Only `Wake` may be used from
// another thread. Objects call their delegate or a stored closure, so an event allocates nothing.
//
// It may use sockets, timers, signals, clocks, and the resolver's own thread. It never interprets bytes. It reports errors and
// does not handle them.
//
// It is part of the unsafe core. Invariants: an event keeps its event base alive, and is freed together with the object that its callback
// gets. A callback keeps that object alive. Received bytes leave the module only as a span for the duration of one call.
