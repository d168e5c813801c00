"""Runs the tests of the Swift client library against each kind of endpoint. `make client-build` builds them.

usage: swift_client.py [CASE ...]
"""
import os
import pathlib
import re

from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec, ed448, ed25519

from support import pki
from support.lib import GO, GOCTL, NEWER, NEWERCTL, OURCTL, OURS, ROOT, Score, free_port, need_newer, run, scratch

TESTS = os.path.join(ROOT, ".build-client/client-libraryPackageTests.xctest")


def certificates():
    folder, authority = pathlib.Path(scratch("certificates")), pki.root()
    folder.mkdir()
    (folder / "ca.pem").write_bytes(authority.pem)
    # A proxy refuses to present a certificate with a common name.
    made = {"server": pki.make("/O=server", authority), "misnamed": pki.make("/O=server", authority, names=[x509.DNSName("other.test")]),
            "client": pki.make("/O=client", authority), "stranger": pki.make("/O=stranger")}
    keys = {"ed25519": ed25519.Ed25519PrivateKey.generate(), "ed448": ed448.Ed448PrivateKey.generate(), "p521": ec.generate_private_key(ec.SECP521R1())}
    made |= {name: pki.make("/O=" + name, authority, key=key) for name, key in keys.items()}
    for name, pair in made.items():
        (folder / (name + ".pem")).write_bytes(pair.pem + pair.key_pem())
    return str(folder)


def case(server="ours", route="members", is_secure=False, kill_seconds=0, has_faults=False):
    def check(score):
        if server == "3.5":
            need_newer()
        program, etcdctl = {"ours": (OURS, GOCTL if kill_seconds else OURCTL), "3.4": (GO, GOCTL), "3.5": (NEWER, NEWERCTL)}[server]
        variables = {"TEST_SERVER": program, "TEST_ETCDCTL": etcdctl, "TEST_ROUTE": route, "TEST_DNS_PORT": str(free_port()),
                     "TEST_IS_GO": "1" * (server != "ours"), "TEST_CERTIFICATES": certificates() if is_secure else "",
                     "TEST_KILL_SECONDS": str(kill_seconds or ""), "TEST_FAULTS": "1" * has_faults}
        chosen = "LeaderKillTests" if kill_seconds else os.environ.get("TEST_FILTER", "Faults" if has_faults else ".")
        code, out, err = run([TESTS, "--testing-library", "swift-testing", "--filter", chosen], timeout=850,
                             env={"NO_COLOR": "1", **{name: text for name, text in variables.items() if text}})
        lines = (out + err).splitlines()
        print(*(line for line in lines if re.match(r"three members|etcdctl locks", line)), sep="\n")
        for name in re.findall(r'Test ("?.+?"?) (?:with \d+ test cases? )?passed after', out + err):
            score.check(name, True)
        # A crash prints its reason first, and then pages of stack traces.
        notable = [line for line in lines if not re.search(r"(started\.|passed after .*|skipped\.)$", line)]
        score.check("the tests passed", code == 0, "\n" + "\n".join(notable)[:6000])
    return check


CASES = {name + "_secure" * is_secure: case(is_secure=is_secure, **how) for is_secure in (False, True) for name, how in {
    "members": {}, "go_34": {"server": "3.4"}, "go_35": {"server": "3.5"}, "http_proxy": {"route": "http"}, "grpc_proxy": {"route": "grpc"},
    "mirror": {"route": "mirror"}, "gateway": {"route": "gateway"}, "faults": {"has_faults": True},
    "go_34_faults": {"server": "3.4", "has_faults": True}, "go_35_faults": {"server": "3.5", "has_faults": True}}.items()}
CASES |= {"namespace": case(route="namespace"), "leasing": case(route="leasing"), "leader_kills": case(kill_seconds=30)}

if __name__ == "__main__":
    Score("swift_client").run(CASES, also={"long": case(kill_seconds=300), "long_go": case(server="3.5", kill_seconds=300)})
