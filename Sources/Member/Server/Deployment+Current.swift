import EtcdBase
import EtcdDiagnosis
import EtcdPlatform
import Glibc

extension Deployment {
  /// What runs this process.
  static let current: Deployment = Deployment(
    processID: getpid(), parentID: getppid(),
    controlGroups: String(utf8: contentsOfSystemFile("/proc/self/cgroup")),
    environment: { ProcessEnvironment[$0] }, fileExists: fileExists)
}
