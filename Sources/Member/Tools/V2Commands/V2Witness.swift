import EtcdBase

/// The state of a witness. The v2 API lists it as any member, but without client URLs.
struct V2Witness {
  let isHealthy: Bool
  let state: String

  /// Asks the other members, or else its peer port. Nil if the member is no witness, or if nobody tells.
  init?(_ member: V2Members.Member, among members: [V2Members.Member], _ client: V2Client) {
    guard !member.name.isEmpty, member.clientURLs.isEmpty else { return nil }
    var row: JSONValue?
    for url in members.flatMap(\.clientURLs) where row == nil {
      let page: JSONValue? = try? V2ClusterHealth.page("/diagnosis/cluster", at: url, client)
      row = page?["members"]?.array?.first { $0["id"]?.string == member.id }
    }
    var facts: JSONValue? = row?["facts"]
    for url in member.peerURLs where row == nil && facts?["id"]?.string != member.id {
      facts = try? V2ClusterHealth.page("/diagnosis", at: url, client)
    }
    guard let known: JSONValue = row ?? facts, known["id"]?.string == member.id,
      known["isWitness"]?.bool == true
    else { return nil }
    isHealthy = facts?["leader"]?.string ?? "0" != "0"
    let silence: String = "does not reply: \(row?["error"]?.string ?? "")"
    state = isHealthy ? "has a leader" : facts == nil ? silence : "has no leader"
  }
}
