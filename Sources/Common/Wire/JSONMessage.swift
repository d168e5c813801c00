import EtcdBase

/// A message with a JSON form. The descriptor is all that a message adds: JSON is made from the encoded message, and the other way
/// round, so that no message needs JSON code of its own.
package protocol JSONMessage: WireMessage {
  static var descriptor: MessageDescriptor { get }
}

/// An enum whose values have names in JSON.
package protocol JSONEnum: WireEnum {
  /// The name of the type as Go prints it in errors.
  static var jsonName: String { get }
  static var jsonNames: [(name: String, number: Int32)] { get }
}

/// JSON that does not match a message. The text is that of etcd 3.4's gateway.
package struct JSONMappingError: Error, Hashable, Sendable, CustomStringConvertible {
  package var description: String
  package init(_ description: String) { self.description = description }
}

extension JSONMessage {
  /// The message as one JSON object without spaces.
  package func json(_ style: JSONPrinter.Style = .gateway) -> Bytes {
    var output = ByteWriter()
    encoded().withSpan { bytes in
      do throws(DecodeError) {
        try JSONPrinter(style).append(bytes, as: Self.descriptor, to: &output)
      } catch { broken("\(Self.self) cannot be printed from its own bytes: \(error)") }
    }
    return output.bytes
  }

  /// Creates a message from the first JSON value in `bytes`, as `JSONMapping` reads it.
  package init(json bytes: Bytes) throws(JSONMappingError) {
    let encoded = try bytes.withSpan { buffer throws(JSONMappingError) in
      try JSONMapping.encode(buffer, as: Self.descriptor)
    }
    do throws(DecodeError) { try self.init(decoding: encoded) } catch {
      throw JSONMappingError(error.description)
    }
  }
}
