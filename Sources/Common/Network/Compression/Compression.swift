import CEtcdZlib
import EtcdBase
import Glibc

// Compression: gzip, for gRPC messages and for old log files.
//
// It may import Base and zlib, and touches only the file that it is told to compress.
// It is part of the unsafe core. Invariant: zlib gets pointers only for the duration of a call, each with its length.
// It never produces more bytes than its caller allows.

package enum Gzip {
  package static let suffix: String = ".gz"

  package enum Failure: Error { case malformed, tooLarge }

  /// Decompresses one or more gzip members to at most `limit` bytes.
  package static func decompress(_ input: ByteSpan, limit: Int) throws(Failure) -> Bytes {
    // zlib keeps the address of the stream.
    let stream: UnsafeMutablePointer<z_stream> = .allocate(capacity: 1)
    defer { stream.deallocate() }
    stream.initialize(to: z_stream())
    guard inflateInit2_(stream, 16 + MAX_WBITS, ZLIB_VERSION, Int32(MemoryLayout<z_stream>.size)) == Z_OK else {
      broken("zlib gave no stream")
    }
    defer { inflateEnd(stream) }
    stream.pointee.next_in = UnsafeMutablePointer(
      mutating: input.pointer.baseAddress?.assumingMemoryBound(to: UInt8.self))
    stream.pointee.avail_in = UInt32(clamping: input.count)
    var output: Bytes = []
    while true {
      let code: Int32 = inflatePiece(stream, to: &output)
      if output.count > limit { throw .tooLarge }
      switch code {
      case Z_OK: continue
      case Z_STREAM_END where stream.pointee.avail_in == 0: return output
      case Z_STREAM_END: inflateReset(stream)
      default: throw .malformed
      }
    }
  }

  private static func inflatePiece(_ stream: UnsafeMutablePointer<z_stream>, to output: inout Bytes) -> Int32 {
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: Limits.HTTP2.frameBytes) { piece in
      stream.pointee.next_out = piece.baseAddress
      stream.pointee.avail_out = UInt32(piece.count)
      let code: Int32 = inflate(stream, Z_NO_FLUSH)
      output.append(contentsOf: piece.dropLast(Int(stream.pointee.avail_out)))
      return code
    }
  }

  /// Writes `path.gz`, then removes `path`. After an error `path` stays.
  package static func replace(_ path: String) {
    let target = path + Self.suffix
    guard let source = fopen(path, "r") else { return }
    defer { fclose(source) }
    guard let file = gzopen(target, "wb") else { return }
    var chunk = Bytes(repeating: 0, count: Limits.Connection.readChunkBytes)
    var isWhole = true
    while isWhole {
      let count = fread(&chunk, 1, chunk.count, source)
      if count == 0 { break }
      isWhole = gzwrite(file, chunk, UInt32(count)) == Int32(count)
    }
    isWhole = isWhole && ferror(source) == 0
    // The last bytes are written now.
    isWhole = gzclose(file) == 0 && isWhole
    unlink(isWhole ? path : target)
  }
}
