"""Certificates of many kinds, shown to our servers and clients and to Debian's: the verdict must be the same.

A client of Python's shows each kind to a member's client port; a server of Python's shows each to both `etcdctl`. What a
certificate's files may look like is seen by the pair that a member serves after its files have changed.
"""
import ipaddress, socket, ssl, subprocess, sys

from support.clusters import PATIENT_ETCDCTL
from support.lib import *
from support.pki import HOSTS, make, root
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from cryptography.x509.oid import ExtendedKeyUsageOID as Usage, ObjectIdentifier


def unknown(value, oid="1.2.3.4.5"):
    return x509.UnrecognizedExtension(ObjectIdentifier(oid), value)


def limited(permitted=None, excluded=None):
    return [(x509.NameConstraints(permitted, excluded), True)]


def kinds():
    """(name, what to show, what to trust) of each kind: certificates, the shown one first."""
    found = []
    top = root("/CN=common")

    def add(title, leaf, *between, trust=None):
        found.append((title, [leaf, *between], [top] if trust is None else trust))

    def leaf(title, **how):
        add(title, make("/CN=" + title.replace(" ", "-"), top, **how))

    leaf("a usual one")
    leaf("by the guide of Kubernetes", key=rsa.generate_private_key(65537, 2048), flags=("key_encipherment", "data_encipherment"))
    leaf("for any use", usage=[Usage.ANY_EXTENDED_KEY_USAGE])
    leaf("without usages", usage=None, flags=None)
    leaf("for servers", usage=[Usage.SERVER_AUTH])
    leaf("for clients", usage=[Usage.CLIENT_AUTH])
    leaf("for code", usage=[Usage.CODE_SIGNING])
    leaf("for code and servers", usage=[Usage.CODE_SIGNING, Usage.SERVER_AUTH])
    leaf("Netscape's type, for servers", usage=None, more=[(unknown(b"\x03\x02\x06\x40", "2.16.840.1.113730.1.1"), False)])
    leaf("Netscape's type, for mail", usage=None, more=[(unknown(b"\x03\x02\x05\x20", "2.16.840.1.113730.1.1"), False)])
    leaf("that signs certificates only", flags=("key_cert_sign",))
    leaf("for signatures only", flags=("digital_signature",))
    leaf("an authority itself", authority=True, flags=("key_cert_sign", "digital_signature"))
    leaf("expired", begins=-3, ends=-1)
    leaf("not yet valid", begins=1)
    leaf("with an unknown extension", more=[(unknown(b"\x05\x00"), False)])
    leaf("with an unknown critical extension", more=[(unknown(b"\x05\x00"), True)])
    leaf("with critical constraints of policies", more=[(x509.PolicyConstraints(0, None), True)])
    leaf("with RSA of 1024 bits", key=rsa.generate_private_key(65537, 1024))
    leaf("with P-384", key=ec.generate_private_key(ec.SECP384R1()))
    leaf("with Ed25519", key=ed25519.Ed25519PrivateKey.generate())
    leaf("signed with SHA-1", digest=hashes.SHA1)
    leaf("signed with SHA-512", digest=hashes.SHA512)
    add("with an empty subject", make(x509.Name([]), top))
    add("of a directory", make("/DC=com/DC=corp/CN=Users/CN=bob", top))
    add("without alternative names", make("/CN=localhost", top, names=None))
    add("for an address only", make("/CN=a", top, names=HOSTS[1:]))
    add("for a name only", make("/CN=a", top, names=HOSTS[:1]))
    add("for another name", make("/CN=localhost", top, names=[x509.DNSName("other")]))
    add("for a mail address", make("/CN=localhost", top, names=[x509.RFC822Name("a@localhost")]))
    add("for every name of one label", make("/CN=a", top, names=[x509.DNSName("*")]))

    own = make("/CN=own")
    add("signed by itself", own, trust=[top])
    add("signed by itself and trusted", own, trust=[own])
    add("trusted itself", make("/CN=pinned", root("/CN=nobody's")), trust=[make("/CN=a", top)])
    pinned = make("/CN=pinned", root("/CN=nobody's"))
    add("trusted itself, its authority is not", pinned, trust=[pinned])
    foreign = root("/CN=foreign")
    add("of a foreign authority", make("/CN=a", foreign), foreign)

    middle = root("/CN=middle", top)
    add("with the authority between", make("/CN=a", middle), middle)
    add("without the authority between", make("/CN=a", root("/CN=not sent", top)))
    add("the authority between is trusted alone", make("/CN=a", middle), trust=[middle])
    second = root("/CN=second", middle)
    add("with two authorities in the wrong order, and another", make("/CN=a", second), middle, foreign, second)
    no_authority = make("/CN=no authority", top, names=None)
    add("signed by a certificate that is no authority", make("/CN=a", no_authority), no_authority)
    for title, how in [
            ("expired", dict(begins=-3, ends=-1)), ("not for signing", dict(flags=("digital_signature",))),
            ("for servers only", dict(usage=[Usage.SERVER_AUTH])), ("for clients only", dict(usage=[Usage.CLIENT_AUTH])),
            ("without constraints", dict(authority=None)), ("signed with SHA-1", dict(digest=hashes.SHA1)),
            ("with an unknown critical extension", dict(more=[(unknown(b"\x05\x00"), True)])),
            ("limited to the address and the name", dict(more=limited([x509.DNSName("localhost"), x509.IPAddress(ipaddress.ip_network("127.0.0.0/8"))]))),
            ("limited to another name", dict(more=limited([x509.DNSName("example.com")]))),
            ("limited to another network", dict(more=limited([x509.IPAddress(ipaddress.ip_network("10.0.0.0/8"))]))),
            ("not for this name", dict(more=limited(None, [x509.DNSName("localhost")])))]:
        under = root("/CN=limited", top, **how)
        add("of an authority between, " + title, make("/CN=a", under), under)
        above = root("/CN=root " + title, **how)
        add("of an authority, " + title, make("/CN=a", above), trust=[above])
    short = root("/CN=short", length=0)
    below = root("/CN=below", short)
    add("of an authority that may have none below", make("/CN=a", short), trust=[short])
    add("with an authority below one that may have none", make("/CN=a", below), below, trust=[short])

    old, new = root("/CN=renewed"), root("/CN=renewed")
    add("of a renewed authority, by the new key", make("/CN=a", new), trust=[old, new])
    add("of a renewed authority, by the old key", make("/CN=a", old), trust=[old, new])
    marked = root("/CN=marked", identifiers=True)
    wrong = [(x509.AuthorityKeyIdentifier(b"12345678901234567890", None, None), False)]
    add("with another key's identifier", make("/CN=a", marked, more=wrong), trust=[marked])
    return found


def write(path, *parts):
    with open(path, "wb") as f:
        f.write(b"".join(parts))
    return path


def pair(certificates, key=None):
    """Files of a chain and its key."""
    return (write(scratch("cert"), *[each.pem for each in certificates]), write(scratch("key"), key or certificates[0].key_pem()))


def tls(side, files=None):
    """Python's side of a connection, which takes and shows anything."""
    context = ssl.SSLContext(side)
    context.set_ciphers("ALL:@SECLEVEL=0")
    if side == ssl.PROTOCOL_TLS_CLIENT:
        context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    if files:
        context.load_cert_chain(*files)
    return context


class SecureServer(Server):
    """A member with a TLS port for clients beside the plain one, and the given pair and trusted certificates."""

    def __init__(self, binary, files, trusted, flags=()):
        self.secure = free_port()
        certificate, key = files
        super().__init__(binary, flags=["--cert-file", certificate, "--key-file", key, "--trusted-ca-file", trusted, "--client-cert-auth", *flags])

    def arguments(self):
        return super().arguments() + ["--listen-client-urls", "%s,https://127.0.0.1:%d" % (self.url, self.secure)]

    def accepts(self, context):
        """Whether a client is served."""
        try:
            with context.wrap_socket(socket.create_connection(("127.0.0.1", self.secure), 30)) as s:
                s.sendall(b"GET /version HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
                return s.recv(12) == b"HTTP/1.1 200"
        except OSError:
            return False


def clients(score):
    """Members judge what clients show."""
    shown = kinds()
    trusted = write(scratch("ca"), *{each.pem: None for _, _, trust in shown for each in trust})
    top = root()
    files = pair([make("/CN=server", top)])
    ours, theirs = SecureServer(OURS, files, trusted), SecureServer(GO, files, trusted)
    verdicts = 0
    for title, certificates, _ in shown:
        context = tls(ssl.PROTOCOL_TLS_CLIENT, pair(certificates))
        verdict = theirs.accepts(context)
        verdicts += verdict
        score.equal("a client's certificate %s" % title, ours.accepts(context), verdict)
    score.check("some are accepted, some refused", 10 < verdicts < len(shown) - 10, verdicts)
    score.equal("a client without a certificate", *[m.accepts(tls(ssl.PROTOCOL_TLS_CLIENT)) for m in (ours, theirs)])
    ours.kill(), theirs.kill()


def accepts_server(program, certificates, trust, host):
    """Whether a client goes on with a server that shows this."""
    context = tls(ssl.PROTOCOL_TLS_SERVER, pair(certificates))
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(30)
        client = subprocess.Popen([program, "--endpoints", "https://%s:%d" % (host, listener.getsockname()[1]), "--cacert", write(scratch("ca"), *[each.pem for each in trust]),
                                   "get", "a"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, env={**os.environ, **PATIENT_ETCDCTL, "ETCDCTL_API": "3"})
        try:
            peer = listener.accept()[0]
            peer.settimeout(30)
            with context.wrap_socket(peer, server_side=True) as s:
                # With TLS 1.3 a refusal may come after the handshake; who goes on greets by HTTP/2.
                return s.recv(3) == b"PRI"
        except OSError:
            return False
        finally:
            client.kill()
            client.wait()


def servers(score):
    """Clients judge what servers show."""
    verdicts = 0
    for title, certificates, trust in kinds():
        for host in ["127.0.0.1"] + (["localhost"] if " name" in title or "mail" in title else []):
            theirs = accepts_server(GOCTL, certificates, trust, host)
            verdicts += theirs
            score.equal("a server's certificate %s, as %s" % (title, host), accepts_server(OURCTL, certificates, trust, host), theirs)
    score.check("some are accepted", verdicts > 10, verdicts)


def forms(score):
    """Files of the same meaning in other forms, put in place of those that a member serves."""
    top = root()
    certificate, key = files = pair([make("/CN=server", top)])
    members = [SecureServer(binary, files, write(scratch("ca"), top.pem)) for binary in (OURS, GO)]
    client = tls(ssl.PROTOCOL_TLS_CLIENT, pair([make("/CN=client", top)]))

    def serial(member):
        """Of the certificate that is served; nil where none is."""
        try:
            with client.wrap_socket(socket.create_connection(("127.0.0.1", member.secure), 30)) as s:
                return x509.load_der_x509_certificate(s.getpeercert(True)).serial_number
        except OSError:
            return None

    curve, bits = ec.SECP256R1, rsa.generate_private_key(65537, 2048)
    traditional = serialization.PrivateFormat.TraditionalOpenSSL
    text = b"Certificate:\n    Data: of a friendly tool\nsubject=CN = a\n"
    parameters = b"-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n"
    cases = [
        ("text around", lambda m: (text + m.pem + text, text + m.key_pem())),
        ("lines of Windows", lambda m: (m.pem.replace(b"\n", b"\r\n"), m.key_pem().replace(b"\n", b"\r\n"))),
        ("parameters before the key", lambda m: (m.pem, parameters + m.key_pem(traditional))),
        ("all in both files", lambda m: (m.key_pem() + m.pem, m.pem + m.key_pem())),
        ("a torn part before", lambda m: (b"-----BEGIN CERTIFICATE-----\nnot base64!\n-----END CERTIFICATE-----\n" + m.pem, m.key_pem())),
        ("one long line", lambda m: (b"-----BEGIN CERTIFICATE-----\n%s\n-----END CERTIFICATE-----" % b"".join(m.pem.splitlines()[1:-1]), m.key_pem())),
        ("no line end", lambda m: (m.pem.strip(), m.key_pem().strip())),
        ("another authority behind", lambda m: (m.pem + top.pem, m.key_pem())),
        ("another certificate before", lambda m: (top.pem + m.pem, m.key_pem())),
        ("the key of another", lambda m: (m.pem, make("/CN=a").key_pem())),
        ("an encrypted key", lambda m: (m.pem, m.key_pem(password=b"secret"))),
        ("an encrypted key of the old form", lambda m: (m.pem, m.key_pem(traditional, b"secret"))),
        ("files the wrong way round", lambda m: (m.key_pem(), m.pem)),
        ("a key without PEM", lambda m: (m.pem, b"nothing")),
    ]
    made = [(title, make("/CN=server", top), change) for title, change in cases]
    made += [("RSA, PKCS#1", make("/CN=server", top, key=bits), lambda m: (m.pem, m.key_pem(traditional))),
             ("RSA, PKCS#8", make("/CN=server", top, key=bits), lambda m: (m.pem, m.key_pem())),
             ("EC, SEC 1", make("/CN=server", top, key=ec.generate_private_key(curve())), lambda m: (m.pem, m.key_pem(traditional))),
             ("Ed25519", make("/CN=server", top, key=ed25519.Ed25519PrivateKey.generate()), lambda m: (m.pem, m.key_pem())),
             ("signed with SHA-1", make("/CN=server", top, digest=hashes.SHA1), lambda m: (m.pem, m.key_pem())),
             ("RSA of 1024 bits", make("/CN=server", top, key=rsa.generate_private_key(65537, 1024)), lambda m: (m.pem, m.key_pem()))]
    for title, pair_, change in made:
        for path, content in zip((certificate, key), change(pair_)):
            write(path, content)
        # What cannot be used Go does not serve at all; ours goes on with the former pair.
        wanted = pair_.certificate.serial_number
        score.equal("a pair is served: %s" % title, *[serial(m) == wanted for m in members])
    for member in members:
        member.kill()


if __name__ == "__main__":
    need(GO, "etcd-server")
    need(GOCTL, "etcd-client")
    Score("certificates").run([clients, servers, forms], sys.argv[1:])
