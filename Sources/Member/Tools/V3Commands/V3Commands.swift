// V3Commands: the v3 commands that Go's `etcdctl` also has, and the table of all v3 commands.
//
// To add a command, write it as a `static let` in an extension of `Command`, and add it to `CommandTable`. V3Support sends its requests and
// prints the replies. Commands that only etcd-swift has belong to AdminCommands, and those that work on files to OfflineCommands.
