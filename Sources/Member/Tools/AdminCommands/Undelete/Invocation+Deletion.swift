import EtcdBase
import EtcdCLI
import EtcdDiagnosis
import EtcdEvent
import EtcdInternalClient
import EtcdV3Support
import EtcdWire

// What `del` does for a person at a terminal.
extension Invocation {
  /// Says how many keys a range has, and asks. Throws unless the reply is yes. If the keys cannot be counted, it asks too: a user may
  /// have the right to delete them without the right to read them.
  package func confirm(_ query: DeleteRangeRequest) throws(Failure) {
    func count(_ key: Bytes, _ end: Bytes, at revision: Int64) throws(Failure) -> Result<
      RangeResponse, RPCFailure
    > {
      let request: RangeRequest = RangeRequest(key: key, rangeEnd: end, revision: revision, countOnly: true)
      return try call(EtcdRPC.range, request, deadline: deadline)
    }
    // Log lines about refused counts would hide the question.
    logsFailedAttempts = false
    let question: String
    switch try count(query.key, query.rangeEnd, at: 0) {
    case .failure(let failure):
      question = "The keys cannot be counted: \(failure.explained)\nDelete them anyway?"
    case .success(let range) where range.count == 0: return
    case .success(let range):
      let all: Int64? = try? count([0], RangeEnd.open, at: range.header?.revision ?? 0).get().count
      let share: String? = all.map {
        $0 > range.count ? "\(range.count) of \($0) keys" : "\(keysText($0)), all of them"
      }
      question = "Delete \(share ?? keysText(range.count))?"
    }
    guard Terminal.confirms(question) else { throw Failure(.error, "nothing was deleted") }
    // Notices a connection that has ended meanwhile. A deletion that is sent on it would not be repeated.
    loop.turn(waits: false)
  }

  /// Prints the command that undoes a deletion, on standard error.
  package func showUndo(of query: DeleteRangeRequest, _ reply: DeleteRangeResponse) throws(Failure) {
    guard reply.deleted > 0, let revision: Int64 = reply.header?.revision else { return }
    let isSingle: Bool = query.rangeEnd.isEmpty
    var deletion: ClusterEvent.Deletion = ClusterEvent.Deletion()
    (deletion.revision, deletion.key) = (revision, query.key)
    deletion.rangeEnd = isSingle ? RangeEnd.ofPrefix(query.key) : query.rangeEnd
    guard let arguments: String = ClusterEvent.undeleteArguments(for: deletion) else { return }
    let command: String = arguments.replacing(
      "undelete", with: isSingle ? "undelete --single-key" : "undelete", maxReplacements: 1)
    Output.errorLine("To undo this: \(try EtcdctlCall(self)()) \(command)")
  }
}
