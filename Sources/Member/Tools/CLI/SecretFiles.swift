import EtcdConfig
import EtcdJoinSecret
import EtcdPlatform
import EtcdTLS

/// The join secrets that a run was given, by flags or by the variables that the members read too.
package struct SecretFiles {
  /// Empty without a secret.
  package let own: String
  private let trusted: String

  package init(_ flags: FlagValues) throws(Failure) {
    func path(_ flag: String) -> String {
      flags.isChanged(flag) ? flags.text(flag) : ProcessEnvironment[variableName("ETCD", flag: flag)] ?? ""
    }
    own = path("join-secret-file")
    trusted = path("trusted-secret-file")
    if own.isEmpty, !flags.text("trusted-secret-file").isEmpty {
      throw .badArguments("--trusted-secret-file needs --join-secret-file")
    }
  }

  /// Nil without a secret.
  package func read() throws(Failure) -> ClusterSecrets? {
    if own.isEmpty { return nil }
    do { return try ClusterSecrets(secretFile: own, trustedFile: trusted) } catch {
      throw .badArguments("\(error)\n  To connect without the join secret, add --join-secret-file=\"\"")
    }
  }
}
