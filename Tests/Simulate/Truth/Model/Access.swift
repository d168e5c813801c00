import EtcdBase
import EtcdWire

/// The model of users, roles and permissions. No simulated role has two ranges that touch, so permissions need not be merged.
struct Access {
  private(set) var isEnabled: Bool = false
  private(set) var revision: UInt64 = 1
  /// The roles of each user.
  private(set) var users: [String: Set<String>] = [:]
  private(set) var roles: [String: [Permission]] = [:]
  /// The index of the last entry that disabled authentication, which revokes all simple tokens.
  private(set) var disabledAt: Int = 0
  /// By name: the index of the last entry that changed the password of such a user.
  private(set) var passwordChangedAt: [String: Int] = [:]
  /// By name: the index of the last entry that deleted such a user.
  private(set) var deletedAt: [String: Int] = [:]

  /// The index of the last entry that revoked the user's tokens.
  func tokensRevokedAt(_ user: String) -> Int {
    max(deletedAt[user] ?? 0, passwordChangedAt[user] ?? 0, world.plan.usesJWT ? 0 : disabledAt)
  }

  func isRoot(_ user: String) -> Bool { users[user]?.contains("root") == true }

  func permits(_ user: String, toRead range: KeyRange) -> Bool { permits(user, range, unless: .write) }
  func permits(_ user: String, toWrite range: KeyRange) -> Bool { permits(user, range, unless: .read) }

  private func permits(_ user: String, _ range: KeyRange, unless otherType: Permission.Kind) -> Bool {
    guard isEnabled, !isRoot(user) else { return true }
    return users[user, default: []].contains { role in
      roles[role, default: []].contains {
        $0.permType != otherType && KeyRange($0.key, $0.rangeEnd).contains(range)
      }
    }
  }

  /// Ignores entries that are not about users or roles, and those that would fail.
  mutating func apply(_ body: InternalRaftRequest.Body, at index: Int) {
    switch body {
    case .authEnable where isRoot("root"):
      isEnabled = true
      return
    case .authDisable where isEnabled:
      isEnabled = false
      disabledAt = index
    case .authUserAdd(let request) where users[request.name] == nil: users[request.name] = []
    case .authUserDelete(let request) where users[request.name] != nil:
      users[request.name] = nil
      deletedAt[request.name] = index
    case .authUserChangePassword(let request) where users[request.name] != nil:
      passwordChangedAt[request.name] = index
    case .authUserGrantRole(let request) where users[request.user]?.contains(request.role) == false:
      guard request.role == "root" || roles[request.role] != nil else { return }
      users[request.user]?.insert(request.role)
    case .authUserRevokeRole(let request) where users[request.name]?.contains(request.role) == true:
      users[request.name]?.remove(request.role)
    case .authRoleAdd(let request) where roles[request.name] == nil: roles[request.name] = []
    case .authRoleDelete(let request) where roles[request.role] != nil:
      roles[request.role] = nil
      users = users.mapValues { $0.subtracting([request.role]) }
    case .authRoleGrantPermission(let request) where roles[request.name] != nil:
      guard let added = request.perm else { return }
      roles[request.name]?.removeAll { $0.key == added.key && $0.rangeEnd == added.rangeEnd }
      roles[request.name]?.append(added)
    case .authRoleRevokePermission(let request):
      guard
        let place = roles[request.role]?.firstIndex(where: {
          $0.key == request.key && $0.rangeEnd == request.rangeEnd
        })
      else { return }
      roles[request.role]?.remove(at: place)
    default: return
    }
    revision += 1
  }
}

extension State {
  /// A transaction needs the permissions for both of its branches.
  func permits(_ user: String, _ txn: TxnRequest) -> Bool {
    txn.compare.allSatisfy { access.permits(user, toRead: KeyRange($0.key, $0.rangeEnd)) }
      && (txn.success + txn.failure).allSatisfy { permits(user, $0) }
  }

  func permits(_ user: String, toUse lease: Int64) -> Bool {
    lease == 0 || keys(of: lease).allSatisfy { access.permits(user, toWrite: KeyRange($0)) }
  }

  private func permits(_ user: String, _ operation: RequestOp) -> Bool {
    func permits(toWrite range: KeyRange, andRead reads: Bool) -> Bool {
      access.permits(user, toWrite: range) && (!reads || access.permits(user, toRead: range))
    }
    return switch operation.request {
    case .requestRange(let range): access.permits(user, toRead: KeyRange(range.key, range.rangeEnd))
    case .requestPut(let put):
      permits(toWrite: KeyRange(put.key), andRead: put.prevKv) && self.permits(user, toUse: put.lease)
    case .requestDeleteRange(let delete):
      permits(toWrite: KeyRange(delete.key, delete.rangeEnd), andRead: delete.prevKv)
    case .requestTxn(let txn): self.permits(user, txn)
    case nil: true
    }
  }
}
