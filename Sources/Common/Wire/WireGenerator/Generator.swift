/// Generates the Swift files of a schema.
struct Generator {
  let schema: Schema

  func files() -> [(name: String, content: String)] {
    schema.files.map { ($0.name + ".pb.swift", messages(of: $0)) } + [("Methods.swift", methods())]
  }

  private func messages(of file: ProtoFile) -> String {
    var text = SourceText.header(of: file.name + ".proto")
    text.line("import EtcdBase")
    for item in file.enums {
      text.line()
      EnumEmitter(item: item).emit(into: &text)
    }
    for message in file.messages {
      text.line()
      MessageEmitter(schema: schema, message: message).emit(into: &text)
    }
    if file.hasJSON {
      let emitter = JSONEmitter(schema: schema)
      for item in file.enums + file.messages.flatMap(\.enums) { emitter.emit(item, into: &text) }
      for message in file.messages { emitter.emit(message, into: &text) }
    }
    return text.text
  }

  private func methods() -> String {
    var text = SourceText.header(of: "the services of all files")
    MethodEmitter(schema: schema).emit(into: &text)
    return text.text
  }
}
