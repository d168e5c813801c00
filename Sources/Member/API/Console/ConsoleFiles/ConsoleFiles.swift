// ConsoleFiles: the console's files, which CConsole has put into the program. It is part of the unsafe core.
//
// Invariant: the files are constants of the program, so their memory is always valid.

import CEtcdConsole
import EtcdBase

package struct ConsoleFile: Sendable {
  package static var all: [ConsoleFile] { (0..<console_file_count()).map(ConsoleFile.init) }

  private let place: Int

  package var name: String { String(cString: console_file_at(place).name) }
  package var mediaType: String { String(cString: console_file_at(place).type) }

  package func withContent<Value>(_ body: (ByteSpan) -> Value) -> Value {
    let file = console_file_at(place)
    return body(UnsafeRawBufferPointer(start: file.bytes, count: file.count).span)
  }
}
