import EtcdBase
import EtcdPlatform

// wiregen: a plugin of protoc. It writes the Swift code for etcd's messages; `make messages` runs it.
//
// protoc parses the `.proto` files, passes them on the standard input as a CodeGeneratorRequest, and writes the files of the
// CodeGeneratorResponse that it gets back.

let request = Record(BlockingIO.read(from: 0).bytes)
var response = ByteWriter()
for file in Generator(schema: Schema(request)).files() {
  var record = ByteWriter()
  record.append(field: 1, file.name.bytes)
  record.append(field: 15, file.content.bytes)
  response.append(field: 15, record.bytes)
}
if BlockingIO.write(response.bytes, to: 1) != nil { broken("the files cannot be written to protoc") }

extension ByteWriter {
  /// Appends a field with a length.
  fileprivate mutating func append(field number: UInt64, _ content: Bytes) {
    append(varint: number << 3 | 2)
    append(varint: UInt64(content.count))
    append(content)
  }
}
