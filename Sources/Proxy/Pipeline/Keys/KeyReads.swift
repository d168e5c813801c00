import EtcdBase
import EtcdForwarding
import EtcdHTTP
import EtcdWire

/// The open requests below `/kv/`.
///
/// `RouteTable` must not list that path: a proxy that does not serve it would forward it to another proxy without its namespace.
final class KeyReads: ProxyState {
  let link: ClusterLink
  let passwords: PasswordTokens
  private var open: [KeyRead] = []
  private var isDraining: Bool = false

  /// Whoever can write a value must not be able to run a script in the console's origin.
  private static let protections: HeaderList = [
    "cache-control": "private, no-store", "x-content-type-options": "nosniff",
    "content-security-policy": "default-src 'none'; sandbox", "cross-origin-resource-policy": "same-origin",
  ]

  init(_ link: ClusterLink) {
    self.link = link
    passwords = PasswordTokens(link)
  }

  func begin(_ exchange: Exchange, _ pipeline: RequestPipeline) {
    exchange.replyFields.append(Self.protections)
    do throws(RPCStatus) {
      let read = KeyRead(try KeyQuery(exchange.target), InnerCalls(exchange, pipeline), self)
      open.add(read)
      read.start(mayWait: !isDraining)
    } catch { exchange.failKeyRead(error) }
  }

  func remove(_ read: KeyRead) { open.remove(read) }

  func dropState(_ reason: StateLoss) {
    if reason == .permissionsChanged || reason == .historyChanged { passwords.forgetWrongPasswords() }
    guard reason == .historyChanged else { return }
    passwords.removeAll()
    for read in open { read.wake() }
  }

  /// Waits end as if their time were over, so that a restart shows their clients no error.
  func drain(_ done: @escaping () -> Void) {
    isDraining = true
    for read in open { read.stopWaiting() }
    done()
  }
}

extension Exchange {
  /// Sends an error of the JSON API, with the status that a plain HTTP client can act on.
  func failKeyRead(_ error: RPCStatus) {
    let needsLogin = [.userEmpty, .authFailed, .invalidAuthToken, .authOldRevision].contains(error)
    var fields: HeaderList = ["content-type": "application/json"]
    if needsLogin { fields.add("www-authenticate", "Basic realm=\"etcd\", charset=\"UTF-8\"") }
    respond(
      needsLogin ? 401 : error.code == .outOfRange ? 410 : error.code.httpStatus, fields,
      body: error.gatewayBody + [0x0A])
  }
}
