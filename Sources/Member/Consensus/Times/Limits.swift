import EtcdBase

extension Limits.Backup {
  /// Members apply an entry within this time of each other. A larger difference in their backups comes from a wrong clock.
  package static var clockSlack: TimeSpan { .seconds(10) }
}
