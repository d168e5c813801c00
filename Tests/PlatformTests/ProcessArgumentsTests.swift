import Base
import Platform
import Testing

@Suite struct ProcessArgumentsTests {
  @Test func `a command line is read as the kernel gives it`() {
    #expect(ProcessArguments.split([]) == [])
    #expect(ProcessArguments.split("etcd\0--version\0".bytes) == ["etcd".bytes, "--version".bytes])
    #expect(ProcessArguments.split("etcd\0\0x\0\0".bytes) == ["etcd".bytes, [], "x".bytes, []])
  }
}
