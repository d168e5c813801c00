// The JSON forms of a history, as files, peers and `/history` use them. Readers ignore unknown fields.

extension History {
  /// Nil unless the value has a system and a timeline.
  package init?(json: JSONValue) {
    guard let system = RandomID(json: json["system"]), let timeline = RandomID(json: json["timeline"]) else {
      return nil
    }
    self.init(
      system: system, timeline: timeline, origin: Origin(json: json["origin"]) ?? .upgraded,
      ancestors: History.Ancestor.list(json["ancestors"]), firstRevision: json["firstRevision"]?.int64 ?? 0,
      beganSeconds: json["began"]?.int64 ?? 0)
    replaced = History.Ancestor.list(json["replaced"])
  }

  package var json: JSONValue {
    JSONValue([
      "system": system.json, "timeline": timeline.json, "origin": .string(origin.rawValue),
      "ancestors": .array(ancestors.map(\.json)),
      "firstRevision": .integer(firstRevision), "began": .integer(beganSeconds),
      "replaced": replaced.isEmpty ? nil : .array(replaced.map(\.json)),
    ])
  }
}

extension Branch {
  package init?(json: JSONValue) {
    guard let origin = History.Origin(json: json["origin"]), let revision = json["revision"]?.int64,
      let firstRevision = json["firstRevision"]?.int64
    else { return nil }
    self.init(
      origin: origin, parent: json["parent"].flatMap { History(json: $0) }, revision: revision,
      firstRevision: firstRevision)
    replaced = History.Ancestor.list(json["replaced"])
  }

  package var json: JSONValue {
    JSONValue([
      "origin": .string(origin.rawValue), "parent": parent?.json, "revision": .integer(revision),
      "firstRevision": .integer(firstRevision),
      "replaced": replaced.isEmpty ? nil : .array(replaced.map(\.json)),
    ])
  }
}

extension History.Ancestor {
  fileprivate static func list(_ json: JSONValue?) -> [Self] {
    (json?.array ?? []).prefix(Limits.History.ancestors).map {
      Self(timeline: RandomID(json: $0["timeline"]), revision: $0["revision"]?.int64 ?? 0)
    }
  }

  fileprivate var json: JSONValue { JSONValue(["timeline": timeline?.json, "revision": .integer(revision)]) }
}

extension History.Origin {
  fileprivate init?(json: JSONValue?) {
    guard let text = json?.string else { return nil }
    self.init(rawValue: text)
  }
}

/// In hex, because JavaScript would round the number.
extension RandomID {
  package init?(json: JSONValue?) {
    guard let text = json?.string else { return nil }
    self.init(hex: text)
  }

  package var json: JSONValue { .string(hex) }
}
