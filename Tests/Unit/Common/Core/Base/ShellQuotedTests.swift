import EtcdBase
import Testing

@Suite struct ShellQuotedTests {
  @Test func `printable words get single quotes only if a shell would change them`() {
    #expect(shellQuoted("--from=s3://a/b,c") == "--from=s3://a/b,c")
    #expect(shellQuoted("") == "''")
    #expect(shellQuoted("=ls") == "'=ls'")
    #expect(shellQuoted("café $HOME") == "'café $HOME'")
    #expect(shellQuoted("it'\u{301}s") == "'it'\\''\u{301}s'")
  }

  @Test func `invalid UTF-8 and control characters are escaped byte by byte`() {
    #expect(shellQuoted("/caf".bytes + [0xE9] + "/'".bytes) == #""$(printf '/caf\351/\047')""#)
    #expect(shellQuoted("-%\n\u{1B}\\") == #""$(printf '\055\045\012\033\134')""#)
    #expect(shellQuoted("\u{202E}") == #""$(printf '\342\200\256')""#)
    #expect(shellQuoted("a\n\n") == #"a$'\n\n'"#)
  }
}
