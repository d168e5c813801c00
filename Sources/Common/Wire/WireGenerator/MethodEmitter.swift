/// Writes the table of all methods.
struct MethodEmitter {
  let schema: Schema

  func emit(into text: inout SourceText) {
    text.block("extension Method") { text in
      text.line("/// Every method of every service; `id` is its index.")
      text.line("package static let all: [Method] = [")
      text.indented { text in
        let methods = schema.files.flatMap(\.services).flatMap { service in
          service.methods.map { (service, $0) }
        }
        for (id, (service, method)) in methods.enumerated() { emit(method, id: id, of: service, into: &text) }
      }
      text.line("]")
    }
  }

  private func emit(_ method: ProtoMethod, id: Int, of service: ProtoService, into text: inout SourceText) {
    let kind =
      switch (method.streamsRequests, method.streamsResponses) {
      case (false, false): "unary"
      case (false, true): "serverStream"
      case (true, false): "clientStream"
      case (true, true): "bidi"
      }
    let head = "Method(id: \(id), service: \"\(service.fullName)\", name: \"\(method.name)\", kind: .\(kind)"
    if method.paths.isEmpty { return text.line(head + "),") }
    text.line(head + ", gateway: Gateway(")
    text.indented { text in
      let paths = method.paths.map { "\"\($0)\"" }.joined(separator: ", ")
      let (request, response) = (schema.swiftName(method.request), schema.swiftName(method.response))
      text.line("paths: [\(paths)], request: \(request).self, response: \(response).self)),")
    }
  }
}
