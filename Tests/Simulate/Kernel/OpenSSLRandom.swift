import CEtcdOpenSSL
import EtcdBase
import Glibc

/// Replaces the random numbers of OpenSSL. The length of a P-256 signature depends on them, and so would the timing of a run.
enum OpenSSLRandom {
  /// It is separate from `chance`, because the number of bytes that OpenSSL draws differs between its versions.
  private static var generator: SeededRandom = SeededRandom(seed: 0)

  static func seed(_ seed: UInt64) {
    generator = SeededRandom(seed: seed)
    let method = UnsafeMutablePointer<rand_meth_st>.allocate(capacity: 1)
    method.initialize(to: rand_meth_st())
    method.pointee.bytes = { buffer, count in
      for place in 0..<Int(count) { buffer?[place] = UInt8(truncatingIfNeeded: OpenSSLRandom.generator.next()) }
      return 1
    }
    method.pointee.status = { 1 }
    // The function is deprecated, so a direct call would cause a warning. Its successor needs a whole provider.
    typealias Setter = @convention(c) (UnsafeMutableRawPointer) -> Int32
    let setter = dlsym(nil, "RAND_set_rand_method").map { unsafeBitCast($0, to: Setter.self) }
    invariant(setter?(method) == 1, "the simulator needs an OpenSSL with RAND_set_rand_method")
  }
}
