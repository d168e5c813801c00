import EtcdBase
import EtcdInterfaces
import EtcdMVCC
import EtcdServices
import EtcdStateMachine
import EtcdWire

/// The Lock RPCs. As etcd 3.4: etcdserver/api/v3lock/lock.go.
final class LockService: Service {
  static let name = "v3lockpb.Lock"
  private unowned let status: any ReplicaStatus
  private let dispatcher: LockDispatcher

  init(status: any ReplicaStatus, dispatcher: LockDispatcher) {
    self.status = status
    self.dispatcher = dispatcher
  }

  func receive(_ message: ByteSpan, for call: ServerCall) throws(RPCStatus) {
    switch call.method.name {
    case "Lock":
      let request = try decode(LockRequest.self, message)
      dispatcher.begin(LockWaiter(.lock, name: request.name, lease: request.lease), for: call)
    case "Unlock": unlock(try decode(UnlockRequest.self, message), call)
    default: throw .unknownMethod(call.method.name, of: Self.name)
    }
  }

  func cancelled(_ call: ServerCall) { dispatcher.cancelled(call) }

  /// Succeeds for a key that does not exist, too.
  private func unlock(_ request: UnlockRequest, _ call: ServerCall) {
    let delete = DeleteRangeRequest(key: request.key)
    do throws(RPCStatus) { try RequestChecks.check(delete) } catch { return call.fail(LockRecipe.error(error)) }
    dispatcher.propose(.deleteRange(delete), for: call) { [unowned status] result in
      switch result {
      case .deleteRange(let result):
        call.reply(UnlockResponse(header: status.header(revision: result.revision)))
      case .failed(let status): call.fail(LockRecipe.error(status))
      default: call.fail(.missingResult)
      }
    }
  }
}
