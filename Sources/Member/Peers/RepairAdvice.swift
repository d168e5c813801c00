import EtcdDiagnosis

/// Tells the operator of a member that has lost its data how to go on.
///
/// - Parameter clientURLs: those of the other members; empty if none of them answers.
package func repairAdvice(name: String, isAlone: Bool, clientURLs: [String], usesJoin: Bool = false) -> String {
  Renderer(usesJoin: usesJoin).advice(
    .restoreDirectory,
    isAlone
      ? .when(.dataIsLost, .restoreBackup) : .when(.othersHaveQuorum, .replace(name, endpoints: clientURLs)))
}
