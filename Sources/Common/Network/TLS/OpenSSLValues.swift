import CEtcdOpenSSL
import EtcdBase

/// The elements of one of OpenSSL's stacks, which keeps owning them. Empty for nil.
func elements(ofStack stack: OpaquePointer?) -> [UnsafeMutableRawPointer] {
  (0..<max(0, OPENSSL_sk_num(stack))).compactMap { OPENSSL_sk_value(stack, $0) }
}

/// What `write` writes to the BIO that it gets.
func writtenBytes(_ write: (OpaquePointer) -> Void) -> Bytes {
  guard let bio = BIO_new(BIO_s_mem()) else { broken("OpenSSL gave no memory BIO") }
  defer { BIO_free(bio) }
  write(bio)
  var bytes: Bytes = Bytes(repeating: 0, count: BIO_ctrl_pending(bio))
  BIO_read(bio, &bytes, Int32(bytes.count))
  return bytes
}
