import EtcdBase
import Testing

@Suite struct SecretFlagsTests {
  @Test(arguments: [
    "--discovery https://user:secret@host/token", "--join=https://user:secret@host/token",
    "-discovery-proxy user:secret@host:1080", "--mirror-user=user:secret --name a:b@c",
    "--discovery-password secret --discovery https://host:443/a@b",
  ])
  func `a command line loses only its passwords`(line: String) {
    let shown = SecretFlags.redacted(line.split(separator: " ").map(String.init))
    #expect(shown.joined(separator: " ") == line.replacing("secret", with: "***"))
  }
}
