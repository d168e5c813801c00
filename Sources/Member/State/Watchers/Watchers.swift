// Watchers: who watches which keys, and what each watcher has received.
//
// Its main type is `WatchHub`. A member's state machine and a proxy's mirror each have one.
//
// The module is pure. It may import Base and Wire, and knows the store only as a `ChangeHistory`. It never sends anything: its
// owner empties `WatchHub.output`.
