import Testing

@testable import EtcdForwarding

@Suite struct RevisionOrderTests {
  @Test(arguments: [true, false])
  func `a stale reply of a mirror is ordered, and is no sign of another history`(isEnforced: Bool) {
    let order = RevisionOrder(isEnforced: isEnforced)
    var regressions = 0
    order.onRegression = { regressions += 1 }
    order.saw(10)
    #expect(order.accepts(9, .linearizable(10)) { true } == !isEnforced)
    #expect(regressions == 0)
    #expect(order.accepts(9, .linearizable(10)) { false })
    #expect(regressions == 1)
  }
}
