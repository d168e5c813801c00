/// Detects changes of TLS files, so that a refused connection can be retried as soon as an operator has replaced one.
package struct TLSFileWatch {
  private let paths: [String]
  private var stamps: [FileStamp]

  package init(_ settings: TLSSettings?, and others: [String] = []) {
    let own: [String] = settings.map { [$0.certFile, $0.keyFile, $0.trustedCAFile, $0.crlFile] } ?? []
    paths = Set(own + [settings?.otherPort?.crlFile ?? ""] + others).filter { !$0.isEmpty }.sorted()
    stamps = paths.map(FileStamp.init)
  }

  /// Whether a file has changed since the last call. Costs one system call for each file.
  package mutating func takeChange() -> Bool { exchange(&stamps, with: paths.map(FileStamp.init)) != stamps }
}
