import EtcdBase
import EtcdWAL
import Testing

@testable import EtcdServer

@Suite struct DiskSpaceTests {
  private static let reserve = Limits.Store.diskReserveBytes

  /// What comes of one look at the disk.
  private static func look(_ space: inout DiskSpace, _ freeBytes: Int64) -> String {
    if space.measure(freeBytes: freeBytes) { return "the log gives up its next file" }
    return space.isShort ? "writes are refused" : "writes are taken"
  }

  @Test
  func `the log gives up its next file first, then writes end, and go on when there is twice the reserve`() {
    var space = DiskSpace()
    let steps = [0, -1, -1, -1, 2 * Self.reserve, -1].map { Self.look(&space, Self.reserve + $0) }
    #expect(
      steps == [
        "writes are taken", "the log gives up its next file", "writes are refused", "writes are refused",
        "writes are taken", "the log gives up its next file",
      ])
  }

  @Test func `a file that the log prepares meanwhile does not keep the disk full`() {
    var space = DiskSpace()
    let steps = [0, 0, Self.reserve].map { Self.look(&space, $0) }
    #expect(steps.last == "the log gives up its next file")
    #expect(space.isShort)
  }

  @Test func `a log that waits ends writes at once, whatever the store's disk has free`() {
    var space = DiskSpace()
    space.log = .full
    let waiting = Self.look(&space, .max)
    space.log = .enough
    let after = Self.look(&space, .max)
    #expect([waiting, after] == ["writes are refused", "writes are taken"])
  }

  @Test func `a commit that waits counts as a full disk, as under a quota`() {
    var space = DiskSpace()
    space.isStoreFull = true
    let steps = [Self.look(&space, .max), Self.look(&space, .max)]
    #expect(steps == ["the log gives up its next file", "writes are refused"])
  }
}
