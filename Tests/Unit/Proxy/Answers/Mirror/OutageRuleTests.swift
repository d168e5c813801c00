import EtcdBase
import EtcdMVCC
import EtcdWire
import Testing

@testable import EtcdMirror

@Suite struct OutageRuleTests {
  private let all = ReadPermissions([KeyRange("a".bytes, [])], isComplete: true)
  private let some = ReadPermissions([KeyRange("a".bytes, [])], isComplete: false)

  private func decide(
    _ caller: OutageRule.Caller, _ permissions: ReadPermissions?, key: String = "b", canLogIn: Bool = true,
    canForward: Bool = false
  ) -> OutageRule.Decision {
    OutageRule(caller, permissions, canLogIn: canLogIn, canForward: canForward).decide {
      $0.contains(key.bytes)
    }
  }

  @Test func `a known caller reads what members have allowed`() {
    for permissions in [all, some] {
      #expect(decide(.token, permissions, key: "a", canForward: true) == .allow)
    }
  }

  @Test func `only complete permissions deny a read`() {
    #expect(decide(.user, all, canForward: true) == .refuse(.permissionDenied))
    #expect(decide(.user, some) == .refuse(OutageRule.unknownCaller))
  }

  @Test func `a caller is told to log in only if that can help`() {
    #expect(decide(.token, nil) == .refuse(.invalidAuthToken))
    #expect(decide(.token, some) == .refuse(.invalidAuthToken))
    #expect(decide(.anonymous, nil) == .refuse(.userEmpty))
    #expect(decide(.token, nil, canLogIn: false) == .refuse(OutageRule.unknownCaller))
    #expect(decide(.user, nil) == .refuse(OutageRule.unknownCaller))
  }

  @Test func `an endpoint that may still answer decides on an unknown caller`() {
    for caller in [OutageRule.Caller.anonymous, .token, .user] {
      #expect(decide(caller, nil, canForward: true) == .forward)
    }
  }
}
