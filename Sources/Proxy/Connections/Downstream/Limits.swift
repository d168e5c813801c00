import EtcdBase
import EtcdLifecycle

extension Limits.Upgrade {
  /// How long a new proxy tries to reach the cluster while its predecessor still serves. It outlasts a leader election.
  static var connectTime: TimeSpan { .seconds(5) }
  /// The drain time of a mirror that is upgraded during an outage. New connections wait meanwhile, and local reads finish quickly.
  static var outageDrainTime: TimeSpan { .milliseconds(100) }
}
