// TLS: TLS connections and certificates on top of OpenSSL, without sockets.
//
// A `TLSContext` holds what sessions share: certificate and key, trusted certificates, cipher suites, and the rules for the
// peer's certificate. A `TLSSession` is one connection. The caller passes in the bytes of the connection and sends the bytes that
// come out.
//
// It may use OpenSSL and the files named in its settings. Checking a certificate reads the clock. It never touches a socket
// or looks up a name (the caller does, see `PeerCertificate.check`). Only the keys that `ClusterSecrets` makes are kept in Swift values.
//
// It is part of the unsafe core. Invariants: each OpenSSL object has one Swift owner that frees it, and that outlives OpenSSL's callbacks
// to it. Input is read only during the call that passes it, and plaintext leaves only as a span for the duration of one call.
