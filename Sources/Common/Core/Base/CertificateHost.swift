/// A host as a certificate lists it: an address without brackets and zone, or a DNS name in lower case and without a final dot, whose
/// first label may be `*`. Nil for any other text, and for the unspecified addresses.
package func certificateHost(_ text: String) -> String? {
  let isBracketed: Bool = text.hasPrefix("[") && text.hasSuffix("]")
  if let address = addressBytes(withoutZone(isBracketed ? String(text.dropFirst().dropLast()) : text)) {
    return address.allSatisfy { $0 == 0 } ? nil : addressText(address)
  }
  let name: Substring = text.hasSuffix(".") ? text.dropLast() : text[...]
  let labels = name.trimmingPrefix("*.").utf8.split(
    separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
  let isName: Bool = labels.allSatisfy { label in
    !label.isEmpty && label.allSatisfy { $0.isAlphanumeric || "-_".utf8.contains($0) }
  }
  return isName ? name.lowercased() : nil
}
