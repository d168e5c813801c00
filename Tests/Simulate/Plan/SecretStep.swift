/// The secrets of a member, in the order in which docs/security.md introduces and then replaces one.
enum SecretStep: CaseIterable {
  case none, first, trustsSecond, swapped, second

  /// The contents by path.
  static let files: [String: String] = [
    JoinPlan.secretPath: JoinPlan.secret, secondPath: String(repeating: "fedcba9876543210", count: 4),
  ]
  static let secondPath: String = "/etc/simulated/second.secret"

  /// The secret from which the member makes its certificates.
  var ownPath: String? {
    switch self {
    case .none: nil
    case .first, .trustsSecond: JoinPlan.secretPath
    case .swapped, .second: Self.secondPath
    }
  }

  func configure(_ options: inout Options) {
    options["join-secret-file"] = ownPath
    if self == .trustsSecond { options["trusted-secret-file"] = Self.secondPath }
    if self == .swapped { options["trusted-secret-file"] = JoinPlan.secretPath }
  }
}
