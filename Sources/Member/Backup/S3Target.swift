import Base
import Fetch
import Glibc
import Platform
import Storage

/// Backups in a bucket of an S3-compatible store. Large files are sent in parts, so only one part is in memory.
package final class S3Target: BackupTarget {
  private let location: S3Location
  private let client: WebClient
  private let stop: AtomicFlag

  init(_ location: S3Location, stop: AtomicFlag) throws(BackupError) {
    self.location = location
    self.stop = stop
    do throws(WebClient.Missing) { client = try WebClient(proxy: nil) } catch {
      throw BackupError("backups to s3:// need libcurl (Debian's libcurl4): \(error.reason)")
    }
  }

  package var text: String { location.text }

  // MARK: Files

  package func list(_ folder: String) throws(BackupError) -> [BackupObject] {
    let root = location.prefix.map { $0 + "/" }.joined()
    let folder = folder.split(separator: "/").map { $0 + "/" }.joined()
    var found: [BackupObject] = []
    var next: String?
    repeat {
      // Signed as written: sorted by name.
      var query = next.map { "continuation-token=\(PercentEncoding.component($0.utf8))&" } ?? ""
      query += "list-type=2&prefix=\(PercentEncoding.component((root + folder).utf8))"
      let page = String(utf8: try send("GET", "", query).body)
      for object in XMLText.elements("Contents", in: page) {
        guard let key = XMLText.value("Key", in: object), key.hasPrefix(root) else { continue }
        let size = XMLText.value("Size", in: object).flatMap { Int64($0) } ?? 0
        found.append(BackupObject(path: String(key.dropFirst(root.count)), bytes: size))
      }
      next =
        XMLText.value("IsTruncated", in: page) == "true"
        ? XMLText.value("NextContinuationToken", in: page) : nil
    } while next != nil
    return found
  }

  package func write(_ path: String, _ next: () throws(BackupError) -> Bytes?) throws(BackupError) {
    var part = Bytes()
    var upload: Upload?
    do throws(BackupError) {
      while let piece = try next() {
        part += piece
        if part.count < Limits.Backup.partBytes { continue }
        if upload == nil { upload = try begin(path) }
        try add(part, to: &upload)
        part.removeAll(keepingCapacity: true)
      }
      guard upload != nil else { return _ = try send("PUT", path, body: part) }
      if !part.isEmpty { try add(part, to: &upload) }
      try finish(upload)
    } catch {
      // The store keeps, and charges for, the parts of an upload that nobody ends.
      if let upload { _ = try? send("DELETE", path, "uploadId=\(upload.id)") }
      throw error
    }
  }

  package func read(
    _ path: String, _ receive: (UnsafeRawBufferPointer) throws(BackupError) -> Void
  ) throws(BackupError) {
    var failure: BackupError?
    try withoutActuallyEscaping(receive) { receive throws(BackupError) in
      do throws(BackupError) {
        _ = try send("GET", path) { piece in
          do throws(BackupError) { try receive(piece) } catch {
            failure = error
            return false
          }
          return true
        }
      } catch { throw failure ?? error }
    }
  }

  package func remove(_ path: String) throws(BackupError) { _ = try send("DELETE", path) }

  // MARK: Files in parts

  private struct Upload {
    var path: String
    /// As a query has it.
    var id: String
    var tags: [String] = []
  }

  private func begin(_ path: String) throws(BackupError) -> Upload {
    let reply = try send("POST", path, "uploads=", body: [])
    guard let id = XMLText.value("UploadId", in: String(utf8: reply.body)) else {
      throw BackupError("\(text) began no upload: \(String(utf8: reply.body.prefix(200)))")
    }
    return Upload(path: path, id: PercentEncoding.component(id.utf8))
  }

  private func add(_ part: Bytes, to upload: inout Upload?) throws(BackupError) {
    guard let known = upload else { return }
    let reply = try send(
      "PUT", known.path, "partNumber=\(known.tags.count + 1)&uploadId=\(known.id)", body: part)
    upload?.tags.append(reply.headers["etag"] ?? "")
  }

  private func finish(_ upload: Upload?) throws(BackupError) {
    guard let upload else { return }
    let parts = upload.tags.enumerated().map { number, tag in
      "<Part><PartNumber>\(number + 1)</PartNumber><ETag>\(tag)</ETag></Part>"
    }
    let list = "<CompleteMultipartUpload>\(parts.joined())</CompleteMultipartUpload>"
    let reply = String(utf8: try send("POST", upload.path, "uploadId=\(upload.id)", body: list.bytes).body)
    // The store begins its reply before it knows whether it succeeds.
    if reply.contains("<Error>") { throw refusal(200, reply) }
  }

  // MARK: Requests

  /// Sends a request, and repeats it if the store does not answer or is overloaded. Not after a part of the reply was received.
  private func send(
    _ method: String, _ path: String, _ query: String = "", body: Bytes? = nil,
    receive: ((UnsafeRawBufferPointer) -> Bool)? = nil
  ) throws(BackupError) -> WebReply {
    let request = try signed(method, path, query, body)
    var hasReceived = false
    let sink = receive.map { receive in
      { (piece: UnsafeRawBufferPointer) in
        hasReceived = true
        return receive(piece)
      }
    }
    var attempt = 1
    while true {
      let failure: BackupError
      switch client.send(request, receive: sink) {
      case .success(let reply) where (200..<300).contains(reply.status): return reply
      case .success(let reply):
        failure = refusal(reply.status, String(utf8: reply.body))
        if reply.status < 500 { throw failure }
      case .failure(.unreachable(let reason)): failure = BackupError(reason)
      case .failure(.cancelled): throw BackupError("the transfer was ended")
      }
      if hasReceived || attempt == Limits.Backup.attempts || stop.isRaised { throw failure }
      usleep(UInt32(attempt) * 200_000)
      attempt += 1
    }
  }

  private func signed(
    _ method: String, _ path: String, _ query: String, _ body: Bytes?
  ) throws(BackupError) -> WebRequest {
    let parts =
      [location.bucket] + (path.isEmpty ? [] : location.prefix + path.split(separator: "/").map(String.init))
    let url = location.resolvedEndpoint + parts.map { "/" + PercentEncoding.component($0.utf8) }.joined()
    var request = WebRequest(
      method, query.isEmpty ? url : "\(url)?\(query)", replyBytes: Limits.Backup.replyBytes)
    let credentials = try S3Credentials.find(location.credentialsFile)
    let digest = (body ?? []).withUnsafeBytes { Digest256.of($0) }
    request.headers = ["x-amz-content-sha256: \(hex(digest))"]
    if !credentials.sessionToken.isEmpty {
      request.headers.append("x-amz-security-token: \(credentials.sessionToken)")
    }
    if body != nil { request.headers.append("Content-Type: application/octet-stream") }
    request.body = body
    request.stallTimeout = Limits.Backup.stallTime
    request.signature = AWSSignature(
      region: location.resolvedRegion, service: "s3", accessKey: credentials.accessKey,
      secretKey: credentials.secretKey)
    return request
  }

  private func refusal(_ status: Int, _ body: String) -> BackupError {
    let reasons = ["Code", "Message"].compactMap { XMLText.value($0, in: body) }
    return BackupError("\(text): " + (reasons.isEmpty ? "status \(status)" : reasons.joined(separator: ": ")))
  }
}

/// The little XML that object stores reply with: elements without attributes.
enum XMLText {
  /// The content of each element with this name.
  static func elements(_ name: String, in text: some StringProtocol) -> [Substring] {
    var found: [Substring] = []
    var rest = Substring(text)
    while let start = rest.firstRange(of: "<\(name)>"),
      let end = rest[start.upperBound...].firstRange(of: "</\(name)>")
    {
      found.append(rest[start.upperBound..<end.lowerBound])
      rest = rest[end.upperBound...]
    }
    return found
  }

  /// The text of the first element with this name.
  static func value(_ name: String, in text: some StringProtocol) -> String? {
    guard let content = elements(name, in: text).first else { return nil }
    let names = [
      ("&quot;", "\""), ("&#34;", "\""), ("&apos;", "'"), ("&lt;", "<"), ("&gt;", ">"), ("&amp;", "&"),
    ]
    return names.reduce(String(content)) { $0.replacing($1.0, with: $1.1) }
  }
}
