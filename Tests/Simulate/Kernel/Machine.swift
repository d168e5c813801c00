import EtcdBase
import EtcdEvent

/// A computer with an address, a name in DNS, a drive and clocks of its own.
final class Machine {
  /// No clock runs faster or slower than the true time by more than this share.
  static let largestDrift: Double = 0.01

  let name: String
  let number: Int
  /// It changes only while no process runs.
  var ip: Bytes
  /// Set if the machine has a name server of its own.
  var lookUp: ((_ name: String) -> [Bytes])?
  let drive: Drive = Drive()
  /// Configuration files, by path.
  var files: [String: String] = SecretStep.files
  var hasPower: Bool = true
  var listeners: [UInt16: SimulatedListener] = [:]
  let processorCount: Int = chance.among(1, 2, 4)
  let longestWakeDelay: TimeSpan = chance.among(.microseconds(100), .milliseconds(5), .milliseconds(20))
  /// On average, one of this many readings of the clock takes milliseconds.
  let readsPerStall: Int = chance.among(300, 3_000, 100_000)
  /// The most that a turn takes if the loop has more work, such as the next slice of a deletion.
  let longestBusyTurn: TimeSpan = chance.among(.microseconds(30), .milliseconds(2), .milliseconds(10))
  /// On average, a thread is preempted before one of this many reads of a socket.
  let readsPerPreemption: Int = chance.among(30, 1_000, 100_000)
  /// The time that it takes to apply one entry, unless the machine is short of CPU.
  let usualApplyTime: TimeSpan = chance.among(.zero, .zero, .microseconds(50), .microseconds(300))
  /// Nil unless the machine is short of CPU.
  var slowApplyTime: TimeSpan?
  /// Added to the time that packets to and from its peers travel.
  var distance: TimeSpan = .zero
  /// Packets between machines in different zones take `Fabric.zoneDelay` longer. A machine without a zone is near all others.
  var zone: Int?
  var wallError: TimeSpan = .zero
  private var rate: Double = 1
  /// A reading of the clock, and the true time of that reading.
  private var origin: (clock: Instant, time: Instant)
  private var lastPort: UInt16 = 32_000

  init(_ name: String) {
    self.name = name
    number = fabric.machines.count
    ip = [10, 0, 0, UInt8(number + 1)]
    origin = (Instant(nanoseconds: 0) + .seconds(Int64(3_600 * (number + 1))), now)
    fabric.machines.append(self)
  }

  var applyTime: TimeSpan { slowApplyTime ?? usualApplyTime }
  var hostName: String { name + ".test" }

  func unusedPort() -> UInt16 {
    lastPort = lastPort == .max ? 32_000 : lastPort + 1
    return lastPort
  }

  var clock: Instant {
    origin.clock + TimeSpan(nanoseconds: Int64(Double((now - origin.time).nanoseconds) * rate))
  }

  /// It is the year 2096, so that a certificate which was made just now is valid.
  var wallNanoseconds: Int64 { 4_000_000_000_000_000_000 + now.nanoseconds + wallError.nanoseconds }

  func drift(by share: Double) {
    origin = (clock, now)
    rate = 1 + share
  }

  /// The true time in which this machine's clock advances by at least `span`.
  func trueSpan(of span: TimeSpan) -> TimeSpan {
    TimeSpan(nanoseconds: Int64(Double(min(span, .seconds(1_000_000)).nanoseconds) / rate) + 2)
  }
}
