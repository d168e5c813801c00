import EtcdDiagnosis

/// Tells the operator of a member that has lost its data how to go on.
///
/// - Parameter clientURLs: those of the other members; empty if none of them answers.
package func repairAdvice(name: String, isAlone: Bool, clientURLs: [String]) -> String {
  if isAlone {
    return "Put the right data directory back, or restore a snapshot with `etcdutl snapshot restore`"
  }
  let command = EtcdctlCall()("member", "replace", name, at: clientURLs)
  return "Put the right data directory back, or replace this member with the command `\(command)`"
    + (clientURLs.isEmpty ? ", run where the others can be reached" : "")
}
