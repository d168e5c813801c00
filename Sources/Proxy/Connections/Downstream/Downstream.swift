// Downstream: what every proxy has towards its clients and its operator: the ports, its own pages, and the run from the start to a signal.
//
// The HTTP proxy, the gRPC proxy and the TCP gateway share it. It knows nothing of members, and forwards nothing.
