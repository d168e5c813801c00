import EtcdBase

/// How long a member may take to answer before a request counts as late: about twice as long as similar requests take without load.
struct LatencyTargets {
  /// Requests of one kind whose costs are within a factor of four.
  struct Category: Hashable {
    private let kind: TenantLane.Kind
    private let magnitude: Int

    init(_ kind: TenantLane.Kind, costBytes: Int) {
      (self.kind, magnitude) = (kind, (Int.bitWidth - costBytes.leadingZeroBitCount) / 2)
    }
  }

  private struct Target {
    var nanoseconds: Int64 = 0
    var samples: Int = 0
    private var time: Instant = Instant(nanoseconds: 0)

    mutating func add(_ latency: TimeSpan, isUnloaded: Bool, at now: Instant) {
      let wanted = 2 * latency.nanoseconds
      samples = min(samples + 1, Limits.Scheduling.targetSamples)
      if isUnloaded, samples > 1, latency.nanoseconds > nanoseconds {
        // Rising faster than falling keeps the target above the usual outliers, such as the replies of one distant member.
        nanoseconds += nanoseconds / 4 + 1
      } else if isUnloaded || wanted < nanoseconds && samples < Limits.Scheduling.targetSamples {
        // The first requests also wait for connections, so any faster one corrects a new target.
        nanoseconds += (wanted - nanoseconds) / Int64(samples)
      } else if wanted < nanoseconds {
        let part = min(1, (now - time).divided(by: Limits.Scheduling.targetAge))
        nanoseconds -= Int64(Double(nanoseconds - wanted) * part)
      }
      time = now
    }
  }

  private var targets: [Category: Target] = [:]
  /// Stands in for the categories that have only been seen under load.
  private var overall: Target = Target()

  subscript(category: Category) -> TimeSpan {
    TimeSpan(nanoseconds: (targets[category] ?? overall).nanoseconds) + Limits.Scheduling.jitter
  }

  mutating func record(_ latency: TimeSpan, of category: Category, isUnloaded: Bool, at now: Instant) {
    if isUnloaded {
      targets[category, default: Target()].add(latency, isUnloaded: true, at: now)
    } else {
      targets[category]?.add(latency, isUnloaded: false, at: now)
    }
    if isUnloaded || overall.samples > 0 { overall.add(latency, isUnloaded: isUnloaded, at: now) }
  }
}
