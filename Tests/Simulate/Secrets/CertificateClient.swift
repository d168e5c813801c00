import EtcdBase
import EtcdTLS
import EtcdWire

/// Issues certificates, and keeps using them while the `UserOperator` deletes their users and adds new ones with the same names.
final class CertificateClient {
  private let administrator: Caller = Caller("the issuer of certificates", user: "root")
  private let caller: Caller = Caller("the holder of a certificate")
  private var certificates: [(user: String, id: String)] = []

  func run() {
    while world.hasTraffic {
      caller.wait(atMost: chance.span(upTo: .seconds(1)))
      let users = truth.state.access.users.filter {
        !$0.value.contains { $0 == "root" || $0.hasPrefix("cert-") }
      }
      if !world.nemesis.isHealed, chance.oneIn(3), let user = chance.pick(users.keys.sorted()) {
        issue(to: user)
      }
      if let (user, id) = chance.pick(Array(certificates.suffix(6))) { read(as: user, id: id) }
    }
    administrator.disconnect()
  }

  private func issue(to user: String) {
    let id = hex16(chance.next())
    _ = administrator.insist("Auth/RoleAdd", AuthRoleAddRequest(name: "cert-" + id)) as AuthRoleAddResponse?
    _ =
      administrator.insist("Auth/UserGrantRole", AuthUserGrantRoleRequest(user: user, role: "cert-" + id))
      as AuthUserGrantRoleResponse?
    certificates.append((user, id))
  }

  private func read(as user: String, id: String) {
    guard let host = chance.pick(world.members.filter { !$0.isWitness }), let path = host.secrets.ownPath else {
      return
    }
    caller.use(host)
    caller.tls = .client(.client(name: user, id: id, validity: 0..<5_000_000_000), secretPath: path)
    let (reply, attempt): (Reply<RangeResponse>, _) = caller.call(
      "KV/Range", RangeRequest(key: Keys.key(0)), timeout: .seconds(2))
    caller.disconnect()
    let isValid = truth.explains(truth.window(of: attempt)) {
      !$0.access.isEnabled || $0.access.users[user]?.contains("cert-" + id) == true
    }
    expect(isValid || reply.value == nil, "\(attempt) reads with the certificate of a former \(user)")
    if !isValid { counts.add("checks of ended certificates") }
    if reply.value != nil { counts.add("reads with certificates") }
  }
}
