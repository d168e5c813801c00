// AdminCommands: the commands of `etcdctl` that Go etcd does not have, such as `doctor`, `undelete` and `cluster recover`.
//
// Each has a folder, and is registered in the `CommandTable` of V3Commands. They examine the cluster with `ClusterVisit`, and leave
// the findings and the safety of a change to Diagnosis.
