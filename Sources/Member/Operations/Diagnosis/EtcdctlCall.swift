import EtcdBase

/// Writes commands of `etcdctl` that run as they are.
package struct EtcdctlCall: Hashable, Sendable {
  /// The program, with a path if it is not found without one.
  package var program = "etcdctl"
  /// Flags that every command needs, such as `--cacert=ca.crt`. Not yet quoted.
  package var flags: [String] = []
  /// Empty: those that `etcdctl` uses by itself.
  package var endpoints: [String] = []
  /// The shell sets `ETCDCTL_ENDPOINTS`. `etcdctl` refuses a variable together with its flag, so other endpoints go into the
  /// variable.
  package var hasEndpointsVariable = false
  /// Assignments that override the shell's other variables, such as `ETCDCTL_USER=root`.
  package var variables: [String] = []
  /// For the recovery commands, which go to one process and always need credentials. Nil and empty: as for the other commands.
  package var recoveryEndpoints: [String]?
  package var recoveryFlags: [String] = []
  /// Set in the pods of the Helm chart. A cluster that is bootstrapped without the chart's job has no authentication.
  package var helmRelease: String?

  package init() {}

  /// `etcdctl cluster …` with the endpoints and the credentials for recovery.
  package func recovery(_ arguments: [String]) -> String {
    self(["cluster"] + arguments + recoveryFlags, at: recoveryEndpoints)
  }

  /// `etcdctl --endpoints=… alarm list`. `endpoints`: other ones than the usual.
  package func callAsFunction(_ arguments: String..., at endpoints: [String]? = nil) -> String {
    self(arguments, at: endpoints)
  }

  package func callAsFunction(_ arguments: [String], at endpoints: [String]? = nil) -> String {
    let list = (endpoints ?? self.endpoints).joined(separator: ",")
    let words =
      variables + [program] + (list.isEmpty || hasEndpointsVariable ? [] : ["--endpoints=" + list]) + flags
      + arguments
    let command = words.map { shellQuoted($0) }.joined(separator: " ")
    return hasEndpointsVariable && !list.isEmpty ? "ETCDCTL_ENDPOINTS=\(shellQuoted(list)) \(command)" : command
  }
}
