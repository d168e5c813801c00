// OfflineCommands: the commands that work on files: snapshots, backups, and the data directory of a stopped member.
//
// `UtilityTable` lists those of `etcdutl`. `etcdctl` has some of them too, in both of its modes. They never call a member.
