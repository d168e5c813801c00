// Transport: joins the sockets of Event with TLS and HTTP, for members, proxies and clients.
//
// `HTTPServer` accepts connections on its `Ports`. `OutgoingConnection` opens them, and `PeerCall` calls other members over one.
// It never interprets requests.
//
// A connection belongs to one loop. Threads for handshakes and for I/O only borrow its socket and its TLS session. Output is
// collected during a turn, and sent once at its end.
