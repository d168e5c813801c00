import EtcdHTTP

extension HeaderList {
  /// These fields for a streamed response. By default, nginx would hold back the events of a watch until its buffer is full.
  package func disablingProxyBuffering() -> HeaderList {
    var fields = self
    if !contains("x-accel-buffering") { fields.add("x-accel-buffering", "no") }
    return fields
  }
}
