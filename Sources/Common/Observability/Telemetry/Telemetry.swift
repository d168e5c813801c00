// Telemetry: log output, the text format of metrics, debug pages, and readiness for systemd. Members and proxies share it.
//
// It may use the log's outputs, certificate files, /proc and systemd's socket. It knows nothing about stores or clusters: callers pass in values,
// and it writes text.

@_exported import EtcdProcess
