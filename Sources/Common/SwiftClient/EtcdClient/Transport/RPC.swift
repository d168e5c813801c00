import GRPCCore
import SwiftProtobuf

/// A method of the etcd API, and how it may be retried.
struct RPC<Request: Message, Response: Message>: Sendable {
  enum Kind: Sendable {
    /// Executing it twice does no harm.
    case repeatable
    /// It is sent again only if the earlier attempt certainly had no effect.
    case write
  }

  let method: MethodDescriptor
  let kind: Kind
  /// Sets `hasleader`, so that a member without a leader refuses the call instead of holding it.
  let requiresLeader: Bool

  /// With any type but `bidirectionalStreaming`, the transport sends the request in one piece, and closes its stream. A server that replies
  /// to an open stream also resets it, and SwiftNIO closes a connection that receives many resets.
  init(
    _ service: String, _ name: String, _ kind: Kind, requiresLeader: Bool = true,
    type: MethodDescriptor.RPCType = .unary
  ) {
    method = MethodDescriptor(fullyQualifiedService: "etcdserverpb." + service, method: name, type: type)
    self.kind = kind
    self.requiresLeader = requiresLeader
  }

  /// The responses may go on for a long time, so the call must not occupy a stream that short calls need.
  var isLongLived: Bool { method.type != .unary }
}

/// The methods that are used in several places or on every request.
enum RPCs {
  /// Reads do not require a leader, so that learners and mirrors can serve them during an outage.
  static let range: RPC<Etcdserverpb_RangeRequest, Etcdserverpb_RangeResponse> = RPC(
    "KV", "Range", .repeatable, requiresLeader: false)
  static let put: RPC<Etcdserverpb_PutRequest, Etcdserverpb_PutResponse> = RPC("KV", "Put", .write)
  static let delete: RPC<Etcdserverpb_DeleteRangeRequest, Etcdserverpb_DeleteRangeResponse> = RPC(
    "KV", "DeleteRange", .write)
  static let transaction: RPC<Etcdserverpb_TxnRequest, Etcdserverpb_TxnResponse> = RPC("KV", "Txn", .write)
  static let readOnlyTransaction: RPC<Etcdserverpb_TxnRequest, Etcdserverpb_TxnResponse> = RPC(
    "KV", "Txn", .repeatable, requiresLeader: false)
  static let watch: RPC<Etcdserverpb_WatchRequest, Etcdserverpb_WatchResponse> = RPC(
    "Watch", "Watch", .repeatable, type: .bidirectionalStreaming)
  /// The method is a stream, but each call here has one request and one response.
  static let renew: RPC<Etcdserverpb_LeaseKeepAliveRequest, Etcdserverpb_LeaseKeepAliveResponse> = RPC(
    "Lease", "LeaseKeepAlive", .repeatable
  )
  static let authenticate: RPC<Etcdserverpb_AuthenticateRequest, Etcdserverpb_AuthenticateResponse> = RPC(
    "Auth", "Authenticate", .repeatable, requiresLeader: false)
  static let members: RPC<Etcdserverpb_MemberListRequest, Etcdserverpb_MemberListResponse> = RPC(
    "Cluster", "MemberList", .repeatable, requiresLeader: false)
}
