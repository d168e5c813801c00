import EtcdBase
import EtcdPlatform
import Testing

@testable import EtcdBackup

@Suite struct S3Tests {
  @Test func `keys are read from a file as AWS's tools write it`() {
    let text = """
      [default]
      aws_access_key_id = A
      aws_secret_access_key = b/c=
      [other]
      aws_access_key_id=D
      aws_secret_access_key=e
      aws_session_token=f
      """
    let found = AWSProfile("default", in: text).keys
    #expect(found?.accessKey == "A" && found?.secretKey == "b/c=" && found?.sessionToken == "")
    #expect(AWSProfile("other", in: text).keys?.sessionToken == "f")
    #expect(AWSProfile("third", in: text).keys == nil)
    let services = "[profile a]\nservices = b\n[services b]\ns3 =\n  endpoint_url = http://store\nregion = r\n"
    #expect(AWSProfile("b", kind: "services", in: services)["s3.endpoint_url"] == "http://store")
    #expect(
      AWSProfile("b", kind: "services", in: services)["region"] == "r"
        && AWSProfile("b", in: services)["region"] == nil)
  }

  @Test func `a nested setting is not one of the profile`() {
    let text: String = "[default]\ns3 =\n  region = nested\n\n  ca_bundle = nested\nregion = eu\n"
    #expect(AWSProfile("default", in: text)["region"] == "eu")
    #expect(AWSProfile("default", in: text)["ca_bundle"] == nil)
  }

  @Test(arguments: ["s3://b/p/q", "s3://b", "s3://b/"])
  func `places`(text: String) throws {
    guard case .bucket(let location) = try BackupLocation(text) else { return #expect(Bool(false)) }
    #expect(location.bucket == "b" && location.text == (text.hasSuffix("/") ? String(text.dropLast()) : text))
    #expect(throws: BackupError.self) { try BackupLocation("s3://") }
    #expect(throws: BackupError.self) { try BackupLocation("gs://b") }
  }

  @Test(
    arguments: [
      ("https://oss.example:8443", "b", "https://b.oss.example:8443/p%20q/f"),
      ("oss.example/", "b.c", "https://b.c.oss.example/p%20q/f"),
      ("http://127.0.0.1:9000", "b", nil), ("http://[::1]:9000", "b", nil),
      ("oss.example", "other.example#", nil),
    ] as [(String, String, String?)])
  func `a bucket as a virtual host`(endpoint: String, bucket: String, url: String?) throws {
    guard case .bucket(let location) = try BackupLocation("s3://\(bucket)/p q", endpoint: endpoint) else {
      return #expect(Bool(false))
    }
    #expect((try? location.url(of: "f", isVirtual: true)) == url)
  }
}

@Suite struct CredentialProcessTests {
  @Test func `a profile of the config file names a process`() {
    let text: String =
      "[profile \"a b\"] # note\r\n# credential_process = no\r\nCredential_Process =  run --x=1  \r\n[c]\r\n"
    #expect(AWSProfile("a b", in: text).command == "run --x=1" && AWSProfile("c", in: text).command == nil)
  }

  @Test(
    arguments: [
      (#" a  "b c"d 'e\ "' f\ g "" "#, ["a", "b cd", #"e\ ""#, "f g", ""]),
      (#""a\"\\\n" $X ~"#, [#"a"\\n"#, "$X", "~"]), ("a 'b", nil), (#"a\"#, nil),
    ] as [(String, [String]?)])
  func `words are split as a shell does, and not expanded`(line: String, words: [String]?) {
    #expect(CredentialProcess.words(line) == words)
  }

  private func parsed(_ rest: String) -> S3Credentials? {
    try? CredentialProcess("p").keys(
      in: #"{"Version":1,"AccessKeyId":"a","SecretAccessKey":"b"\#(rest)}"#.bytes)
  }

  @Test(arguments: ["1970-01-01T00:00:10Z", "1970-01-01T01:00:10.000+01:00", "1970-01-01T00:00:10+0000"])
  func `forms of the expiration`(time: String) {
    #expect(parsed(#","SessionToken":null,"Expiration":"\#(time)""#)?.expiration == 10_000_000_000)
  }

  @Test(arguments: [
    #","Version":2"#, #","AccessKeyId":"""#, #","SessionToken":"a\r\nHost: b""#, #","Expiration":"soon""#,
    #","Expiration":5"#,
  ])
  func `wrong output is refused`(rest: String) { #expect(parsed(rest) == nil && parsed("") != nil) }

  @Test func `a process that hangs is killed`() {
    #expect(throws: BackupError("credential_process sleep did not end within 1 s, and was killed")) {
      try CredentialProcess("sleep 100").run(stop: AtomicFlag(), time: .seconds(1))
    }
  }

  @Test func `keys are renewed before they expire, and used while the process fails`() {
    let source: S3KeySource = S3KeySource(file: "")
    var calls: Int = 0
    func key(at seconds: Int64, new: String?) -> String? {
      let now: Int64 = TimeSpan.seconds(seconds).nanoseconds
      return try? source.keys(of: "p", now: now) { () throws(BackupError) in
        calls += 1
        guard let new else { throw BackupError("failed") }
        return S3Credentials(
          accessKey: new, secretKey: "s", expiration: now + TimeSpan.seconds(3_600).nanoseconds)
      }.accessKey
    }
    #expect(key(at: 0, new: "a") == "a" && key(at: 3_299, new: "b") == "a" && calls == 1)
    #expect(key(at: 3_300, new: nil) == "a" && key(at: 3_301, new: nil) == "a" && calls == 2)
    #expect(key(at: 3_600, new: nil) == nil && key(at: 3_601, new: "c") == "c")
    #expect(key(at: 7_000, new: "d") == "d")
  }
}
