import EtcdBase

/// What protects a client port that has its certificate from the join secret. `etcdctl cluster restore` keeps it.
package struct ClientSecurity: Equatable, Sendable, JSONRecord {
  package var isAuthEnabled: Bool = false
  package var requiresTLS: Bool = false

  package init() {}

  package init(isAuthEnabled: Bool, requiresTLS: Bool) {
    self.isAuthEnabled = isAuthEnabled
    self.requiresTLS = requiresTLS
  }

  /// Members can lag, so a protection counts if any of them has it.
  package init(strictestOf all: [ClientSecurity?]) {
    isAuthEnabled = all.contains { $0?.isAuthEnabled == true }
    requiresTLS = all.contains { $0?.requiresTLS == true }
  }

  package static var fields: [JSONField<Self>] {
    [JSONField("isAuthEnabled", \.isAuthEnabled), JSONField("requiresTLS", \.requiresTLS)]
  }
}
