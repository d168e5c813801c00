// ProxyServer: the three proxy programs, with their ports, threads, start and shutdown.
//
// Each command line is translated into a `ProxyConfiguration`. No rule about a request or a member is written here.
