// HTTP: HTTP/1.1, HTTP/2, WebSocket and gRPC framing, without sockets.
//
// The caller passes in the bytes of a connection and sends the bytes that come out. Handlers receive the events. HTTP/1.1 and
// HTTP/2 share `Exchange` (server side) and `Call` (client side), so other modules need not know which version a peer speaks.
// gRPC messages themselves are in Wire.
//
// It uses only memory. It never opens a socket, reads a clock (callers pass the time), uses random numbers, starts a thread, or imports
// Wire.
//
// One thread uses a connection. Handlers are called from `receive`, `flush`, `tick` and `connectionLost`. They may reply at once
// or later; the next `flush` sends the reply.
