# Member m3 of a local three-member test cluster. The three files differ in name, directory and ports.
name: m3
data-dir: m3.etcd
listen-peer-urls: http://127.0.0.1:32380
initial-advertise-peer-urls: http://127.0.0.1:32380
listen-client-urls: http://127.0.0.1:32379
advertise-client-urls: http://127.0.0.1:32379
initial-cluster: m1=http://127.0.0.1:12380,m2=http://127.0.0.1:22380,m3=http://127.0.0.1:32380
initial-cluster-token: three-on-one-machine
initial-cluster-state: new
