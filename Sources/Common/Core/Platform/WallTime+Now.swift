import EtcdBase
import Glibc

extension WallTime {
  /// The wall clock, in the time zone of this process.
  package static func now() -> WallTime {
    let nanoseconds = System.wallNanoseconds
    var seconds = time_t(nanoseconds / 1_000_000_000)
    var civil = tm()
    localtime_r(&seconds, &civil)
    return WallTime(nanoseconds: nanoseconds, offsetSeconds: civil.tm_gmtoff)
  }
}
