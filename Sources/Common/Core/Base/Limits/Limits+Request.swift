extension Limits {
  /// One request of a client. `--max-request-bytes` sets the largest request.
  package enum Request {
    /// Header bytes of a request: names, values and 32 a field, as HTTP/2 counts them.
    package static var headerBytes: Int { 64 * 1024 }
    /// Time for a request body to arrive: this, and a second more for each `bodyBytesPerSecond`. Go has no bound. Slow
    /// links still manage.
    package static var bodyTime: TimeSpan { .seconds(30) }
    package static var bodyBytesPerSecond: Int { 1024 }
    /// Bytes of a chunk's size line, and of all trailer fields after the last chunk.
    package static var chunkLineBytes: Int { 256 }
    /// A message may be this much larger than `--max-request-bytes`, for gRPC's overhead. As etcd 3.4: v3rpc/grpc.go.
    package static var grpcOverheadBytes: Int { 512 * 1024 }
    /// Bytes of JSON for each byte of the largest message. Base64 makes four of three. Names and spaces need the rest.
    package static var jsonBytesPerByte: Int { 2 }
    /// Largest reply. As grpc-go 1.26: server.go, defaultServerMaxSendMessageSize.
    package static var replyBytes: Int { Int(Int32.max) }
    /// A deadline further away than this counts as none. Clients send the largest number for "never".
    package static var deadlineTime: TimeSpan { .seconds(365 * 24 * 3600) }
    /// The buffer for replies keeps this much memory. A larger reply gives the rest back.
    package static var reusedReplyBytes: Int { 1024 * 1024 }
  }
}
