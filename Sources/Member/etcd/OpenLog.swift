import Base
import Config
import Telemetry

/// Opens the log and writes the notes from before it existed.
func openLog(_ settings: Settings, notes: [ConfigNote]) -> Result<Log, LogSinkFailure> {
  do throws(LogSinkFailure) {
    let sink = try DescriptorLogSink(settings)
    sink.write(notes)
    return .success(Log(sink, package: "etcdmain"))
  } catch { return .failure(error) }
}
