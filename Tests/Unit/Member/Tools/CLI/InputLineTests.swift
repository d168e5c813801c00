import Testing

@testable import EtcdCLI

@Suite struct InputLineTests {
  @Test func `a line ends with a line feed or CRLF, and the last one may have no end`() {
    #expect(InputLine(read: "secret\n") == .line("secret"))
    #expect(InputLine(read: "secret\r\n") == .line("secret"))
    #expect(InputLine(read: "secret") == .last("secret"))
    #expect(InputLine(read: "\n") == .line(""))
    #expect(InputLine(read: "\r\n") == .line(""))
    #expect(InputLine(read: "a\rb \n") == .line("a\rb "))
  }

  @Test func `an empty line is a line; the end of the input and an error are none`() {
    #expect(InputLine.line("").text?.isEmpty == true)
    #expect(InputLine.end.text == nil)
    #expect(InputLine.end.problem == "standard input has ended")
    #expect(InputLine.failed("is a directory").problem == "cannot read standard input: is a directory")
  }
}
