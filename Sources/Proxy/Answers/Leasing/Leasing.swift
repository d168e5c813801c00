// Leasing: lets a proxy own keys, and answer linearizable reads of them without a member. As etcd 3.4: clientv3/leasing.
//
// `LeasedKeys` is the source of answers. `LeasingTable` decides, and `LeasingHub` carries that out. All keys here are absolute.
