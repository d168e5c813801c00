import CEtcdShim

/// The position of an address in the program, as far as the loader knows it.
package struct CodePlace {
  package let module: String
  package let offset: UInt64
  package let symbol: String?

  package init?(_ address: UInt64) {
    var place = cshim_place()
    guard cshim_find_place(address, &place) == 1, let module = place.module else { return nil }
    self.module = String(cString: module)
    offset = place.offset
    symbol = place.symbol.map { String(cString: $0) }
  }

  /// `etcd+0x1234 name`.
  package var text: String {
    let file = module.split(separator: "/").last ?? ""
    return "\(file)+0x\(String(offset, radix: 16))" + (symbol.map { " " + $0 } ?? "")
  }
}
