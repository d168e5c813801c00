import EtcdBase

// Checks of what a mirror with `--cache-credentials` decides during an outage.
extension Truth {
  /// How much older than the copy a saved user can be, according to docs/mirror.md.
  static let savedUserLifetime: TimeSpan = .seconds(60)

  func checkOfflineLogin(of user: String, staleSeconds: UInt64, _ attempt: Attempt) {
    expect(
      attempt.endpoint.traits.cachesCredentials, "\(attempt) logs in at a proxy that caches no credentials")
    // This also checks the limit of --stale.
    _ = window(of: attempt, staleSeconds: staleSeconds)
    checkSavedPermissions(of: attempt, staleSeconds: staleSeconds) { $0.access.users[user] != nil }
    counts.add("offline logins")
  }

  /// A mirror without the setting, also one behind this proxy, follows the rule for remembered reads instead.
  func checkSavedPermissions(of attempt: Attempt, staleSeconds: UInt64, _ isPermitted: (State) -> Bool) {
    guard let proxy = attempt.endpoint as? ProxyHost, proxy.traits.cachesCredentials, proxy.plan.upstream == nil
    else { return }
    let window = window(of: attempt, age: .seconds(Int64(staleSeconds)) + Self.savedUserLifetime)
    expect(
      explains(window, isPermitted),
      "\(attempt) succeeds in an outage without the permission, in \(describe(window))")
    if attempt.hasOfflineToken { counts.add("offline reads") }
  }
}
