import EtcdBase
import EtcdDiagnosis
import EtcdEvent
import EtcdHTTP
import EtcdReplica
import EtcdServices
import EtcdTransport
import EtcdWire

/// A caller of the replica that proposes for a client.
package protocol ClientCaller {
  var call: ServerCall { get }
}

/// Who sent the request of an entry. The entry names only the user. The member that served the request also knows the connection.
struct RequestSender {
  var user: String = ""
  var address: String = ""
  /// The clients that a proxy names. Anybody can claim that.
  private var forwardedFor: String = ""

  init(_ applied: AppliedEntry) {
    let request = applied.entry.request
    user = ClusterEvent.name(request?.header?.username ?? "")
    guard let call: ServerCall = (applied.caller as? any ClientCaller)?.call,
      let connection: Connection = call.exchange.connection?.owner as? Connection
    else {
      // Members raise alarms and revoke expired leases as root. If a client sent the request, the member that served it records
      // the user, and its event takes precedence when events are merged.
      switch request?.body {
      case .alarm, .leaseRevoke: if user == "root" { user = "" }
      default: break
      }
      return
    }
    let exchange: Exchange = call.exchange
    if user.isEmpty {
      user = ClusterEvent.name(call.forwardedUser ?? exchange.connection?.certificateName ?? "")
    }
    address = connection.clientAddress.isEmpty ? "a unix socket" : "\(connection.socket.peer)"
    forwardedFor = ClusterEvent.name(exchange.headers["x-forwarded-for"] ?? "")
  }

  /// The end of a sentence: ` by alice at 10.0.0.7:51234`. Empty if nothing is known.
  var phrase: String {
    let place: String = address.isEmpty ? "" : " at " + address
    let sender: String =
      user.isEmpty && place.isEmpty ? "" : " by " + (user.isEmpty ? "a client" : user) + place
    return sender + (forwardedFor.isEmpty ? "" : ", as a proxy for " + forwardedFor)
  }
}

extension ClusterEvent {
  /// A name for a field of an event. A long one is left out.
  static func name(_ text: String) -> String {
    let shown: String = printable(text)
    return shown.utf8.count > Limits.Events.keyBytes ? "" : shown
  }
}

extension Entry {
  /// Nil unless it is a request of the v3 API.
  var request: InternalRaftRequest? { type == .normal ? try? InternalRaftRequest(decoding: data ?? []) : nil }
}
