import EtcdBase

/// One step of sending a bbolt image.
package enum ImagePiece: Sendable {
  /// The size is not known yet.
  case counting
  /// The size of the image without its digest. It comes before the first bytes.
  case counted(bytes: Int64)
  case bytes(Bytes)
  /// The SHA-256 of the image, which is the last piece.
  case digest(Bytes)
}

extension SnapshotWriter {
  /// Returns a function that does one step with each call, and returns nil after the last one.
  package func pieces(bytes: Int = Limits.Snapshot.pieceBytes) -> () throws(BoltError) -> ImagePiece? {
    var (isCounted, isFinished): (Bool, Bool) = (false, false)
    return { [self] () throws(BoltError) in
      guard isCounted else {
        isCounted = try count(pairs: Limits.Snapshot.pairsPerStep)
        return isCounted ? .counted(bytes: imageBytes) : .counting
      }
      if isFinished { return nil }
      if let chunk: Bytes = try nextChunk(bytes: bytes) { return .bytes(chunk) }
      isFinished = true
      return .digest(digest())
    }
  }
}
