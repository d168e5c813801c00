import EtcdBase
import Testing

@testable import EtcdTLS

@Suite struct SigningKeyTests {
  /// The expected values are from Python's `cryptography`.
  @Test func `a seed determines the public key and the signature`() throws {
    let key = try #require(SigningKey(seed: Bytes(0..<32)))
    #expect(hex(key.publicKey) == "03a107bff3ce10be1d70dd18e74bc09967e4d6309ba50d5f1ddc8664125531b8")
    #expect(
      hex(key.signature(of: "text".bytes))
        == "422ef70e9d7a086bd170caca163fa9bcb15f1198a96be404adb773f52d943bd8"
        + "7c7c96611b65e54874ac467f6e324796bcbe8942b6e0fb6f157658620401ee05")
  }

  @Test func `a signature is valid only for its message and key`() throws {
    let key = try #require(SigningKey(seed: Bytes(0..<32)))
    let other = try #require(SigningKey(seed: Bytes(1..<33)))
    let signature: Bytes = key.signature(of: [])
    #expect(SigningKey.verifies(signature, of: [], publicKey: key.publicKey))
    #expect(!SigningKey.verifies(signature, of: [0], publicKey: key.publicKey))
    #expect(!SigningKey.verifies(signature, of: [], publicKey: other.publicKey))
  }

  @Test(arguments: [0, 31, 33, 65]) func `values of a wrong length are refused`(count: Int) throws {
    let key = try #require(SigningKey(seed: Bytes(0..<32)))
    let wrong = Bytes(repeating: 1, count: count)
    #expect(SigningKey(seed: wrong) == nil)
    #expect(!SigningKey.verifies(wrong, of: [], publicKey: key.publicKey))
    #expect(!SigningKey.verifies(key.signature(of: []), of: [], publicKey: wrong))
  }
}
