import EtcdAdminCommands
import EtcdAgents
import EtcdCLI
import EtcdConfig
import EtcdOfflineCommands

/// Every command of `etcdctl`. **Add a command here.** The order is that of etcd 3.4, and suggestions follow it.
package enum CommandTable {
  package static let root: Command = Command(
    use: "etcdctl", short: "A simple command line client for etcd3.", persistentFlags: globalFlags,
    commands: [
      .get, .put, .del, .txn, .compaction, .alarm, .defrag, .endpoint, .moveLeader, .watch,
      .version(of: "etcdctl"),
      .lease,
      .member, .snapshot, .backup, .auth, .user, .role, .makeMirror, .migrate, .lock, .elect, .check, .doctor,
      .space, .events, .undelete, .cluster, .cert, .tenant, .register, .follow,
      .help,
      .completion(for: "etcdctl"), .downgrade,
    ])

  /// As etcd 3.4: etcdctl/ctlv3/ctl.go.
  static let globalFlags: [CommandFlag] =
    [
      .list("endpoints", "gRPC endpoints", default: "127.0.0.1:2379"),
      .bool("debug", "enable client-side debug logging"),
      Printer.formatFlag,
      .bool("hex", "print byte strings as hex encoded strings"),
      .duration("dial-timeout", "dial timeout for client connections", default: "2s"),
      .duration("command-timeout", "timeout for short running command (excluding dial timeout)", default: "5s"),
      .duration("keepalive-time", "keepalive time for client connections", default: "2s"),
      .duration("keepalive-timeout", "keepalive timeout for client connections", default: "6s"),
      // Since 3.6.
      .integer("max-request-bytes", "maximum request size, in bytes; 0 means 2 MiB"),
      .integer("max-recv-bytes", "maximum response size, in bytes; 0 means 2 GiB"),
      .bool("insecure-transport", "disable transport security for client connections", default: true),
      .bool("insecure-discovery", "accept insecure SRV records describing cluster endpoints", default: true),
      .bool(
        "insecure-skip-tls-verify",
        "skip server certificate verification (CAUTION: this option should be enabled only for testing purposes)"
      ),
      .text("cert", "identify secure client using this TLS certificate file"),
      .text("key", "identify secure client using this TLS key file"),
      .text("cacert", "verify certificates of TLS-enabled secure servers using this CA bundle"),
      .text("user", "username[:password] for authentication (prompt if password is not supplied)"),
      .text(
        "password",
        "password for authentication (if this option is used, --user option shouldn't include password)"),
      .text("password-file", "file with the password of --user; it is read again at each login"),
      .text(
        "auth-jwt-token",
        "JWT token used for authentication (if this option is used, --user and --password should not be set)"),
      .text(
        "discovery-srv", "domain name to query for SRV records describing cluster endpoints", shorthand: "d"),
      .text("discovery-srv-name", "service name to query when using DNS discovery"),
    ] + TLSChoice.flags
}

extension Command {
  /// Not built: the `etcdctl` of etcd 3.4 can do this, and either program can then start from the directory.
  static let migrate: Command = Command(
    use: "migrate", short: "Migrates keys in a v2 store to a mvcc store", isHidden: true
  ) { _ throws(Failure) in
    throw Failure(
      .error,
      "migrate is not available in this version: stop the member, run `etcdctl migrate --data-dir DIR` of etcd 3.4 on its "
        + "data directory, then start etcd there")
  }
}
