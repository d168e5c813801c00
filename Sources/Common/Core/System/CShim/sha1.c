// The EVP functions can fail, because they depend on the host's OpenSSL configuration. A member's ID must not, so this uses the
// low-level functions, which need no provider.
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/sha.h>

#include "cshim.h"

void cshim_sha1(const void *bytes, size_t count, uint8_t *digest) {
  SHA_CTX context;
  SHA1_Init(&context);
  SHA1_Update(&context, bytes, count);
  SHA1_Final(digest, &context);
}
