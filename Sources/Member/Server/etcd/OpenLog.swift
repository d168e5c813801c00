import EtcdBase
import EtcdConfig
import EtcdTelemetry

/// Opens the log and writes the notes from before it existed.
func openLog(_ settings: Settings, notes: [ConfigNote]) throws(LogSinkFailure) -> Log {
  let sink = try DescriptorLogSink(settings)
  LogRelay.shared.start()
  sink.write(notes)
  return Log(sink, package: "etcdmain")
}
