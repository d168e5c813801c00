import EtcdBase
import EtcdDiagnosis

@testable import EtcdJoin

extension Presence {
  /// A member of the cluster whose members 1, 2 and 3 are recorded at a, b and c.
  static func member(_ id: UInt64, at address: String, answer addresses: [String] = []) -> Presence {
    var member = empty(at: address, answer: addresses)
    (member.name, member.stage, member.id) = ("m\(id)", .member, MemberID(id))
    member.cluster = ClusterKey(id: 7, history: "old")
    member.seats = zip(UInt64(1)...3, ["a", "b", "c"]).map {
      Seat(id: MemberID($0), name: "m\($0)", peerURLs: [$1])
    }
    member.hasMoved = member.seat(member.id)?.peerURLs != [address]
    return member
  }

  static func empty(at address: String, answer addresses: [String]) -> Presence {
    var candidate = Presence(name: address, peerURLs: [address], process: UInt64(address.utf8.first!))
    var answer = NameAnswer()
    (answer.addresses, answer.advertised) = (addresses, addresses)
    (candidate.stage, candidate.id, candidate.answer) = (.empty, MemberID(candidate.process), answer)
    candidate.size = ClusterSize(3)
    return candidate
  }
}

extension Survey {
  /// After one round of requests, with the answer of `own`. Other addresses are silent.
  init(
    of own: Presence, seeing others: [Presence] = [], replies: [String: Reply] = [:], isURLList: Bool = false,
    now: Instant
  ) {
    self.init(own, isURLList: isURLList, now: now)
    if let named = own.answer?.addresses {
      resolved(named, failure: named.isEmpty ? "no such host" : nil, now: now)
    }
    mention(others.flatMap(\.peerURLs) + replies.keys, now: now)
    for address in takeDue(now: now) {
      let reply = others.first { $0.peerURLs == [address] }.map(Reply.present) ?? replies[address]
      received(reply ?? .silent("refused"), from: address, now: now)
    }
  }
}
