import EtcdCLI
import EtcdInternalClient
import EtcdV3Support
import EtcdWire

extension Invocation {
  /// Another user that has this role. An operator can grant a certificate's role like any other, and nothing records whose it is.
  func holder(of role: String, besides user: String) throws(Failure) -> String? {
    for name in try reply(EtcdRPC.userList, AuthUserListRequest()).users
    where !name.utf8.elementsEqual(user.utf8) {
      switch try call(EtcdRPC.userGet, .init(name: name), deadline: deadline) {
      case .success(let found): if found.roles.contains(role) { return name }
      case .failure(let failure): if !failure.means(.userNotFound) { throw Failure(.error, failure.explained) }
      }
    }
    return nil
  }
}
