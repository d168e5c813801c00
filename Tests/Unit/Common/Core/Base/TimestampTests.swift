import EtcdBase
import Testing

@Suite struct TimestampTests {
  @Test(arguments: [
    "1970-01-02T01:00:00Z", "1970-01-02 01:00Z", "1970-01-02 01:00:00 +0000", "1970-01-02t02:30+01:30",
    "1970-01-02 00:00 -01", "1970-01-02 01:00 UTC",
  ])
  func `people spell a time in many ways`(text: String) {
    #expect(Timestamp(text)?.nanoseconds == 90_000_000_000_000)
  }

  @Test(arguments: [
    "", "2024-02-31 01:00Z", "2100-02-29 01:00Z", "1970-00-01 01:00Z", "1970-13-01 01:00Z", "1970-01-00 01:00Z",
    "1970-01-02 24:00Z", "2016-12-31 23:59:60Z", "1970-01-02 01:00", "1970-01-02 01:00+1",
    "1970-01-02 01:00:00.Z", "1970-01-02",
  ])
  func `a time that is wrong or ambiguous is refused`(text: String) {
    #expect(Timestamp(text) == nil)
  }

  @Test func `fractions are kept, and times beyond 64 bits are clamped`() {
    #expect(Timestamp("1970-01-01T01:00:00.000000001+01:00")?.nanoseconds == 1)
    #expect(Timestamp("1969-12-31T23:59:59.25Z")?.nanoseconds == -750_000_000)
    #expect(Timestamp("0000-01-01T00:00:00Z")?.nanoseconds == .min)
    #expect(Timestamp("9999-12-31T23:59:59Z")?.nanoseconds == .max)
  }

  @Test func `a printed time is read back`() {
    let times = stride(from: -62_167_219_200, to: 253_402_300_799, by: 86_400 * 367 + 1)
    #expect(times.filter { Timestamp(CivilTime(unixSeconds: $0).text(decimals: 0))?.seconds != $0 } == [])
  }
}
