import EtcdBase
import EtcdStateMachine
import Testing

@testable import EtcdMirror

@Suite struct CoverageTests {
  @Test func `overlapping and touching ranges are one`() {
    let coverage = Coverage([
      KeyRange("c".bytes, "e".bytes), KeyRange("a".bytes, "c".bytes), KeyRange("x".bytes, []),
    ])
    #expect(coverage.ranges == [KeyRange("a".bytes, "e".bytes), KeyRange("x".bytes, "x\0".bytes)])
    #expect(coverage.contains("b".bytes, "d".bytes))
    #expect(coverage.contains("x".bytes, []))
    #expect(!coverage.contains("x".bytes, "y".bytes))
    #expect(!coverage.contains("d".bytes, [0]))
    #expect(!coverage.contains("e".bytes, []))
  }

  @Test func `no range means all keys`() {
    #expect(Coverage([]).isEverything)
    #expect(Coverage([.everything]).isEverything)
    #expect(Coverage([.everything]).contains("a".bytes, [0]))
  }
}
