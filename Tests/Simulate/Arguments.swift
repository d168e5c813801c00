import Glibc

/// The command line of the simulator.
struct Arguments {
  enum Mode: String {
    case faults = ""
    case scenes = "--scenes"
    case accidents = "--accidents"
    case restores = "--restores"
    case joins = "--joins"
    case discovery = "--discovery"
    case secrets = "--secrets"
    case outages = "--outages"
    case benchmark = "--benchmark"
  }

  private static let usage: String = """
    usage: simulate [--seed N | --seeds A-B | --seconds S] [--minutes M] [--proxies N]
                    [--scenes | --accidents | --restores | --joins | --discovery | --secrets | --outages | --benchmark]
                    [--twice] [--keep-going] [--loud] [--commit C]
    """

  var seeds: ClosedRange<UInt64> = 1...20
  /// Real time after which no further seed begins.
  var seconds: Double?
  /// Simulated time with faults, for each seed.
  var minutes: Double = 1
  /// Nil if each seed draws the number.
  var proxies: Int?
  var mode: Mode = .faults
  var runsTwice: Bool = false
  var keepsGoing: Bool = false
  var commit: String = "unknown"

  init() {
    var rest = CommandLine.arguments.dropFirst()
    var givenSeeds: ClosedRange<UInt64>?
    func value<Value: LosslessStringConvertible>() -> Value {
      guard let value = rest.popFirst().flatMap(Value.init) else { Self.refuse() }
      return value
    }
    while let name = rest.popFirst() {
      switch name {
      case "--seed", "--seeds":
        let ends = (value() as String).split(separator: "-").compactMap { UInt64($0) }
        guard let first = ends.first, let last = ends.last, first <= last else { Self.refuse() }
        givenSeeds = first...last
      case "--seconds": seconds = value() as Double
      case "--minutes": minutes = value()
      case "--proxies": proxies = value() as Int
      case "--commit": commit = value()
      case "--twice":
        runsTwice = true
        showsTrace = true
      case "--keep-going": keepsGoing = true
      case "--loud": isLoud = true
      default:
        guard let named = Mode(rawValue: name) else { Self.refuse() }
        mode = named
      }
    }
    let fresh = UInt64(time(nil)) * 1_000
    seeds = givenSeeds ?? (seconds == nil ? seeds : fresh...fresh + 1_000_000)
  }

  var replayOptions: String {
    [
      "--minutes \(minutes)", mode.rawValue, proxies.map { "--proxies \($0)" } ?? "",
      runsTwice ? "--twice" : "",
    ].filter { !$0.isEmpty }
      .joined(separator: " ")
  }

  private static func refuse() -> Never {
    print(usage)
    exit(2)
  }
}
