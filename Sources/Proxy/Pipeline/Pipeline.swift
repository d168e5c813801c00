// Pipeline: the stages that every request of the HTTP proxy and the gRPC proxy passes. Start with `RequestPipeline`.
//
// This is the only module that knows all sources of answers. It opens no port, and does not know which command line has started it.
