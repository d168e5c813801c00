// CLI: what the commands of `etcdctl` and `etcdutl` share: parser, help, completion, output formats and the way to a cluster.
//
// A program is a table of `Command`s, from which help, completion and manual page follow. A command gets an `Invocation` with its
// arguments and flags, and prints its result through a `Printer`. It is synchronous: it runs the event loop until the reply is there.
//
// The commands are in `V3Commands`, `V2Commands` and `OfflineCommands`. This module imports none of them, and opens no store.
