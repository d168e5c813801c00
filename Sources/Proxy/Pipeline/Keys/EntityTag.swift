/// The `ETag` of a `KeyPage`.
struct EntityTag: Equatable {
  /// Covers the keys, values and revisions. Revisions alone would not do, because a restored cluster assigns them again.
  let digest: String
  /// Only for a page that others follow. The digest does not cover those, but a watch from this revision shows whether they have changed.
  let revision: Int64?

  static let any: EntityTag = EntityTag(digest: "*", revision: nil)

  var text: String { "\"\(digest)\(revision.map { ".\($0)" } ?? "")\"" }

  /// Parses values of `If-None-Match`. The quotes are optional, since a shell easily removes them.
  static func known(in lists: [String]) -> [EntityTag] {
    lists.flatMap { $0.split { ", \t\"".contains($0) } }.filter { $0 != "W/" }.map {
      word in
      let digest = word.prefix { $0 != "." }
      return EntityTag(digest: String(digest), revision: Int64(word.dropFirst(digest.count + 1)))
    }
  }
}
