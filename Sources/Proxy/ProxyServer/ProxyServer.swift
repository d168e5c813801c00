// ProxyServer: the three proxy programs, with their ports, threads, start and shutdown.
//
// It gets `ProxySettings`, whichever command was used. No rule about a request or a member is written here.
