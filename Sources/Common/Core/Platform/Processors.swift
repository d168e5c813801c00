import EtcdBase

/// The processors that this process may use, at least one. A container or service with a limit of one and a half processors has two.
package var processorCount: Int { System.current.processorCount }

/// The limit that control groups set: `CPUQuota` of systemd, `--cpus` of Docker, `limits.cpu` of Kubernetes.
package enum ProcessorLimit {
  static var current: Int? {
    of(groups: String(utf8: contentsOfSystemFile("/proc/self/cgroup"))) {
      String(utf8: contentsOfSystemFile($0))
    }
  }

  /// The processors of the narrowest group, rounded up; nil without a limit.
  ///
  /// - Parameters:
  ///   - groups: the content of `/proc/self/cgroup`.
  ///   - read: returns a file's content; empty if it cannot be read.
  package static func of(groups: String, read: (String) -> String) -> Int? {
    var shares: [Double] = []
    for line in groups.split(separator: "\n") {
      let parts = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
      guard parts.count == 3 else { continue }
      let isSecondVersion = parts[1].isEmpty
      guard isSecondVersion || parts[1].split(separator: ",").contains("cpu") else { continue }
      // In a container the path may be the one outside. Then only its beginning is there.
      var path = parts[2][...]
      while true {
        let folder = "/sys/fs/cgroup" + (isSecondVersion ? "" : "/cpu") + (path == "/" ? "" : path) + "/"
        let text =
          isSecondVersion
          ? read(folder + "cpu.max")
          : read(folder + "cpu.cfs_quota_us") + " " + read(folder + "cpu.cfs_period_us")
        if let share = share(text) { shares.append(share) }
        guard let slash = path.lastIndex(of: "/"), path.count > 1 else { break }
        path = slash == path.startIndex ? "/" : path[..<slash]
      }
    }
    return shares.min().map { max(1, Int($0.rounded(.up))) }
  }

  /// Of the time that a group has in each period. The first version of control groups has -1 for no limit, the second `max`.
  private static func share(_ text: String) -> Double? {
    let words = text.split { $0 == " " || $0 == "\n" }
    guard words.count == 2, let quota = Double(words[0]), let period = Double(words[1]), quota > 0, period > 0
    else { return nil }
    return min(quota / period, 1e6)
  }
}
