import EtcdBase
import EtcdDisk
import EtcdPlatform
import EtcdWire
import Glibc

/// Makes the bbolt image of a store in chunks, with its SHA-256, for `etcdctl snapshot save` and for peers.
///
/// Only about a page is in memory, and nothing waits: the caller requests a chunk when it can send one. Used by one
/// thread at a time.
package final class SnapshotWriter {
  private let writer: BoltWriter
  private let digestInProgress = Digest256()
  /// Bytes made but not returned yet, from `taken` on.
  private var part = Bytes()
  private var taken = 0
  private var returnedBytes: Int64 = 0
  private var isDone = false

  package init(_ source: any BoltSource) { writer = BoltWriter(source) }
  package convenience init(_ view: any FrozenView) { self.init(ExportSource(view, v2: nil)) }
  /// For another member, which gets `snapshot` with it. The image has checksums of both.
  package init(_ view: any FrozenView, sentWith snapshot: RaftSnapshot) {
    writer = BoltWriter(ExportSource(view, v2: nil), snapshotChecksum: TransferStamp.checksum(of: snapshot))
  }

  /// Counts about `pairs` more pairs. True when the size is known. A million rows take about a tenth of a second.
  package func count(pairs: Int = .max) throws(BoltError) -> Bool { try writer.count(pairs: pairs) }

  /// Size of the image without the digest. Only after `count` has returned true.
  package var imageBytes: Int64 { writer.imageBytes }
  /// Bytes of the image not returned yet. Only after `count` has returned true.
  package var remainingBytes: Int64 { imageBytes - returnedBytes }

  /// The next bytes of the image, at most `bytes`. Nil at the end. As etcd 3.4: v3rpc/maintenance.go sends 32 KiB at
  /// a time.
  package func nextChunk(bytes: Int = Limits.Snapshot.chunkBytes) throws(BoltError) -> Bytes? {
    while part.count - taken < bytes, !isDone {
      part.removeFirst(taken)
      taken = 0
      guard let more = try writer.next(bytes: bytes) else {
        isDone = true
        break
      }
      more.withUnsafeBytes { digestInProgress.update($0) }
      part += more
    }
    guard taken < part.count else { return nil }
    let chunk = Bytes(part[taken..<min(part.count, taken + bytes)])
    taken += chunk.count
    // The chunk may share its buffer with `part`, and goes to another thread.
    if chunk.count == part.count { (part, taken) = ([], 0) }
    returnedBytes += Int64(chunk.count)
    return chunk
  }

  /// SHA-256 of the image, 32 bytes. Call it once, after `nextChunk` has returned nil.
  package func digest() -> Bytes {
    invariant(isDone && taken == part.count, "digest of an image that was not taken to its end")
    return digestInProgress.finish()
  }

  /// Writes the whole image to a new file and makes it durable. Replaces a file at `path`.
  package func write(to path: String, on disk: any Disk = localDisk.value, withDigest: Bool)
    throws(SnapshotError)
  {
    let file: any DiskFile = try writing("create") { () throws(DiskError) in
      let file = try disk.open(path, .create)
      try file.truncate(to: 0)
      return file
    }
    defer { file.close() }
    var offset = 0
    while true {
      let chunk: Bytes?
      do throws(BoltError) { chunk = try nextChunk(bytes: Limits.Snapshot.fileChunkBytes) } catch {
        throw .damaged(path: path, error)
      }
      guard let chunk else { break }
      try writing("write") { () throws(DiskError) in try file.write(chunk, at: offset) }
      offset += chunk.count
    }
    if withDigest { try writing("write") { () throws(DiskError) in try file.write(digest(), at: offset) } }
    try writing("sync", file.sync)
  }

  private func writing<Value>(_ call: String, _ body: () throws(DiskError) -> Value) throws(SnapshotError)
    -> Value
  {
    do throws(DiskError) { return try body() } catch {
      throw .failed(call: call, path: error.path, code: error.code)
    }
  }
}
