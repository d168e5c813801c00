import EtcdBase
import EtcdEvent

/// Computes a member's `--initial-cluster` from service records. The member's own record gets its name. The other
/// members get numbers as names until they publish their own. The caller resolves the names.
///
/// As etcd 3.4: pkg/srv/srv.go, GetCluster, and embed/config.go, GetDNSClusterNames. There are two differences. 3.4
/// leaves out a target that cannot be resolved, and so may found a smaller cluster; we fail instead. And http records
/// count even beside https records, unless this member uses only https, in which case it never calls one.
struct SRVPlan {
  /// One of this member's peer URLs, with its addresses.
  struct Own {
    var url: EndpointURL
    var addresses: Set<String>
  }
  /// The result of the lookup of one service name.
  struct Response {
    var name: SRVName
    var records: Result<[SRVRecord], DNSFailure>
  }

  let memberName: String
  let own: [Own]
  /// False for a proxy, which is not a member.
  let mustContainOwn: Bool

  private var requiresTLS: Bool { !own.isEmpty && own.allSatisfy(\.url.scheme.isSecure) }

  /// Returns `name=url` for all members. `addresses` resolves a host and a port.
  func entries(
    _ responses: [Response], _ log: Log, addresses: (String, String) -> Result<Set<String>, DNSFailure>
  ) throws(SRVFailure) -> [String] {
    // A proxy bootstraps nothing, so any one member is enough for it.
    if mustContainOwn || responses.allSatisfy({ (try? $0.records.get()) == nil }) {
      try checkResponses(responses)
    }
    var entries: [String] = []
    var mismatch: String?
    var plainOnly: [String] = []
    var holdsOwn = false
    var secure: Set<String> = []
    var number = 0
    for response in responses {
      for record in (try? response.records.get()) ?? [] {
        let place = "\(record.target):\(record.port)"
        if response.name.isSecure {
          secure.insert(place.lowercased())
        } else if secure.contains(place.lowercased()) {
          log(.warning, "\(place) stands in \(response.name.text) too; its https record counts")
          continue
        }
        let found: Set<String> = own.isEmpty ? [] : try resolve(record, of: response.name, addresses)
        let url = "\(response.name.scheme)://\(place)"
        guard let mine = own.first(where: { !$0.addresses.isDisjoint(with: found) }) else {
          if requiresTLS, !response.name.isSecure {
            if !secure.contains(where: { $0.hasPrefix(record.target.lowercased() + ":") }) {
              plainOnly.append(url)
            }
            continue
          }
          if number == Int(memberName) { number += 1 }
          entries.append("\(number)=\(url)")
          number += 1
          continue
        }
        guard mine.url.scheme.rawValue == response.name.scheme else {
          mismatch =
            "bootstrap at \(url) from DNS for \(response.name.label) has scheme mismatch with expected peer \(mine.url.text)"
          log(.warning, mismatch ?? "")
          continue
        }
        entries.append("\(memberName)=\(url)")
        holdsOwn = true
      }
    }
    if mustContainOwn, !holdsOwn {
      throw .invalid(mismatch ?? "cannot find local etcd member \(goQuoted(memberName)) in SRV records")
    }
    // Leaving such a member out could bootstrap two clusters.
    guard plainOnly.isEmpty else {
      throw .invalid(
        "this member's peer URLs use TLS, but DNS lists \(plainOnly.joined(separator: ",")) without it. "
          + "Give every member an _etcd-server-ssl record, or remove the _etcd-server records")
    }
    return entries
  }

  /// Requires records for at least one name, and a reply for both: a missing reply could hide half of the cluster. A
  /// refusal counts as a reply, because it is permanent. If neither name has records, a refusal may come from a server
  /// that is still starting, so the failure is temporary.
  private func checkResponses(_ responses: [Response]) throws(SRVFailure) {
    var texts: [String] = []
    var isRefused = false
    for response in responses {
      guard case .failure(let failure) = response.records else { continue }
      let text = "_\(response.name.label) lookup \(response.name.text): \(failure)"
      switch failure {
      case .temporary: throw .temporary("error querying DNS SRV records for \(text)")
      case .malformed: throw .invalid("error querying DNS SRV records for \(text)")
      case .noSuchHost, .noRecords: break
      case .refused: isRefused = true
      }
      texts.append(text)
    }
    if texts.count == responses.count {
      let text = "error querying DNS SRV records for \(texts.joined(separator: " and for "))"
      throw isRefused ? .temporary(text) : .noRecords(text)
    }
  }

  private func resolve(
    _ record: SRVRecord, of name: SRVName,
    _ addresses: (String, String) -> Result<Set<String>, DNSFailure>
  ) throws(SRVFailure) -> Set<String> {
    do throws(DNSFailure) { return try addresses(record.target, String(record.port)).get() } catch {
      throw .temporary(
        "the target \(record.target):\(record.port) of the SRV records \(name.text) cannot be resolved "
          + "(lookup \(record.target): \(error)); correct the record or its address: a cluster is not founded without "
          + "a member that DNS promises")
    }
  }
}
