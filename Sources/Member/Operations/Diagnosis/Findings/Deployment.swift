import EtcdBase

/// What runs a member's process. It decides which commands a remedy may contain.
package enum Deployment: Hashable, Sendable {
  /// A system service. The name has no `.service` suffix.
  case systemd(unit: String)
  case container
  case kubernetes
  case process
  case unknown

  /// - Parameter controlGroups: the contents of `/proc/self/cgroup`.
  package init(
    processID: Int32, parentID: Int32, controlGroups: String, environment: (String) -> String?,
    fileExists: (String) -> Bool
  ) {
    // Every descendant of a service inherits its variables and its control group. systemd sets the first variable since version 248.
    let isMainProcess =
      environment("SYSTEMD_EXEC_PID").map { $0 == "\(processID)" }
      ?? (parentID == 1 && environment("INVOCATION_ID") != nil)
    let service = controlGroups.split(separator: "\n").last {
      $0.hasSuffix(".service") && !$0.contains("/user@")
    }
    if isMainProcess, let unit = service?.split(separator: "/").last {
      self = .systemd(unit: String(unit.dropLast(".service".count)))
    } else if environment("KUBERNETES_SERVICE_HOST") != nil || controlGroups.contains("kubepods") {
      self = .kubernetes
    } else if processID == 1 || environment("container") != nil
      || ["/.dockerenv", "/run/.containerenv"].contains(where: fileExists)
    {
      self = .container
    } else {
      self = .process
    }
  }

  /// What the deployment of a member suggests about its peers. A unit such as `etcd@m1` belongs to that member alone.
  func generalized(from member: String) -> Deployment {
    if case .systemd(let unit) = self, unit.contains("@") || unit.contains(member) { .unknown } else { self }
  }

  private var kind: String {
    switch self {
    case .systemd: "systemd"
    case .container: "container"
    case .kubernetes: "kubernetes"
    case .process: "process"
    case .unknown: "unknown"
    }
  }
}

extension Deployment: JSONConvertible {
  package static func decoded(_ json: JSONValue) -> Deployment? {
    let kind = json["kind"]?.string
    if kind == "systemd", let unit = json["unit"]?.string, unit.utf8.first?.isAlphanumeric == true {
      return .systemd(unit: unit)
    }
    return [Deployment.container, .kubernetes, .process].first { $0.kind == kind } ?? .unknown
  }

  package var json: JSONValue {
    let unit: String? = if case .systemd(let unit) = self { unit } else { nil }
    return JSONValue(["kind": kind.json, "unit": unit?.json])
  }
}
