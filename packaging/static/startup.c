// Linked only into the static programs. They must load none of the host's shared libraries, which were built for another C library.

#include <nss.h>
#include <openssl/crypto.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

__attribute__((constructor)) static void ignore_host_modules(void) {
  // glibc has these two sources built in. Any other in /etc/nsswitch.conf is a shared library.
  __nss_configure_lookup("hosts", "files dns");
  __nss_configure_lookup("services", "files");
  __nss_configure_lookup("passwd", "files");
  // The host's configuration may name providers and engines.
  OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, NULL);
}

/// A static program takes its thread-local storage from the break. If malloc's first attempt to move the break fails and a later one
/// succeeds, as under qemu-user, glibc never aligns it to a page, and then fails its own assertion.
__attribute__((constructor)) static void align_break(void) { (void)!sbrk(-(intptr_t)sbrk(0) & (getpagesize() - 1)); }

/// The Swift runtime looks for its backtracer at startup, and aborts if a static program has no /proc. No backtracer ships with the programs.
char *__wrap_swift_copyAuxiliaryExecutablePath(const char *name) {
  (void)name;
  return NULL;
}

// Debian's libcurl also refers to libraries for LDAP, SSH, RTMP, Kerberos, cookies and international domain names. `WebClient` allows none
// of these, so link.sh puts the next two functions in their place.

/// For `libssh2_init`, which then succeeds, and `idn2_check_version`, which then makes libcurl refuse host names that are not ASCII.
long omitted_probe(void) { return 0; }

void omitted_function(void) {
  fputs("libcurl has used a feature that the static programs omit\n", stderr);
  abort();
}
