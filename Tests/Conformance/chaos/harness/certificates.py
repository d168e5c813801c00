"""The TLS files that all processes and clients of a cluster share."""
import functools
import os
import pathlib
import ssl

import grpc

from support import pki
from support.lib import scratch

# In days, and wider than any clock jump.
VALIDITY = {"begins": -30, "ends": 30}
# Only proxies that forward identities or serve tenants accept a certificate of their own with a common name.
NAMES = ("", "proxy", "app")


class Certificates:
    def __init__(self):
        # One file holds the certificate and its key, so that a rotation replaces both at once.
        self.pair_files = {name: scratch("pair.pem") for name in NAMES}
        self.ca_file, self.pair_file = scratch("ca.pem"), self.pair_files[""]
        self.authorities = []
        self.trust_new_ca()
        self.issue()

    def trust_new_ca(self):
        self.authorities.append(pki.root("/CN=CA %d" % len(self.authorities), **VALIDITY))
        replace(self.ca_file, b"".join(authority.pem for authority in self.authorities[-2:]))

    def issue(self):
        for name, file in self.pair_files.items():
            made = pki.make("/CN=" + name if name else "/O=chaos", self.authorities[-1], **VALIDITY)
            replace(file, made.pem + made.key_pem())

    def distrust_old_ca(self):
        replace(self.ca_file, self.authorities[-1].pem)

    def server_flags(self, prefix="--", name=""):
        return [prefix + "cert-file", self.pair_files[name], prefix + "key-file", self.pair_files[name], prefix + "trusted-ca-file", self.ca_file]

    def client_flags(self, name=""):
        return ["--cert", self.pair_files[name], "--key", self.pair_files[name], "--cacert", self.ca_file]

    def grpc_credentials(self, name=""):
        pair = pathlib.Path(self.pair_files[name]).read_bytes()
        return grpc.ssl_channel_credentials(pathlib.Path(self.ca_file).read_bytes(), pair, pair)

    def ssl_context(self, name=""):
        return ssl_context(pathlib.Path(self.ca_file).read_text(), self.pair_files[name], os.stat(self.pair_files[name]).st_mtime_ns)


@functools.lru_cache
def ssl_context(authorities, pair_file, _modified):
    context = ssl.create_default_context(cadata=authorities)
    context.load_cert_chain(pair_file)
    return context


def replace(path, content):
    pathlib.Path(path + ".new").write_bytes(content)
    os.replace(path + ".new", path)
