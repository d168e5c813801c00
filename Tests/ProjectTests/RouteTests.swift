import Foundation
import Testing

/// A readonly proxy refuses every HTTP route that `RouteTable` does not classify, so a new route must be added there.
@Suite struct RouteTests {
  /// Routes whose path is computed, and their entries in the table.
  private static let computed: [String: [String]] = [
    #""/\(group.name)""#: ["/livez", "/readyz"],
    #""/\(group.name)/\(check.rawValue)""#: ["/livez/*", "/readyz/*"],
    #""/debug/pprof/\(name)""#: ["/debug/pprof/*"],
    #""/""#: ["/"],
    "MemberStatus.path": ["/status"], "MemberStatus.clusterPath": ["/status/cluster"],
    "History.path": ["/history"],
    "V2Keys.prefix": ["/v2/keys", "/v2/keys/*"],
    "V2MembersPage.prefix": ["/v2/members", "/v2/members/*"],
    #"V2AuthPages.prefix + "/users""#: ["/v2/auth/users", "/v2/auth/users/*"],
    #"V2AuthPages.prefix + "/roles""#: ["/v2/auth/roles", "/v2/auth/roles/*"],
    #"V2AuthPages.prefix + "/enable""#: ["/v2/auth/enable"],
    // Loops over routes that are found where they are listed.
    "path": [], #"path + "/""#: [],
    // A witness refuses everything below it.
    #""/v2/""#: [],
  ]
  /// Only the peer port serves these, and no proxy forwards to it.
  private static let ofPeerPort: Set<String> = [
    "Surveyor.path", "Self.joinPath",
    "/downgrade/enabled", "/members", "/raft/probing", "/members/events", "/members/revision",
  ]

  @Test func `every HTTP route of a client port is classified`() throws {
    let table = try #require(Project.sources.first { $0.name == "RouteTable.swift" })
    let routes = Project.sources.filter { $0.holds("PageTable") }.flatMap { file in
      file.text.matches(of: /table\[(.+?)\] =|\n +(\S.*): V2Page\(/).map { String($0.1 ?? $0.2 ?? "") }
    }.filter { !$0.hasPrefix("let ") }
    #expect(routes.count > 40)
    for route in routes {
      let literal = route.trimmingCharacters(in: ["\""])
      if Self.ofPeerPort.contains(literal) { continue }
      let own =
        literal.hasPrefix("/debug/pprof/") ? "/debug/pprof/*" : literal.hasSuffix("/") ? literal + "*" : literal
      for entry in Self.computed[route] ?? [own] {
        #expect(table.holds("\"\(entry)\": (."), "RouteTable does not classify \(route)")
      }
    }
  }
}
