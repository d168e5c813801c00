import EtcdBase

/// An error of the v2 API: code, cause and the store's index. As etcd 3.4: etcdserver/api/v2error/error.go.
package struct V2Error: Error, Sendable, Equatable {
  /// The codes that a member sends. Go's table has more.
  package enum Code: Int, Sendable, CaseIterable {
    case keyNotFound = 100
    case testFailed = 101
    case notFile = 102
    case notDirectory = 104
    case nodeExists = 105
    case rootIsReadOnly = 107
    case directoryNotEmpty = 108
    case unauthorized = 110
    case previousValueRequired = 201
    case ttlNotANumber = 202
    case indexNotANumber = 203
    case invalidField = 209
    case invalidForm = 210
    case refreshValue = 211
    case refreshTTLRequired = 212
    case raftInternal = 300
    case eventIndexCleared = 401
  }

  package var code: Code
  package var cause: String
  package var index: UInt64

  package init(_ code: Code, cause: String = "", index: UInt64 = 0) {
    self.code = code
    self.cause = cause
    self.index = index
  }

  /// The HTTP status of the reply.
  package var status: Int {
    switch code {
    case .keyNotFound: 404
    case .notFile, .directoryNotEmpty: 403
    case .unauthorized: 401
    case .testFailed, .nodeExists: 412
    case .raftInternal: 500
    default: 400
    }
  }

  /// The body of the reply, without the line feed that follows it.
  package var json: Bytes {
    var writer = JSONWriter()
    writer.raw("{\"errorCode\":")
    writer.integer(Int64(code.rawValue))
    writer.raw(",\"message\":")
    writer.string(code.message)
    if !cause.isEmpty {
      writer.raw(",\"cause\":")
      writer.string(cause)
    }
    writer.raw(",\"index\":")
    writer.integer(index)
    writer.raw("}")
    return writer.bytes
  }
}

extension V2Error.Code {
  package var message: String {
    switch self {
    case .keyNotFound: "Key not found"
    case .testFailed: "Compare failed"
    case .notFile: "Not a file"
    case .notDirectory: "Not a directory"
    case .nodeExists: "Key already exists"
    case .rootIsReadOnly: "Root is read only"
    case .directoryNotEmpty: "Directory not empty"
    case .unauthorized: "The request requires user authentication"
    case .previousValueRequired: "PrevValue is Required in POST form"
    case .ttlNotANumber: "The given TTL in POST form is not a number"
    case .indexNotANumber: "The given index in POST form is not a number"
    case .invalidField: "Invalid field"
    case .invalidForm: "Invalid POST form"
    case .refreshValue: "Value provided on refresh"
    case .refreshTTLRequired: "A TTL must be provided on refresh"
    case .raftInternal: "Raft Internal Error"
    case .eventIndexCleared: "The event in requested index is outdated and cleared"
    }
  }
}
