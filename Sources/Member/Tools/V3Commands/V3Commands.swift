// V3Commands: the commands of `etcdctl` that call members over the v3 API.
//
// To add a command: write it as a `static let` in an extension of `Command`, in a file of `Commands/`, and add it to `CommandTable`.
// It sends its requests through `Invocation+Calls`. `Printers/` has one function for each kind of reply, with all of its formats.
//
// Commands that work on files belong to `OfflineCommands`.
