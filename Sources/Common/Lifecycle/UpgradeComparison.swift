import CEtcdShim
import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdPlatform
import Glibc

/// Ends the `--check-config` of an upgrade: a proxy must not get other effective settings only because its program is replaced.
///
/// Both programs print their settings for the same arguments, environment and file, so a setting that the operator has written never
/// differs. The new program makes the comparison, so that it does not depend on the release that is running.
package enum UpgradeComparison {
  /// The path of the running program's file, or empty if it is of the same release. The Debian package sets it too.
  static let variable: String = "UPGRADE_FROM_PROGRAM"

  /// The package has started this check on behalf of a running process, whose ports it cannot share.
  package static var isForPackage: Bool { ProcessEnvironment[variable]?.isEmpty == false }

  /// Why this program must not replace the running one. Nil also if this is not the check of a proxy's upgrade.
  package static func refusal() -> String? {
    let parent: String? = ProcessEnvironment[ListeningSockets.parentVariable].map { "/proc/\($0)/exe" }
    guard let program: String = ProcessEnvironment[variable] ?? parent, !program.isEmpty,
      ProcessArguments.texts.contains("--check-config")
    else { return nil }
    // With `--check-config`, the running program would start a comparison of its own.
    let arguments: [Bytes] = UpgradeCheck.arguments(adding: "--print-config").filter {
      $0 != "--check-config".bytes
    }
    var input: ConfigInput = .ofThisProcess()
    input.arguments = arguments.map { String(utf8: $0) }
    // A member has no such output.
    guard case .exit(0, let new, _) = configure(input) else { return nil }
    do {
      // If the running program rejects the configuration, it has been rewritten for this release.
      guard let running: String = try output(of: program, arguments) else { return nil }
      let found: [String] = changes(from: running, to: new)
      if found.isEmpty { return nil }
      return "etcd-swift \(projectVersion) would change \(found.joined(separator: ", and ")). "
        + "Read the upgrade steps in the changelog first, because clients can be affected. To accept the change, restart the proxy. "
        + "Otherwise, set the former values explicitly, which needs `etcd proxy`"
    } catch {
      return "cannot compare the settings with those of the running proxy: \(error). "
        + "Follow the upgrade steps in the changelog, and restart the proxy"
    }
  }

  /// Compares two outputs of `--print-config`, which has no passwords.
  ///
  /// `etcd proxy` prints every setting, so one that is missing on one side belongs to only one release. An older command line leaves out
  /// the defaults. Those that it adds as `false` keep a behavior that is no longer the default of `etcd proxy`.
  private static func changes(from running: String, to new: String) -> [String] {
    let before: [String: String] = settings(in: running)
    let after: [String: String] = settings(in: new)
    let hasDefaults: Bool = new.split(separator: "\n").contains("# Defaults:")
    return Set(before.keys).union(after.keys).sorted().compactMap { key in
      let isInBoth: Bool = before[key] != nil && after[key] != nil
      guard isInBoth || !hasDefaults else { return nil }
      let former: String = before[key] ?? (["true", "false"].contains(after[key]) ? "false" : "its default")
      return former == after[key] ? nil : "\(key) from \(former) to \(after[key] ?? "its default")"
    }
  }

  /// A default is printed as `#key: value`, and a remark with a blank after the `#`.
  private static func settings(in text: String) -> [String: String] {
    var settings: [String: String] = [:]
    for line in text.split(separator: "\n") where !line.hasPrefix("# ") {
      guard let (key, value) = String(line.trimmingPrefix("#")).cut(at: ":") else { continue }
      // The file for an older command line may spell out the scheme that an address has anyway.
      let isAddress: Bool = key == "listen-addr"
      let text: String =
        isAddress ? value.replacing("https://", with: "").replacing("http://", with: "") : value
      settings[key] = String(text.dropFirst())
    }
    // Isolation and tenants hide the members, whether or not the output says so.
    let hasTenants: Bool = settings["tenants-file", default: "\"\""] != "\"\""
    if hasTenants || settings["namespace-isolation"] == "true" { settings["advertise-self"] = "true" }
    return settings
  }

  /// Nil if the program rejects its settings. Whoever has started the check limits its time.
  private static func output(of program: String, _ arguments: [Bytes]) throws(UpgradeRefusal) -> String? {
    let file: Int32 = cshim_memory_file("settings")
    guard file >= 0 else { throw UpgradeRefusal("cannot create a memory file: \(systemText(errno))") }
    defer { close(file) }
    let piped: Int32 = PipedFiles.export() ?? -1
    defer { close(piped) }
    let end: ChildEnd
    do throws(SpawnError) {
      end = try Supervisor(
        [program.bytes] + arguments, .ownProgram, streams: [.null, .shared(file), .null, .shared(piped)],
        variables: [PipedFiles.variable: "3".bytes], on: nil
      ).wait()
    } catch { throw UpgradeRefusal("cannot run \(program): \(systemText(error.code))") }
    if Self.rejections.contains(end) { return nil }
    if let failure: String = end.failure {
      throw UpgradeRefusal("\(program) failed with \(failure)")
    }
    lseek(file, 0, SEEK_SET)
    return String(utf8: BlockingIO.read(from: file, limit: Limits.Upgrade.outputBytes).bytes)
  }

  private static let rejections: [ChildEnd] = [.exited(1), .exited(2)]
}
