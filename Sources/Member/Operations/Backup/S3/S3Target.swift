import EtcdBackend
import EtcdBase
import EtcdFetch
import EtcdPlatform
import EtcdTLS
import Glibc

/// Backups in a bucket of an S3-compatible store. Large files are sent in parts, so only one part is in memory.
package final class S3Target: BackupTarget {
  private let location: S3Location
  private let caFile: String?
  /// A client makes one request at a time, so a request from the callback of a download needs a second one.
  private var idleClients: [WebClient]
  private let stop: AtomicFlag?
  /// Requests name the bucket in the host name.
  private var isVirtual: Bool
  /// Failed multipart uploads that have not been aborted yet.
  private var abandoned: [Upload] = []

  init(_ location: S3Location, stop: AtomicFlag?) throws(BackupError) {
    isVirtual = location.addressing == .virtual
    var resolved: S3Location = location
    resolved.region = location.resolvedRegion
    (self.location, caFile) = (resolved, location.caFile)
    self.stop = stop
    idleClients = [try Self.makeClient()]
  }

  private static func makeClient() throws(BackupError) -> WebClient {
    do throws(WebClient.Missing) { return try WebClient(proxy: nil) } catch {
      throw BackupError("backups to s3:// need libcurl (Debian's libcurl4): \(error.reason)")
    }
  }

  package var text: String { location.text }

  // MARK: Files

  package func scan(_ folder: String) throws(BackupError) -> [BackupObject] {
    let root = location.prefix.map { $0 + "/" }.joined()
    let folder = folder.split(separator: "/").map { $0 + "/" }.joined()
    var listing: S3Listing = S3Listing(root: root, folder: folder)
    while let query: String = listing.query {
      if stop?.isRaised == true { throw .stopped }
      let page: Bytes = try listingPage(query)
      do throws(BackupError) { try listing.add(page) } catch { throw BackupError("\(text): \(error)") }
    }
    return listing.objects
  }

  /// Amazon S3 lists a control character in an unrelated key as a reference that XML 1.0 forbids. Such a page is requested again with
  /// URL-encoded keys. That is not the default, because not every store implements it.
  private func listingPage(_ query: String) throws(BackupError) -> Bytes {
    let page: Bytes = try send("GET", "", query).body
    guard page.contains("&#".utf8), (try? XMLElement(parsing: page)) == nil else { return page }
    return try send(
      "GET", "", (query + "&encoding-type=url").split(separator: "&").sorted().joined(separator: "&")
    ).body
  }

  package func write(_ path: String, _ next: () throws(BackupError) -> Bytes?) throws(BackupError) {
    var (pending, isAtEnd): (Bytes, Bool) = ([], false)
    func readPiece() throws(BackupError) {
      if !isAtEnd, let piece: Bytes = try next() { pending += piece } else { isAtEnd = true }
    }
    // Cloudflare R2 requires that all parts but the last have the same size, whatever the sizes of the pieces.
    func nextPart() throws(BackupError) -> Bytes {
      while !isAtEnd, pending.count < Limits.Backup.partBytes { try readPiece() }
      let rest: Bytes = Bytes(pending.dropFirst(Limits.Backup.partBytes))
      pending.removeLast(rest.count)
      return exchange(&pending, with: rest)
    }
    var part: Bytes = try nextPart()
    if isAtEnd {
      _ = try send("PUT", path, body: part)
      return abortAbandoned()
    }
    var upload: Upload = try begin(path)
    defer { abortAbandoned() }
    do throws(BackupError) {
      while !part.isEmpty {
        // The caller copies change files between two pieces, so reading ahead keeps those current while a part is retried.
        let reply = try send(
          "PUT", path, "partNumber=\(upload.tags.count + 1)&uploadId=\(upload.id)",
          body: exchange(&part, with: []),
          attempts: Limits.Backup.partAttempts, beforeRetry: readPiece)
        upload.tags.append(reply.headers["etag"] ?? "")
        part = try nextPart()
      }
      try finish(upload)
    } catch {
      abandoned = (abandoned + [upload]).suffix(Limits.Backup.abandonedUploads)
      throw error
    }
  }

  package func read(
    _ path: String, _ receive: (ByteSpan) throws(BackupError) -> Void
  ) throws(BackupError) {
    var failure: BackupError?
    try withoutActuallyEscaping(receive) { receive throws(BackupError) in
      do throws(BackupError) {
        _ = try send(
          "GET", path,
          receive: { piece in
            do throws(BackupError) { try receive(piece) } catch {
              failure = error
              return false
            }
            return true
          })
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
    guard let id = (try? XMLElement(parsing: reply.body))?.find("UploadId")?.text, !id.isEmpty else {
      throw BackupError("\(text) began no upload: \(String(utf8: reply.body.prefix(200)))")
    }
    return Upload(path: path, id: PercentEncoding.component(id.utf8))
  }

  /// Reads one page of the listing, which has up to a thousand uploads.
  package func discardUnfinished(in folder: String) {
    let root: String = location.prefix.map { $0 + "/" }.joined()
    let prefix: String = root + folder + "/"
    guard
      let reply = try? send(
        "GET", "", "prefix=\(PercentEncoding.component(prefix.utf8))&uploads=", attempts: 1),
      let listing = try? XMLElement(parsing: reply.body)
    else { return }
    for upload in listing.children where upload.name == "Upload" {
      guard let key = upload["Key"]?.content, key.starts(with: prefix.utf8),
        let id = upload["UploadId"]?.content, !id.isEmpty
      else { continue }
      abandoned.append(
        Upload(path: String(utf8: key.dropFirst(root.utf8.count)), id: PercentEncoding.component(id)))
    }
    abortAbandoned()
  }

  /// The store keeps, and charges for, the parts of an upload that is neither completed nor aborted. The outage that ends an upload
  /// usually prevents its abort too, so that is retried after each later write.
  private func abortAbandoned() {
    while let upload: Upload = abandoned.popLast() {
      if (try? send("DELETE", upload.path, "uploadId=\(upload.id)", attempts: 1)) == nil {
        return abandoned.insert(upload, at: 0)
      }
    }
  }

  private func finish(_ upload: Upload) throws(BackupError) {
    let parts = upload.tags.enumerated().map { number, tag in
      "<Part><PartNumber>\(number + 1)</PartNumber><ETag>\(XMLElement.escaped(tag))</ETag></Part>"
    }
    let list = "<CompleteMultipartUpload>\(parts.joined())</CompleteMultipartUpload>"
    _ = try send(
      "POST", upload.path, "uploadId=\(upload.id)", body: list.bytes, attempts: Limits.Backup.partAttempts)
  }

  // MARK: Requests

  /// Sends a request, and repeats it if the store does not answer, is overloaded, or wants another address or newer keys. Not after
  /// a part of the reply was received.
  ///
  /// - Parameter attempts: nil for the usual limits.
  private func send(
    _ method: String, _ path: String, _ query: String = "", body: Bytes? = nil,
    attempts: Int? = nil, beforeRetry: () throws(BackupError) -> Void = { () throws(BackupError) in },
    receive: ((ByteSpan) -> Bool)? = nil
  ) throws(BackupError) -> WebReply {
    var hasReceived = false
    let sink = receive.map { receive in
      { (piece: ByteSpan) in
        hasReceived = true
        return receive(piece)
      }
    }
    let client: WebClient =
      if let idle: WebClient = idleClients.popLast() { idle } else { try Self.makeClient() }
    defer { idleClients.append(client) }
    var hasRenewed: Bool = false
    var backoff = Backoff(from: Limits.Backup.firstPause, upTo: Limits.Backup.longestPause)
    while true {
      let attempt: Int = backoff.attempts + 1
      let wait: TimeSpan
      switch client.send(try signed(method, path, query, body), receive: sink) {
      case .success(let reply):
        guard let refusal: S3Refusal = S3Refusal(reply, method: method) else { return reply }
        if refusal.wantsVirtualHost, location.addressing == .auto, !isVirtual {
          isVirtual = true
          continue
        }
        if refusal.wantsOtherKeys, !hasRenewed, location.keys.forget() {
          hasRenewed = true
          continue
        }
        guard refusal.isTemporary, attempt < attempts ?? Limits.Backup.busyAttempts else {
          throw BackupError("\(text): \(refusal.text)")
        }
        wait = max(backoff.next(), refusal.wait)
      case .failure(.unreachable(let reason)):
        if hasReceived || attempt >= attempts ?? Limits.Backup.attempts { throw BackupError(reason + hostHint) }
        wait = backoff.next()
      case .failure(.cancelled): throw BackupError("the transfer was ended")
      }
      // Up to a quarter more, so that members that were refused together do not return together.
      try pause(wait + TimeSpan(nanoseconds: System.random(in: 0...wait.nanoseconds / 4)), stop: stop)
      try beforeRetry()
    }
  }

  private var hostHint: String {
    guard isVirtual, location.bucket.contains("."), location.resolvedEndpoint.hasPrefix("https:") else {
      return ""
    }
    return
      " (a store's certificate rarely covers a bucket with dots as a host name: address it by path, or use a bucket without dots)"
  }

  /// Read for each request, so a new CA needs no restart.
  private func caCertificates() throws(BackupError) -> Bytes? {
    guard let caFile else { return nil }
    let (bundle, failure): (Bytes, String?) = PipedFiles.read(caFile, limit: .max)
    if let failure {
      throw BackupError("the CA bundle of AWS_CA_BUNDLE or ca_bundle cannot be read: \(failure)")
    }
    return ByteOrderMark.decode(bundle)
  }

  private func signed(
    _ method: String, _ path: String, _ query: String, _ body: Bytes?
  ) throws(BackupError) -> WebRequest {
    let url: String = try location.url(of: path, isVirtual: isVirtual)
    var request = WebRequest(
      method, query.isEmpty ? url : "\(url)?\(query)", replyBytes: Limits.Backup.replyBytes)
    let credentials: S3Credentials = try location.keys.current(stop: stop)
    if body != nil { request.headers.append("Content-Type: application/octet-stream") }
    // Object Lock requires a checksum. This one is accepted everywhere; several stores refuse the newer `x-amz-checksum-` headers.
    if method == "PUT", let checksum: Bytes = md5(of: body ?? []) {
      request.headers.append("Content-MD5: \(Base64.encode(checksum))")
    }
    request.body = body
    if url.hasPrefix("https:") { request.caCertificates = try caCertificates() }
    if method == "POST", query.hasPrefix("uploadId=") {
      (request.timeout, request.silenceTimeout) = (
        Limits.Backup.completionTime, Limits.Backup.completionSilence
      )
    } else {
      request.stallTimeout = Limits.Backup.stallTime
    }
    S3Signature(credentials: credentials, region: location.resolvedRegion, unixSeconds: Int(System.wallSeconds))
      .sign(
        &request)
    return request
  }
}

/// An error in the reply of an object store.
struct S3Refusal {
  private let status: Int
  private let code: String
  /// For people.
  let text: String
  /// The pause that the store asks for.
  let wait: TimeSpan

  /// Nil if the request succeeded.
  init?(_ reply: WebReply, method: String) {
    let isSuccess: Bool = (200..<300).contains(reply.status)
    if isSuccess, method != "POST" { return nil }
    // At the end of an upload in parts, the store begins its reply before it knows whether it succeeds.
    let error: XMLElement? = (try? XMLElement(parsing: reply.body))?.find("Error")
    if isSuccess, error == nil { return nil }
    status = reply.status
    code = error?["Code"]?.word ?? ""
    if method == "DELETE", code == "NoSuchUpload" { return nil }
    let reasons: [String] = ["Code", "Message"].compactMap { error?[$0]?.word }
    text = reasons.isEmpty ? "status \(status)" : reasons.joined(separator: ": ")
    wait = min(.seconds(reply.headers["retry-after"].flatMap { Int64($0) } ?? 0), Limits.Backup.longestPause)
  }

  var isTemporary: Bool {
    status >= 500 || status == 408 || status == 429
      || ["RequestTimeout", "SlowDown", "InternalError", "ServiceUnavailable", "BadDigest"].contains(code)
  }

  /// The codes of Alibaba and Tencent, and the words of others. Not any refusal: a store that ignores the host name would take the first
  /// part of the key for the bucket.
  var wantsVirtualHost: Bool {
    ["SecondLevelDomainForbidden", "PathStyleDomainForbidden", "InvalidPathAccess"].contains(code)
      || ["virtualhost", "virtualstyle"].contains { text.lowercased().filter(\.isLetter).contains($0) }
  }

  var wantsOtherKeys: Bool {
    ["ExpiredToken", "InvalidToken", "TokenRefreshRequired", "InvalidAccessKeyId", "SignatureDoesNotMatch"]
      .contains(code)
      || code.contains("SecurityToken")
  }
}
