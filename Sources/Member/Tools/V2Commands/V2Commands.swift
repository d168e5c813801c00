// V2Commands: `etcdctl` with `ETCDCTL_API=2`, a client of the HTTP API of etcd 2.
//
// `V2CommandTable` lists the commands. Parser, help pages, errors and exit codes are those of another Go library than in the v3
// mode, so this module has its own. It never uses the v3 API, and reads files only through `OfflineCommands`.
