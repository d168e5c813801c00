import EtcdAdminCommands
import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDisk
import EtcdTLS
import EtcdV3Support
import EtcdWire

/// The checked arguments of `etcdctl cert`, and what follows from them for an existing user. It does no I/O.
struct CertificateRequest {
  let user: String
  let directory: String
  let roles: [String]
  /// Nil unless the certificate is for a proxy.
  private let proxyHosts: [String]?
  private let days: Int64
  private var wanted: [Permission] = []

  init(user: String, _ flags: FlagValues) throws(Failure) {
    self.user = user
    directory = withoutTrailingSlashes(flags.isChanged("dir") ? flags.text("dir") : user)
    roles = flags.list("role")
    proxyHosts = flags.bool("proxy") ? flags.list("host") : nil
    days = flags.integer("days")
    for (flag, kind) in [("read", Permission.Kind.read), ("write", .write)] {
      for prefix in flags.list(flag).map(\.bytes) {
        wanted.append(Permission(permType: kind, key: prefix, rangeEnd: RangeEnd.ofPrefix(prefix)))
      }
    }
    if let fault = faultOfNames(namesDirectory: !flags.isChanged("dir")) ?? faultOfOptions(flags) {
      throw .badArguments(fault)
    }
    if isProxy { wanted = [Permission(permType: .read, key: [0], rangeEnd: RangeEnd.open)] }
  }

  private var isProxy: Bool { proxyHosts != nil }

  private func faultOfNames(namesDirectory: Bool) -> String? {
    let isPrintable: Bool = user.utf8.allSatisfy { $0 >= 0x20 && $0 != 0x7F }
    guard (1...Limits.Etcdctl.commonNameBytes).contains(user.utf8.count), isPrintable else {
      return "the name must have 1 to \(Limits.Etcdctl.commonNameBytes) bytes, and no control characters"
    }
    if user == "root" {
      return
        "the user root cannot be deleted, so its certificate could not be revoked. Choose another name, and add --role root"
    }
    if namesDirectory, user.contains("/") || user == "." || user == ".." {
      return
        "\(goQuoted(user)) cannot be the name of the directory. Give the user's name, and the path with --dir"
    }
    return directory.isEmpty ? "empty string is passed to --dir option" : nil
  }

  private func faultOfOptions(_ flags: FlagValues) -> String? {
    guard (1...Limits.Etcdctl.certificateDays).contains(days) else {
      return "--days must be from 1 to \(Limits.Etcdctl.certificateDays)"
    }
    // An unset shell variable must not grant all keys.
    if wanted.contains(where: \.key.isEmpty) {
      return
        "--read and --write need a prefix that is not empty. For all keys, give --role with a role that has them"
    }
    guard let proxyHosts else { return flags.isChanged("host") ? "--host needs --proxy" : nil }
    if !wanted.isEmpty || !roles.isEmpty {
      return
        "--proxy cannot be combined with --read, --write or --role: a proxy reads all keys, and writes only for its clients"
    }
    if proxyHosts.isEmpty {
      return "--proxy needs --host, with each name or address at which clients reach the proxy"
    }
    return proxyHosts.compactMap(ClusterSecrets.fault(ofProxyHost:)).first.map { "--host: " + $0 }
  }

  /// The user's role if it has one, so that earlier certificates stay valid, and otherwise a new one.
  ///
  /// - Parameter present: the user's roles; nil if there is no such user.
  func role(among present: [String]?) throws(Failure) -> CertificateRole {
    guard let present else { return CertificateRole(isProxy: isProxy) }
    let found: CertificateRole? = present.compactMap(CertificateRole.init(name:)).first
    guard isProxy == (found?.isProxy == true) else {
      throw Failure(
        .error,
        "the user \(user) exists, and is \(isProxy ? "not a proxy. Choose" : "a proxy. Add --proxy and --host, choose") another name, "
          + "or first run `etcdctl user delete \(shellQuoted(user))`")
    }
    if isProxy, present.contains("root") {
      throw Failure(
        .error, "a proxy must not have the role root. Run `etcdctl user revoke-role \(shellQuoted(user)) root`")
    }
    return found ?? CertificateRole(isProxy: isProxy)
  }

  /// The role's permissions afterwards. None is taken away, so a renewal needs no flags. A role has only one for each range.
  func permissions(adding present: [Permission]) -> [Permission] {
    var all: [Permission] = present
    for permission in wanted {
      if let index = all.firstIndex(where: permission.hasRange) {
        if all[index].permType != permission.permType { all[index].permType = .readwrite }
      } else {
        all.append(permission)
      }
    }
    return all
  }

  /// It begins a day early, for clocks that are behind.
  func validity(atSeconds now: Int64) -> Range<Int64> { max(0, now - 86_400)..<now + days * 86_400 }

  func holder(_ role: CertificateRole, _ validity: Range<Int64>) -> ClusterSecrets.Holder {
    guard let proxyHosts else { return .client(name: user, id: role.id, validity: validity) }
    return .proxy(name: user, id: role.id, hosts: proxyHosts, validity: validity)
  }
}
