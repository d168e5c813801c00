import EtcdBase

/// The value of `--feature-gates`.
///
/// As etcd 3.7: server/features/etcd_features.go and pkg/featuregate. Gates of features that are not built accept only
/// the value that describes this member.
package struct FeatureGates: Hashable, Sendable {
  /// Values by the gate's name, without `AllAlpha` and `AllBeta`.
  private var values: [String: Bool] = [:]
  private var stages: [Stage: Bool] = [:]

  /// A gate as the metrics show it.
  package struct State: Sendable {
    package let name: String
    package let stage: String
    package let isEnabled: Bool
  }

  init() {}

  init(parsing text: String) throws(InvalidFlagValue) {
    for word in text.split(separator: ",") {
      let (name, value) = try Self.pair(word)
      if let stage = Stage(rawValue: name) {
        stages[stage] = value
      } else if Self.all.contains(where: { $0.name == name }) {
        values[name] = value
      } else {
        throw InvalidFlagValue(reason: "unrecognized feature gate: \(name)")
      }
    }
    // A gate's own value counts more than that of its stage.
    for (stage, value) in stages {
      for gate in Self.all where gate.stage == stage && values[gate.name] == nil { values[gate.name] = value }
    }
    for gate in Self.all {
      guard case .fixed(let fixed) = gate.meaning, let value = values[gate.name], value != fixed else {
        continue
      }
      throw InvalidFlagValue(
        reason: "feature gate \(gate.name) cannot be \(value): the member does not have it")
    }
  }

  private static func pair(_ word: Substring) throws(InvalidFlagValue) -> (name: String, value: Bool) {
    let parts = word.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
      .map { trimmed($0) }
    guard parts.count == 2 else { throw InvalidFlagValue(reason: "missing bool value for \(parts[0])") }
    do throws(GoNumber.Failure) { return (parts[0], try GoNumber.bool(parts[1])) } catch {
      throw InvalidFlagValue(reason: "invalid value of \(parts[0])=\(parts[1]), err: \(error.text)")
    }
  }

  /// The form that the command line accepts, sorted by name.
  var text: String { values.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }.joined(separator: ",") }

  private enum Stage: String, CaseIterable {
    case alpha = "AllAlpha", beta = "AllBeta"
    var label: String { self == .alpha ? "ALPHA" : "BETA" }
  }

  private enum Meaning: Sendable {
    /// The gate is another name of this flag.
    case flag(String, any Flag<Settings>.Path<Bool>)
    /// There is no flag for this setting.
    case setting(any Flag<Settings>.Path<Bool>)
    /// The member cannot switch the feature. It behaves as with this value.
    case fixed(Bool)
  }

  private static let all: [(name: String, stage: Stage, meaning: Meaning)] = [
    ("CompactHashCheck", .alpha, .flag("experimental-compact-hash-check-enabled", \.compactHashCheck)),
    ("FastLeaseKeepAlive", .beta, .setting(\.renewsAtOnce)),
    ("InitialCorruptCheck", .alpha, .flag("experimental-initial-corrupt-check", \.initialCorruptCheck)),
    ("LeaseCheckpoint", .alpha, .flag("experimental-enable-lease-checkpoint", \.leaseCheckpoint)),
    (
      "LeaseCheckpointPersist", .alpha,
      .flag("experimental-enable-lease-checkpoint-persist", \.leaseCheckpointPersist)
    ),
    ("PriorityRequest", .alpha, .setting(\.prefersRevocations)),
    ("SetMemberLocalAddr", .alpha, .setting(\.choosesPeerSource)),
    (
      "StopGRPCServiceOnDefrag", .alpha,
      .flag("experimental-stop-grpc-service-on-defrag", \.stopsServingToDefragment)
    ),
    ("TxnModeWriteWithSharedBuffer", .beta, .fixed(true)),
  ]

  /// Copies the values to the settings that the gates stand for. Call it once, when all settings are read.
  func apply(to settings: inout Settings) throws(ConfigFailure) {
    for gate in Self.all {
      guard let value = values[gate.name] else { continue }
      if case .setting(let path) = gate.meaning { settings[keyPath: path] = value }
      guard case .flag(let flag, let path) = gate.meaning else { continue }
      if settings.origins[flag] != nil {
        let use = "--feature-gates=\(gate.name)=(true|false)"
        throw .verifying(
          "cannot specify both flags: --\(flag)=(true|false) and \(use) at the same time, please just use \(use)"
        )
      }
      settings[keyPath: path] = value
      settings.origins[flag] = .derived("--feature-gates")
    }
  }

  /// All gates by name. Those that a flag has set count too.
  package func states(in settings: Settings) -> [State] {
    let gates: [State] = Self.all.map { gate in
      let isEnabled: Bool =
        switch gate.meaning {
        case .flag(_, let path), .setting(let path): settings[keyPath: path]
        case .fixed(let value): value
        }
      return State(name: gate.name, stage: gate.stage.label, isEnabled: isEnabled)
    }
    return Stage.allCases.map { State(name: $0.rawValue, stage: $0.label, isEnabled: stages[$0] == true) }
      + gates
  }
}
