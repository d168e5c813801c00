import Synchronization

/// Where the WAL of a running member ends. The thread that writes moves it, and any thread may read it.
///
/// The files alone cannot tell: a zeroed page or a truncation looks like the end of the log.
package final class WALEnd: Sendable {
  struct Place {
    var file: WALName
    var offset: Int
  }

  private let place: Mutex<Place>

  init(_ place: Place) { self.place = Mutex(place) }

  var current: Place {
    get { place.withLock { $0 } }
    set { place.withLock { $0 = newValue } }
  }
}

/// What a scrub of the WAL has read.
package struct WALScrub: Sendable {
  package let bytes: Int
  /// The log records the snapshot from which it was read, so the file of that snapshot must exist.
  package let recordsSnapshot: Bool
}
