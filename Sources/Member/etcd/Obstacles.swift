import EtcdConfig
import EtcdProxyServer
import EtcdServer
import EtcdStorage
import EtcdTransport

/// Prints on standard error every reason why a start with these settings would fail. Returns true if there is one.
func reportObstacles(_ settings: Settings) -> Bool {
  var found: [String] = []
  let directory = DataDirectory(
    settings.dataDirectory, wal: settings.walDirectory, isWitness: settings.isWitness)
  var use = DataDirectory.Use.nothing
  do throws(DataDirectoryError) { use = try directory.use(SystemDisk()) } catch { found.append("\(error)") }
  let isProxy = use == .proxy || use == .nothing && settings.proxy != "off"
  found += isProxy ? obstaclesToProxy(settings) : obstaclesToMember(settings)
  let accessLog = settings.clientPorts.accessLog
  found += (settings.logOutputs + (accessLog.isEmpty ? [] : [accessLog])).compactMap(
    StartChecks.obstacle(toLoggingTo:))
  if StartChecks.isLocked(anyOf: [directory.member, directory.snap + "/db"]) {
    complain("note: a member is running on \(directory.path), so its ports were not checked")
  } else {
    let urls =
      settings.listenClientURLs + settings.listenClientHTTPURLs + settings.listenMetricsURLs
      + (isProxy ? [] : settings.listenPeerURLs)
    found += Set(
      urls.compactMap { StartChecks.obstacle(toListeningAt: $0, reusesPort: settings.reusesPort) }
    ).sorted()
  }
  for problem in found { complain("a start would be refused: \(problem)") }
  return !found.isEmpty
}
