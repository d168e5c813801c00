/// A rule that a bbolt file breaks, and the page. Page 0 stands for the file as a whole.
package struct BoltError: Error, Equatable, CustomStringConvertible {
  package var page: UInt64
  package var rule: String
  package init(page: UInt64, _ rule: String) {
    self.page = page
    self.rule = rule
  }
  /// For a checksum that covers many pages.
  package init(content rule: String) { self.init(page: .max, rule) }
  package var isOfContent: Bool { page == .max }
  package var description: String { isOfContent ? rule : "page \(page): \(rule)" }
}
