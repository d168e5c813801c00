"""Our TLS client and libcurl find the same system CAs on any distribution, and S3 requests are signed correctly with any libcurl.

usage: system_trust.py [CASE ...]
"""
import os
from pathlib import Path

from support import pki
from support.clusters import PATIENT_ETCDCTL
from support.lib import OURCTL, OURS, Score, Server, free_port, run, scratch
from support.object_store import NAMES_A_PAGE, ObjectStore
from support.system_roots import trust_as_red_hat, write

for variable in ("SSL_CERT_FILE", "SSL_CERT_DIR", "AWS_CA_BUNDLE"):
    os.environ.pop(variable, None)
AUTHORITY: pki.Made = pki.root()
STRANGER: pki.Made = pki.root("/CN=stranger")
LIST: list[str] = [OURCTL, "backup", "list", "s3://backups"]


class Servers:
    """A member for our TLS client and an object store for libcurl, with a certificate from AUTHORITY."""

    def __init__(self) -> None:
        made, pair = pki.make("/O=etcd", AUTHORITY), scratch("pair")
        write(Path(pair), made.pem + made.key_pem())
        self.store: ObjectStore = ObjectStore(pair=pair)
        self.url: str = f"https://127.0.0.1:{free_port()}"
        secure = self.url

        class Member(Server):
            def arguments(self) -> list[str]:
                return [*super().arguments(), f"--listen-client-urls={self.url},{secure}", "--cert-file", pair, "--key-file", pair]
        Member(OURS)

    def check(self, score: Score, title: str, wrapper: list[str], is_trusted: bool) -> None:
        def put(seconds: int) -> tuple[int, str, str]:
            return run([*wrapper, OURCTL, "--endpoints", self.url, "put", "a", "1"], env=dict.fromkeys(PATIENT_ETCDCTL, f"{seconds}s"))
        # etcdctl retries a failed handshake until its timeout, so the long timeout is used only if the short one gives no verdict.
        code, _, err = put(1)
        if code and "unknown authority" not in err:
            code, _, err = put(25)
        score.check(f"etcdctl: {title}", code == 0 if is_trusted else code and "unknown authority" in err, err)
        self.store.requests.clear()
        code, _, err = run([*wrapper, *LIST], env=self.store.env)
        score.check(f"libcurl: {title}", self.store.requests if is_trusted else code and not self.store.requests and "certificate" in err, err)


def red_hat_layout(score: Score) -> None:
    def trusting(authority: pki.Made) -> list[str]:
        etc = scratch("etc")
        trust_as_red_hat(Path(etc), authority.pem)
        return ["unshare", *["--map-root-user"] * bool(os.geteuid()), "--mount", "sh", "-ec",
                'cp /etc/ld.so.cache "$0"; mount --bind "$0" /etc; exec "$@"', etc]
    code, _, err = run([*trusting(AUTHORITY), "true"])
    if code:
        print(f"SKIPPED: mount namespaces are not allowed here ({err.strip()})")
        return
    servers = Servers()
    servers.check(score, "a CA in Red Hat's bundle is trusted", trusting(AUTHORITY), is_trusted=True)
    servers.check(score, "a CA outside the bundle is refused", trusting(STRANGER), is_trusted=False)


def unhashed_directories(score: Score) -> None:
    servers, folder = Servers(), Path(scratch("certificates"))
    write(folder / "first/stranger.pem", STRANGER.pem)
    write(folder / "first/README", b"not a certificate\n")
    write(folder / "last/company.crt", AUTHORITY.pem)
    others = f"SSL_CERT_DIR={folder}/first:{folder}/missing"
    servers.check(score, "a CA in the last directory is trusted", ["env", f"{others}:{folder}/last"], is_trusted=True)
    servers.check(score, "a CA outside the directories is refused", ["env", others], is_trusted=False)


def plus_in_token(score: Score) -> None:
    """The store's continuation token is the last key of a page. It records only requests with a correct signature."""
    store = ObjectStore()
    store.objects = {f"a+b/{number:04}=": b"x" for number in range(NAMES_A_PAGE + 1)}
    err = run(LIST, env=store.env)[2]
    score.check("the second page is signed correctly", any("+" in request.query.get("continuation-token", "") for request in store.requests), err)


Score("system_trust").run([red_hat_layout, unhashed_directories, plus_in_token])
