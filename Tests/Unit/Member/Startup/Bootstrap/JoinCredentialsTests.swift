import EtcdBase
import EtcdJoinSecret
import Foundation
import Testing

@Suite struct JoinCredentialsTests {
  @Test func `a trusted secret verifies, but does not sign`() throws {
    let old: String = NSTemporaryDirectory() + "/old-\(UUID())"
    let new: String = NSTemporaryDirectory() + "/new-\(UUID())"
    for path in [old, new] { try path.write(toFile: path, atomically: false, encoding: .utf8) }
    defer { for path in [old, new] { unlink(path) } }
    let onlyOld = try JoinCredentials(forRecords: old, trustedFile: "")
    let onlyNew = try JoinCredentials(forRecords: new, trustedFile: "")
    let both = try JoinCredentials(forRecords: new, trustedFile: old)
    let message: Bytes = [1, 2, 3]
    #expect(both.verifies(onlyOld.signatures(of: message), of: message))
    #expect(both.signatures(of: message) == onlyNew.signatures(of: message))
    #expect(!onlyNew.verifies(onlyOld.signatures(of: message), of: message))
    #expect(try !both.verifies(JoinCredentials(forOrders: old).signatures(of: message), of: message))
  }
}
