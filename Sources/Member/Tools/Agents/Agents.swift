// Agents: the two commands of `etcdctl` that run as daemons beside a service.
//
// `register` keeps a key in the cluster while its service is healthy, and `follow` keeps a file equal to a key or a prefix.
