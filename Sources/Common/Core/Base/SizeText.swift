/// A size such as `25 kB`: powers of 1000, with one decimal below ten. As go-humanize: Bytes.
package func sizeText(_ bytes: Int64) -> String {
  if bytes < 10 { return "\(max(0, bytes)) B" }
  var value = Double(bytes)
  var unit = 0
  let units = ["B", "kB", "MB", "GB", "TB", "PB", "EB"]
  while value >= 1000, unit < units.count - 1 {
    value /= 1000
    unit += 1
  }
  value = (value * 10 + 0.5).rounded(.down) / 10
  if value < 10 { return "\(value) \(units[unit])" }
  return "\(Int(value.rounded(.toNearestOrEven))) \(units[unit])"
}

/// Reads a size with a unit: `8GB` and `8G` in powers of 1000, `8GiB` and `8Gi` in powers of 1024. As go-humanize: ParseBytes.
package func parseSize(_ text: String) -> Int64? {
  let digits: Substring = text.prefix { $0.isASCII && $0.isNumber || $0 == "." }
  let unit: String = text.dropFirst(digits.count).drop { $0 == " " }.lowercased()
  guard let number = Double(digits), let letter = unit.first, let power = Array("kmgt").firstIndex(of: letter),
    ["", "b", "i", "ib"].contains(unit.dropFirst())
  else { return nil }
  let base: Double = unit.contains("i") ? 1024 : 1000
  return Int64(exactly: (0...power).reduce(number) { size, _ in size * base }.rounded())
}
