import EtcdBase
import EtcdEvent
import EtcdPlatform
import Glibc

extension StartChecks {
  /// The reason why listening at `url` would fail, or nil.
  ///
  /// - Parameter isReplaced: called with a port that is in use. Returns true if the program that uses it will give it up.
  package static func obstacle(
    toListeningAt url: EndpointURL, reusesPort: Bool, isReplaced: (UInt16) -> Bool = { _ in false }
  ) -> String? {
    do throws(ListenError) {
      let address = try Ports.address(of: url)
      guard case .unix(let path) = address.kind else {
        let error = Listener.obstacle(to: address, reusesPort: reusesPort)
        return error?.errno == EADDRINUSE && isReplaced(address.port) ? nil : error?.description
      }
      let directory = path.lastIndex(of: "/").map { String(path[..<$0]) } ?? "."
      // A start does not create this directory.
      guard fileExists(directory.isEmpty ? "/" : directory) else {
        return "the directory \(directory) does not exist"
      }
      return obstacle(toWritingIn: directory)
    } catch { return error.description }
  }
}
