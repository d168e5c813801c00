import EtcdBase

extension Flag.Kind {
  /// The same kind for settings that contain this one's. A time takes a unit there.
  func embedded<Outer>(at root: any Flag<Outer>.Path<Target>) -> Flag<Outer>.Kind {
    func outer<Value>(_ path: WritableKeyPath<Target, Value>) -> any Flag<Outer>.Path<Value> {
      // Both parts are sendable, but `appending` does not say so.
      let whole: WritableKeyPath<Outer, Value> = (root as WritableKeyPath<Outer, Target>).appending(path: path)
      return unsafeBitCast(whole, to: (any Flag<Outer>.Path<Value>).self)
    }
    return switch self {
    case .text(let path): .text(outer(path))
    case .choice(let path, let words): .choice(outer(path), words)
    case .bool(let path): .bool(outer(path))
    case .int(let path): .int(outer(path))
    case .int64(let path): .int64(outer(path))
    case .uint(let path, let goType): .uint(outer(path), goType: goType)
    case .uint32(let path): .uint32(outer(path))
    case .time(let path, _), .duration(let path): .duration(outer(path))
    case .urls(let path): .urls(outer(path))
    case .origins(let path): .origins(outer(path))
    case .list(let path): .list(outer(path))
    case .uniqueList(let path, let goType): .uniqueList(outer(path), goType: goType)
    case .repeated(let path): .repeated(outer(path))
    case .trustedCA(let path): .trustedCA(outer(path))
    case .featureGates(let path): .featureGates(outer(path))
    case .ignored: .ignored
    }
  }
}

extension Flag {
  /// The value in the form that the embedded flag accepts.
  func embeddedText(of target: Target) -> String {
    if case .time(let path, _) = kind { GoDuration.text(target[keyPath: path]) } else { text(of: target) }
  }
}
