import Testing

@testable import EtcdHTTP

@Suite struct HeaderRemovalTests {
  @Test func `removing a name keeps all other fields, and the list can grow again`() {
    var list: HeaderList = ["a": "1", "gone": "x", "b": "", "gone": "yy", "long": "a longer value", "gone": ""]
    list.remove("gone")
    list.remove("absent")
    list.add("c", "3")
    #expect(
      (0..<list.count).map { list.name(at: $0) + "=" + list.value(at: $0) } == [
        "a=1", "b=", "long=a longer value", "c=3",
      ])
    #expect(list.textBytes == 23)
  }
}
