/// The directives for wiregen in the comments of a `.proto` file. A directive stands behind the declaration that it is about.
struct Directives {
  /// Comments by the position of their declaration in the file's descriptor. protoc calls this the path of a location.
  private var comments: [[Int]: String] = [:]

  /// `info`: a SourceCodeInfo.
  init(_ info: Record?) {
    for location in info?.records(1) ?? [] {
      let comment = location.text(4).split(whereSeparator: \.isNewline).first ?? ""
      comments[location.packed(1)] = String(comment.drop { $0 == " " })
    }
  }

  /// True for the comment `// name`.
  func has(_ name: String, at path: [Int]) -> Bool { comments[path] == name }

  /// The value of the comment `// name: value`.
  func value(_ name: String, at path: [Int]) -> String? {
    guard let comment = comments[path], comment.hasPrefix(name + ": ") else { return nil }
    return String(comment.dropFirst(name.count + 2))
  }
}
