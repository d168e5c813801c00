// ProxyServer: the programs `etcd --proxy on|readonly` and `etcd grpc-proxy start`, with their ports, threads, start and shutdown.
//
// Each turns its flags into `PipelineSettings`. No rule about a request is written here.
