import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent
import EtcdInternalClient
import EtcdPlatform
import EtcdWire

extension Command {
  package static let authApply: Command = Command(
    use: "apply <FILE>", short: "Makes users and roles match a YAML file",
    long: """
      Creates the users and roles in the file, and gives them exactly the listed passwords, roles and permissions.
      A second run changes nothing. The command authenticates with the file's root password if that is valid, and otherwise
      with --user or the client certificate.

        enabled: true
        roles:
          - {name: reader, permissions: [{type: read, prefix: /app/}]}
        users:
          - {name: root, password-file: /run/secrets/root, roles: [root]}
          - {name: app, no-password: true, roles: [reader]}
      """,
    flags: [
      .bool("dry-run", "Print the changes without making them"),
      .bool(
        "prune",
        "Delete the users and roles that the file does not list, except root and those of `etcdctl cert`"),
      .duration("wait", "How long to retry while the cluster is unavailable", default: "0s"),
    ], isOurs: true, run: apply)
}

private func apply(_ invocation: Invocation) throws(Failure) {
  let path = try invocation.expectArguments(1, "auth apply needs one file as its argument")[0]
  try invocation.printer().require(.simple, .json)
  guard invocation.flags.duration("wait") >= .zero else { throw .badArguments("--wait must not be negative") }
  let file = try AuthFileReader.read(path) {
    BlockingIO.read(file: $0, limit: Limits.Input.configFileBytes + 1)
  }
  // A refused password is an expected result here.
  invocation.logsFailedAttempts = false
  invocation.sendsPassword = file.users.contains { file.password(of: $0.name) != nil }
  try AuthApplyRun(invocation, file).run()
}

/// Reads the state, plans and performs the steps, until a plan is empty. The last round thereby verifies the result.
private final class AuthApplyRun {
  private let invocation: Invocation
  private let file: AuthFile
  private let session: AuthSession
  private let printer: Printer
  private let deadline: Instant
  private var changes: [AuthStep] = []
  private var lastOutage: String = ""

  init(_ invocation: Invocation, _ file: AuthFile) throws(Failure) {
    (self.invocation, self.file) = (invocation, file)
    (session, printer) = (try AuthSession(invocation, file), try invocation.printer())
    deadline = invocation.loop.clock + invocation.flags.duration("wait")
  }

  private var isDryRun: Bool { invocation.flags.bool("dry-run") }

  func run() throws(Failure) {
    var (rounds, problem) = (0, "")
    while rounds < Limits.Etcdctl.authApplyRounds {
      var action = "read the users and roles"
      do {
        let planner = AuthPlanner(
          file: file, state: try session.readState(), prunes: invocation.flags.bool("prune"))
        let steps = try planner.steps()
        if isDryRun { steps.forEach(record) }
        if isDryRun || steps.isEmpty { return try report(planner) }
        problem =
          "the result differs from the file, so another client may be changing it; the last attempt was to \(steps[0])"
        // Each user can void a plan only once, so such rounds need not be counted.
        let isComplete = try steps.allSatisfy { step in
          action = step.description
          guard try session.perform(step) else { return false }
          record(step)
          return true
        }
        if isComplete { rounds += 1 }
      } catch let failure as RPCFailure {
        problem = "cannot \(action): \(failure.explained)" + (failure.mayLackRoot ? Self.credentialsAdvice : "")
        if failure.mayBeConflict { rounds += 1 } else if !waitOut(failure) { break }
      } catch { throw error as? Failure ?? Failure(.error, "\(error)") }
    }
    throw Failure(
      .error,
      problem + (changes.isEmpty ? "" : "\n  Some changes were made. It is safe to run the command again"))
  }

  private static let credentialsAdvice: String =
    "\n  Unless the file has root's current password, give --user with a valid password, or the certificate of a user with the role root"

  /// Returns false if the failure is permanent, or `--wait` has passed.
  private func waitOut(_ failure: RPCFailure) -> Bool {
    guard failure.isOutage, invocation.loop.clock < deadline else { return false }
    if exchange(&lastOutage, with: failure.explained) != failure.explained {
      Output.errorLine("Waiting: " + lastOutage)
    }
    invocation.loop.pause(Limits.Etcdctl.authApplyInterval)
    return true
  }

  private func record(_ step: AuthStep) {
    changes.append(step)
    guard printer.format == .simple else { return }
    Output.line(step.description)
    Output.flush()
  }

  private func report(_ planner: AuthPlanner) throws(Failure) {
    let unchecked = planner.uncheckedUsers.filter {
      !changes.contains(.addUser($0)) && !changes.contains(.disable)
    }
    let json = JSONValue([
      "dryRun": .bool(isDryRun), "changes": JSONValue(strings: changes.map(\.description)),
      "uncheckedPasswords": JSONValue(strings: unchecked.map(\.text)),
    ])
    try printer.show(json: json.serialized()) {
      let count = changes.count == 1 ? "1 change" : "\(changes.count) changes"
      Output.line(
        changes.isEmpty ? "No changes" : isDryRun ? "Dry run: \(count) not applied" : "Applied \(count)")
    }
    for user in planner.unprunedUsers {
      Output.errorLine(
        "Note: --prune keeps the user \(user), which has a certificate. `etcdctl user delete` ends its access")
    }
    guard !unchecked.isEmpty else { return }
    let reason =
      planner.state.isEnabled ? "the API does not show whether a user has one" : "authentication is disabled"
    Output.errorLine(
      "Note: passwords were neither checked nor changed for \(unchecked.map(\.description).joined(separator: ", ")), because \(reason)"
    )
  }
}

extension RPCFailure {
  fileprivate var isOutage: Bool {
    !isFinal || isPastDeadline || !unusable.isEmpty || status.code == .deadlineExceeded
      || means(.tooManyRequests)
  }

  fileprivate var mayLackRoot: Bool {
    [.userEmpty, .userNotFound, .permissionDenied, .invalidAuthToken].contains(where: means)
  }

  /// Another client, such as a second run, may have changed the state since it was read. That includes enabling authentication.
  fileprivate var mayBeConflict: Bool {
    mayLackRoot
      || [
        .userExists, .roleExists, .roleNotFound, .roleNotGranted, .permissionNotGranted, .rootUserNotFound,
        .rootRoleNotGranted,
        .authNotEnabled, .authOldRevision, .invalidAuthManagement,
      ].contains(where: means)
  }
}
