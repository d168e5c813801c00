// Crypt: bcrypt from libcrypt. It is part of the unsafe core.
//
// Invariants: libcrypt gets texts that end in a zero byte, and work memory of the size that it requires, which is erased afterwards.

import CEtcdCrypt
import EtcdBase

/// Hashes a password with the cost and the salt that `setting` begins with. Nil if libcrypt refuses the setting.
package func bcrypt(_ password: some Sequence<UInt8>, _ setting: Bytes) -> Bytes? {
  // The size of `crypt_data`, which Swift imports without its largest part.
  let size: Int = 32_768
  let memory = UnsafeMutableRawPointer.allocate(byteCount: size, alignment: 16)
  memory.initializeMemory(as: UInt8.self, repeating: 0, count: size)
  defer {
    memory.initializeMemory(as: UInt8.self, repeating: 0, count: size)
    memory.deallocate()
  }
  let phrase: [CChar] = password.map { CChar(truncatingIfNeeded: $0) } + [0]
  let text: [CChar] = setting.map { CChar(truncatingIfNeeded: $0) } + [0]
  guard let hash = crypt_rn(phrase, text, memory, Int32(size)) else { return nil }
  return Bytes(UnsafeRawBufferPointer(start: hash, count: 60))
}

/// The beginning of a hash, with its cost and its salt.
package func bcryptSetting(cost: Int, entropy: Bytes) -> Bytes? {
  var setting = [CChar](repeating: 0, count: Int(CRYPT_GENSALT_OUTPUT_SIZE))
  let random: [CChar] = entropy.map { CChar(truncatingIfNeeded: $0) }
  guard crypt_gensalt_rn("$2b$", UInt(cost), random, Int32(random.count), &setting, Int32(setting.count)) != nil
  else { return nil }
  return setting.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) }
}
