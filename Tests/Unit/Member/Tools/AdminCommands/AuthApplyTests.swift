import EtcdBase
import EtcdTLS
import EtcdV3Support
import EtcdWire
import Testing

@testable import EtcdAdminCommands
@testable import EtcdCLI

@Suite struct AuthApplyTests {
  private let admin: AuthName = AuthName("admin")
  private let full: String = """
    enabled: true
    roles: [{name: r, permissions: [{type: read, prefix: /a}, {type: write, key: /a}]}]
    users: [{name: app, password-file: good, roles: [r]}, {name: root, password-file: good, roles: [root]}]
    """

  private func read(_ text: String) throws(Failure) -> AuthFile {
    let files = [
      "d/f": text, "d/good": "\u{FEFF} pass \r\n", "d/empty": "\n", "d/lines": "a\nb",
      "d/long": String(repeating: "x", count: 73),
    ]
    return try AuthFileReader.read("d/f") { (files[$0]?.bytes ?? [], files[$0] == nil ? "no such file" : nil) }
  }

  private func plan(_ text: String, _ state: AuthState, prunes: Bool = true) throws(Failure) -> [AuthStep] {
    try AuthPlanner(file: read(text), state: state, prunes: prunes).steps()
  }

  private func used(isEnabled: Bool = true) -> AuthState {
    let permissions = [
      Permission(permType: .read, key: "/a".bytes), Permission(permType: .read, key: "/z".bytes),
    ]
    return AuthState(
      isEnabled: isEnabled, roles: [.root: [], AuthName("r"): permissions, AuthName("old"): []],
      users: [
        .root: .init(roles: [.root], password: isEnabled ? .differs : .unknown), admin: .init(roles: [.root]),
      ], caller: admin)
  }

  @Test func `certificates and the rule for TLS outlast pruning, and a user that is created again`() throws {
    let app = AuthName("app")
    let shop = AuthName("shop")
    let shared = AuthName("shared")
    let ofApp = AuthName(CertificateRole(isProxy: false).name)
    let ofShop = AuthName(CertificateRole(isProxy: false).name)
    var state = AuthState(
      isEnabled: true,
      roles: [
        ofApp: [], ofShop: [], shared: [], AuthName(SecretRoles.clientTLS): [], AuthName("cert-manager"): [],
      ],
      users: [app: .init(roles: [ofApp], password: .matches), shop: .init(roles: [ofShop, shared])],
      caller: .root)
    let file: String = "users: [{name: app, password-file: good}]"
    #expect(try plan(file, state) == [.deleteRole(AuthName("cert-manager"))])
    state.users[app]?.password = .impossible
    #expect(
      try plan(file, state, prunes: false) == [.deleteUser(app), .addUser(app), .grantRole(ofApp, user: app)])
  }

  @Test(arguments: [
    ("", "line 1: expected a map"), ("users: []\nuser: []", "line 2: unknown key"),
    ("users: []\nusers: []", "line 2: \"users\" appears twice"),
    ("users: []\n---\nroles: []", "there is more than one"),
    ("users:", "line 1: expected a list"),
    ("\nenabled: maybe", "line 2: expected true"),
    ("roles:\n- name: a\n- name: a", "line 3: the role \"a\" appears twice"),
    ("roles:\n- name: 007", "line 2: expected a string"),
    ("roles:\n- name: a\n  permissions:\n  - {type: all, key: a}", "line 4: type must"),
    ("roles:\n- name: a\n  permissions:\n  - {type: read, prefix: }", "line 4: expected a string"),
    ("roles:\n- name: a\n  permissions:\n  - {type: read, key: a, prefix: a}", "line 4: a permission needs"),
    ("roles:\n- name: a\n  permissions:\n  - {type: read, key: b, range-end: a}", "line 4: range-end must"),
    ("users:\n- name: a", "line 2: the user \"a\" needs either"),
    ("users:\n- name: a\n  password-file: x", "line 3: no such file"),
    ("users:\n- name: a\n  password-file: empty", "line 3: the password"),
    ("users:\n- name: a\n  password-file: long", "line 3: the password"),
    ("users:\n- name: a\n  password-file: lines", "line 3: the password"),
    ("users:\n- {name: root, password-file: good}", "line 2: the user root must"),
    ("users:\n- {name: a, no-password: true, roles: [old]}", "line 2: the role \"old\" is not defined"),
  ])
  func `a mistake is reported with its line`(text: String, start: String) {
    let failure = #expect(throws: Failure.self) { try plan(text, used()) }
    #expect(failure?.text.hasPrefix("d/f: " + start) == true, "\(failure?.text ?? "")")
  }

  @Test func `a password loses only its byte order mark and its line ending`() throws {
    #expect(try read(full).password(of: .root)?.text == " pass ")
  }

  @Test func `a run that stops after any step keeps root's access and can be completed`() throws {
    for var state in [AuthState(), used(), used(isEnabled: false)] {
      for step in try plan(full, state) {
        state.perform(step)
        #expect(
          !state.isEnabled || state.users[.root]?.password == .matches && state.users[.root]?.roles == [.root],
          "\(step)")
        var resumed = state
        for rest in try plan(full, state) { resumed.perform(rest) }
        #expect(try plan(full, resumed) == [], "\(step)")
      }
      #expect(try plan(full, state) == [])
    }
  }

  @Test func `only pruning deletes, and never root`() throws {
    var state = used()
    (state.caller, state.users[.root]) = (.root, .init(roles: [.root]))
    #expect(try plan("users: []", state, prunes: false) == [])
    #expect(
      try plan("users: []", state) == [
        .deleteUser(admin), .deleteRole(AuthName("old")), .deleteRole(AuthName("r")),
      ])
  }

  @Test(arguments: ["users: []", "users: [{name: admin, no-password: true}]"])
  func `a possible caller keeps the role root unless the file has root's password`(text: String) {
    for caller in [admin, nil] {
      var state = used()
      state.caller = caller
      #expect(throws: Failure.self) { try plan(text, state) }
    }
  }

  @Test func `authentication is not enabled without a password for root`() {
    #expect(throws: Failure.self) { try plan("enabled: true", used(isEnabled: false)) }
  }
}

extension AuthState {
  fileprivate mutating func perform(_ step: AuthStep) {
    switch step {
    case .addRole(let role): roles[role] = []
    case .deleteRole(let role): roles[role] = nil
    case .grantPermission(let permission, let role): roles[role]?.append(permission)
    case .revokePermission(let permission, let role): roles[role]?.removeAll(where: permission.hasRange)
    case .addUser(let user): users[user] = User(password: .matches)
    case .deleteUser(let user): users[user] = nil
    case .setPassword(let user): users[user]?.password = .matches
    case .grantRole(let role, let user): users[user]?.roles.append(role)
    case .revokeRole(let role, let user): users[user]?.roles.removeAll { $0 == role }
    case .enable, .disable: isEnabled = step == .enable
    }
  }
}
