import EtcdBase

extension ClusterFacts {
  package var view: ClusterView {
    ClusterView(
      members.map { member in
        var report = MemberReport(
          member.id, name: member.name, isLearner: member.isLearner, isWitness: member.isWitness)
        report.status = member.facts?.status ?? member.process
        (report.isUnreachable, report.isStuck) = (report.status == nil, member.isStuck)
        return report
      })
  }

  package func standing(of member: Member) -> Standing { view[member.id]?.standing ?? .unknown }

  package var failureTolerance: Int? { view.safety().failureTolerance }

  /// The JSON of `/status/cluster`: that of `/diagnosis/cluster` without the parts that only root may read.
  package var statusJSON: JSONValue {
    let rows = zip(members, view.members).map { member, judged in
      JSONValue([
        "name": member.name.json, "id": member.id.json, "isLearner": member.isLearner.json,
        "isWitness": member.isWitness.json, "roundTripSeconds": member.roundTrip?.json,
        "isFit": judged.standing == .unknown ? nil : .bool(judged.standing == .fit),
        "reason": judged.standing.cause?.text.json, "facts": member.facts?.status.json,
        "process": member.process?.json,
      ])
    }
    return JSONValue(["members": .array(rows), "failureTolerance": failureTolerance.map { .integer($0) }])
  }
}
