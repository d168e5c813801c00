"""`etcdctl` with the join secret and with `--certs-dir`: which credentials it chooses, `cert`, and the commands for a secured cluster.

usage: etcdctl_secret.py [CASE ...]
"""
import contextlib
import json
import os
import pathlib
import socket
import stat
import subprocess
import threading

from cryptography import x509
from support import pki
from support.lib import GO, OURCTL, OURS, Score, Server, free_port, need, run, scratch, scratch_folder, until
from support.own_releases import EARLIER
from support.secured import PATIENCE_SECONDS, SecuredCluster, SecuredMember, etcdctl, fetch, new_secret

UNKNOWN_SECRET = "the CA of a join secret that this side does not trust"
NO_TLS = "write http:// in front"
V2 = {"ETCDCTL_API": "2"}
# With these, a command that waits for its timeout ends the case.
ENDLESS = {"ETCDCTL_COMMAND_TIMEOUT": "1h", "ETCDCTL_DIAL_TIMEOUT": "1h"}


def shell(secret: str, endpoints: str, *words: str, env: dict[str, str] = ENDLESS) -> tuple[int, str]:
    """As in a shell that exports the secret's variable."""
    code, out, err = run([OURCTL, "--endpoints", endpoints, *words], env={"ETCD_JOIN_SECRET_FILE": secret, **env})
    return code, out + err


def works(score: Score, name: str, result: tuple[int, str], text: str = "") -> None:
    score.check(name, result[0] == 0 and text in result[1], result)


def fails(score: Score, name: str, result: tuple[int, str], text: str) -> None:
    score.check(name, result[0] != 0 and text in result[1], result)


def contents(directory: str) -> dict[str, bytes]:
    return {path.name: path.read_bytes() for path in pathlib.Path(directory).iterdir()}


def findings(result: tuple[int, str]) -> list[dict]:
    return [each for each in json.loads(result[1].splitlines()[0])["findings"] if each["subject"] in ("security", "certificate", "reachability")]


def credentials(score: Score) -> None:
    cluster = SecuredCluster(size=1)
    member, secret, shop = cluster.members[0], cluster.secret, cluster.cert("shop", "--read", "/shop/")
    at = member.endpoint
    for endpoint in (at, "http://" + at, "https://" + at, f"localhost:{member.client}"):
        works(score, f"root at {endpoint}", shell(secret, endpoint, "put", "/shop/hours", "open"))
        works(score, f"--certs-dir at {endpoint}", shell("", endpoint, "--certs-dir", shop, "get", "/shop/hours"), "open")
    for words in ("endpoint status --cluster", "endpoint health --cluster", "events", "space", "snapshot save " + scratch("snapshot"), "defrag"):
        works(score, words, shell(secret, at, *words.split()))
    code, text = shell(secret, at, "doctor", "-w", "json")
    score.check("the doctor finds nothing about security", code == 0 and not findings((code, text)) and "not checked" not in text, text)

    denied = "permission denied"
    fails(score, "--certs-dir counts more than the secret", shell(secret, at, "--certs-dir", shop, "put", "a", "b"), denied)
    fails(score, "so does its variable", shell(secret, at, "put", "a", "b", env={"ETCDCTL_CERTS_DIR": shop}), denied)
    files = ("--cacert", shop + "/ca.crt", "--cert", shop + "/tls.crt", "--key", shop + "/tls.key")
    fails(score, "so does a certificate", shell(secret, at, *files, "put", "a", "b"), denied)
    cluster.must("user", "add", "clerk:password")
    fails(score, "so does a password", shell(secret, at, "--user", "clerk:password", "put", "a", "b"), denied)
    fails(score, "a user without a password is not root", shell(secret, at, "--user", "clerk:", "put", "a", "b"), "user name is empty")
    fails(score, "an empty --certs-dir is not root", shell(secret, at, "--certs-dir", "", "put", "a", "b"), "empty string")
    fails(score, "--certs-dir with a file", shell("", at, "--certs-dir", shop, *files[:2], "get", "a"), "cannot be combined")
    fails(score, "a missing directory", shell("", "http://" + at, "--certs-dir", shop + "/none", "get", "a"), "no such file")
    fails(score, "a missing secret", shell(secret + ".none", at, "get", "a"), "no such file")

    for words in (["get", "a"], ["doctor"], ["cluster", "init"], ["cluster", "peer-port", "open"], ["cert", "x", "--dir", scratch("x")]):
        fails(score, f"another secret: {words[0]}", shell(new_secret(), at, *words), UNKNOWN_SECRET)
    fails(score, "no credentials", shell("", at, "get", "a"), "give --certs-dir or --join-secret-file")
    fails(score, "no credentials, over HTTP/1.1", shell("", at, "events"), "etcdctl cert NAME")
    works(score, "the doctor tells a user how to see more", shell("", at, "--certs-dir", shop, "doctor"), "with --join-secret-file")
    fails(score, "no credentials, https", shell("", "https://" + at, "get", "a"), "--join-secret-file")

    works(score, "v2: root", shell(secret, at, "member", "list", env=V2), "name=m0")
    works(score, "v2: root at an http URL", shell(secret, "http://" + at, "cluster-health", env=V2), "cluster is healthy")
    works(score, "v2: --certs-dir", shell("", "http://" + at, "--certs-dir", shop, "member", "list", env=V2), "name=m0")
    fails(score, "v2: another secret", shell(new_secret(), at, "get", "a", env=V2), UNKNOWN_SECRET)

    code, text = cluster.ctl("member", "add", "m1", "--learner", "--peer-urls", f"https://127.0.0.1:{free_port()}")
    score.check("member add asks for the secret, and for no certificate", code == 0 and "--join-secret-file" in text and "cert-file" not in text, text)


def long_commands(score: Score) -> None:
    """They start while the member is down, so they cannot know yet that it uses the secret."""
    cluster, plain, file = SecuredCluster(size=1), Server(OURS), pathlib.Path(scratch("followed"))
    member, shop = cluster.members[0], cluster.cert("shop", "--read", "/shop/", "--write", "/shop/")
    member.stop()
    commands = [["--certs-dir", shop, "register", "/shop/a", "here"], ["follow", "/shop/a", str(file)], ["make-mirror", plain.endpoint]]
    running = [subprocess.Popen([OURCTL, "--endpoints", member.endpoint, "--join-secret-file", cluster.secret, *words], stderr=subprocess.DEVNULL)
               for words in commands]
    try:
        member.start()
        score.check("follow sees what register has put", until(lambda: file.exists() and file.read_text() == "here", PATIENCE_SECONDS))
        score.check("make-mirror copies it to a plain cluster", until(lambda: "here" in etcdctl(plain.endpoint, "get", "/shop/a")[1], PATIENCE_SECONDS))
    finally:
        for process in running:
            process.kill()
            process.wait()


def other_clusters(score: Score) -> None:
    """The variable is set, and the server does not use the secret."""
    secret = new_secret()
    for name, binary in (("this release", OURS), ("0.6.0", EARLIER), ("Go", GO)):
        need(binary, name)
        member = Server(binary, flags=["--enable-v2"])
        at = member.endpoint
        works(score, f"{name}: put", shell(secret, at, "put", "a", "b"))
        works(score, f"{name}: --cluster", shell(secret, at, "endpoint", "status", "--cluster"))
        works(score, f"{name}: doctor", shell(secret, at, "doctor"))
        works(score, f"{name}: v2", shell(secret, at, "set", "a", "b", env=V2))
        fails(score, f"{name}: https", shell(secret, "https://" + at, "get", "a"), NO_TLS)
        fails(score, f"{name}: cert", shell(secret, at, "cert", "x", "--dir", scratch("x")), "would not accept the certificate")
        fails(score, f"{name}: a new password needs http://", shell(secret, at, "user", "add", "root:password"), NO_TLS)
        works(score, f"{name}: a new password with http://", shell(secret, member.url, "user", "add", "root:password"))
        works(score, f"{name}: auth enable", shell(secret, at, "auth", "enable"))
        fails(score, f"{name}: the secret is no user", shell(secret, at, "get", "a"), "does not accept the join secret")
        fails(score, f"{name}: a password needs http://", shell(secret, at, "--user", "root:password", "get", "a"), NO_TLS + " (")
        works(score, f"{name}: a password with http://", shell(secret, member.url, "--user", "root:password", "get", "a"), "b")
        member.kill()

    ca, own = pki.root(), scratch_folder("own")
    pair = pki.make("/CN=both", ca)
    for file, content in (("ca.crt", ca.pem), ("tls.crt", pair.pem), ("tls.key", pair.key_pem())):
        pki.replace(f"{own}/{file}", content)
    cluster = SecuredCluster(size=1, flags=["--cert-file", own + "/tls.crt", "--key-file", own + "/tls.key"])
    at = cluster.endpoints
    works(score, "the operator's CA", shell(cluster.secret, at, "--cacert", own + "/ca.crt", "put", "a", "b"))
    works(score, "the operator's directory", shell(cluster.secret, at, "--certs-dir", own, "get", "a"), "b")
    works(score, "the system's CAs", shell(cluster.secret, "https://" + at, "get", "a", env={"SSL_CERT_FILE": own + "/ca.crt"}), "b")
    works(score, "the peer port still takes the secret", shell(cluster.secret, at, "--certs-dir", own, "cluster", "peer-port", "open"))
    fails(score, "cert with the operator's CA", shell(cluster.secret, at, "--certs-dir", own, "cert", "x", "--dir", scratch("x")), "would not accept")
    fails(score, "client-tls with the operator's CA", shell(cluster.secret, at, "--certs-dir", own, "cluster", "client-tls", "on"), "nothing was changed")


def lost_handshake(score: Score) -> None:
    """A member that restarts drops a handshake, as a plain port of Go etcd does."""
    cluster = SecuredCluster(size=1, join=True)

    def copy(source: socket.socket, target: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                target.sendall(data)
            target.shutdown(socket.SHUT_WR)

    def relay(listener: socket.socket) -> None:
        with contextlib.suppress(OSError):
            drops = 2
            for _ in range(100):
                caller = listener.accept()[0]
                if drops and caller.recv(1, socket.MSG_PEEK) == b"\x16":
                    drops -= 1
                    caller.close()
                    continue
                ends = caller, socket.create_connection(("127.0.0.1", cluster.members[0].client))
                for pair in (ends, ends[::-1]):
                    threading.Thread(target=copy, args=pair, daemon=True).start()
    for words in ("cluster init", "put a b"):
        with socket.create_server(("127.0.0.1", free_port())) as listener:
            threading.Thread(target=relay, args=(listener,), daemon=True).start()
            result = etcdctl("127.0.0.1:%d" % listener.getsockname()[1], *words.split(), secret=cluster.secret)
            score.check(f"{words} tries TLS again", result[0] == 0, result)


def passwords_on_the_wire(score: Score) -> None:
    """A server that ends every handshake, and would take a plain request."""
    secret, received = new_secret(), []
    with socket.create_server(("127.0.0.1", free_port())) as listener:
        def serve() -> None:
            for _ in range(10_000):
                try:
                    connection, _ = listener.accept()
                except OSError:
                    return
                with connection:
                    connection.settimeout(0.5)
                    try:
                        received.append(connection.recv(65536))
                        if received[-1].startswith(b"PRI"):
                            connection.sendall(bytes([0, 0, 0, 4, 0, 0, 0, 0, 0]))
                            for _ in range(20):
                                received.append(connection.recv(65536))
                    except OSError:
                        pass
        threading.Thread(target=serve, daemon=True).start()
        at, brief = "127.0.0.1:%d" % listener.getsockname()[1], {"ETCDCTL_COMMAND_TIMEOUT": "2s"}

        def leaks(endpoints: str, words: str, env: dict[str, str]) -> bool:
            received.clear()
            shell(secret, endpoints, *words.split(), env=env)
            assert received, "etcdctl has not connected"
            return any(b"sesame" in part or b"Basic " in part for part in received)
        score.check("the server sees a password that is sent to http://", leaks("http://" + at, "--user root:sesame get a", brief))
        for words in ("--user root:sesame get a", "--user root:sesame doctor", "--user root:sesame cluster recover", "user add clerk:sesame"):
            score.check(f"no plain text: {words}", not leaks(at, words, brief))
        mixed = f"http://127.0.0.1:{free_port()},{at}"
        score.check("no plain text: http:// at another endpoint", not leaks(mixed, "--user root:sesame get a", brief))
        score.check("no plain text: v2", not leaks(at, "--username root:sesame get a", V2))
        score.check("no plain text: https", not leaks("https://" + at, "put a sesame", brief))


def certificates(score: Score) -> None:
    cluster = SecuredCluster(size=1)
    at, place = cluster.endpoints, scratch_folder("work")
    os.chdir(place)
    works(score, "cert", cluster.ctl("cert", "shop", "--read", "/a,b/", "--write", "/w/"), 'read on prefix "/a,b/", write on prefix "/w/"')
    modes = {path.name: stat.S_IMODE(path.stat().st_mode) for path in pathlib.Path(place).rglob("*")}
    score.equal("files and modes", modes, {"shop": 0o700, "ca.crt": 0o600, "tls.crt": 0o600, "tls.key": 0o600})
    first = cluster.cert("shop")
    issued = x509.load_pem_x509_certificate(contents(first)["tls.crt"])
    score.equal("ten years, and a day before", (issued.not_valid_after - issued.not_valid_before).days, 3651)
    before = contents("shop")
    works(score, "a renewal adds permissions", cluster.ctl("cert", "shop", "--read", "/w/"), 'read on prefix "/a,b/", readwrite on prefix "/w/"')
    score.check("and replaces the key", contents("shop").keys() == before.keys() and contents("shop")["tls.key"] != before["tls.key"])
    for certs in (first, "shop"):
        works(score, "both certificates write", etcdctl(at, "put", "/w/1", "x", certs=certs))
    fails(score, "a comma does not split a prefix", etcdctl(at, "get", "/a", certs="shop"), "permission denied")
    cluster.must("cert", "edge", "--proxy", "--host", "proxy.example.com")

    def state() -> tuple:
        return cluster.must("user", "list"), cluster.must("role", "list"), sorted(map(str, pathlib.Path(place).rglob("*"))), contents("shop")
    before = state()
    for words, text in (("other --dir shop", "is not empty"), ("other --dir .", "is not empty"), ("other --dir shop/tls.key", "not a directory"),
                        ("other --role none", "no such role"), ("../other", "--dir"), ("root", "--role root"),
                        ("edge", "is a proxy"), ("shop --proxy --host a", "is not a proxy"),
                        ("other --proxy --host a --role root", "cannot be combined"), ("other --proxy --host *.etcd.invalid", "reserved for members")):
        fails(score, "cert " + words, cluster.ctl("cert", *words.split()), text)
    fails(score, "cert without the secret", etcdctl(at, "cert", "other", certs="shop"), "needs the join secret")
    fails(score, "cert without the root role", etcdctl(at, "cert", "other", certs="shop", secret=cluster.secret), "permission denied")
    score.equal("the refusals have changed nothing", state(), before)

    cluster.must("user", "add", "bob", "--no-password")
    cluster.must("user", "grant-role", "bob", cluster.must("user", "get", "shop").split()[-1])
    fails(score, "cert does not adopt another user's ID", cluster.ctl("cert", "bob"), "bob and shop both have the role")
    cluster.must("user", "delete", "bob")
    works(score, "user delete keeps a role that another user has", etcdctl(at, "get", "/w/1", certs="shop"))

    cluster.must("role", "add", "cert-manager")
    cluster.must("user", "add", "stale", "--no-password")
    pathlib.Path("users.yaml").write_text("users: [{name: shop, no-password: true, roles: []}]")
    works(score, "auth apply", cluster.ctl("auth", "apply", "--prune", "users.yaml"), 'keeps the user "edge"')
    score.equal("it prunes other users", cluster.must("user", "list").split(), ["edge", "root", "shop"])
    score.equal("and other roles", set(before[1].split()), set(cluster.must("role", "list").split()))
    works(score, "and keeps the certificate valid", etcdctl(at, "get", "/w/1", certs="shop"))

    cluster.must("role", "add", "cert-manager")
    cluster.must("cert", "shop", "--role", "cert-manager")
    cluster.must("user", "delete", "shop")
    cluster.must("user", "delete", "edge")
    score.equal("user delete removes only its own role", cluster.must("role", "list").split(), ["cert-manager", "etcd:client-tls", "root"])
    cluster.must("cert", "shop", "--read", "/w/")
    fails(score, "a new user does not revive a certificate", etcdctl(at, "get", "/w/1", certs=first), "revoked")


def switches(score: Score) -> None:
    """A plain cluster, in which the second member gets the secret later."""
    cluster = SecuredCluster(size=2, scheme="http", secret="")
    secret, (first, second) = new_secret(), cluster.members
    cluster.secret = secret

    def give_secret(member: SecuredMember) -> None:
        member.stop()
        member.secret = secret
        member.start()

    def doctor() -> str:
        return "\n".join("{severity} {text}".format(**each) for each in findings(cluster.ctl("doctor", "-w", "json")))
    give_secret(first)
    works(score, "each member is called in its own way", first.ctl("endpoint", "health", "--cluster"))
    score.check("the doctor names the member", until(lambda: "m1 runs without the secret" in doctor(), PATIENCE_SECONDS), doctor())
    fails(score, "close", first.ctl("cluster", "peer-port", "close"), "m1")
    fails(score, "client-tls", first.ctl("cluster", "client-tls", "on"), "m1 has no join secret")
    fails(score, "cert", first.ctl("cert", "shop", "--dir", scratch("shop")), f"{second.url} would not accept")
    give_secret(second)
    score.check("the finding goes away", until(lambda: doctor() == "", PATIENCE_SECONDS), doctor())

    fails(score, "open without the secret", etcdctl(first.endpoint, "cluster", "peer-port", "open"), "needs the join secret")
    works(score, "open", cluster.ctl("cluster", "peer-port", "open"), "is open")
    score.check("the doctor notes that", doctor().startswith("note the peer port is held open"), doctor())
    works(score, "close", cluster.ctl("cluster", "peer-port", "close", "-w", "json"), '{"peerPort":"closed"}')
    works(score, "cert warns", cluster.ctl("cert", "shop", "--dir", scratch("shop")), "authentication is off")
    fails(score, "client-tls over plain text", etcdctl(first.endpoint, "cluster", "client-tls", "on"), "would lose its own access")
    for _ in range(2):
        works(score, "client-tls on", cluster.ctl("cluster", "client-tls", "on"), "authentication is off")
    fails(score, "plain text is refused", etcdctl(second.endpoint, "get", "a"), "the server wants TLS")
    score.check("the doctor warns", doctor().startswith("warning authentication is off"), doctor())
    for _ in range(2):
        works(score, "client-tls off", cluster.ctl("cluster", "client-tls", "off"))
    works(score, "plain text works again", etcdctl(second.endpoint, "get", "a"))


def restore(score: Score) -> None:
    cluster = SecuredCluster(size=1, join=True, flags=["--join-bootstrap", "manual"], start=False)
    member, snapshot = cluster.members[0], scratch("snapshot")
    member.start(wait=False)
    works(score, "init at the peer URL", etcdctl(member.peer_url, "cluster", "init", secret=cluster.secret))
    member.wait_ready()
    shop = cluster.cert("shop", "--read", "/shop/")
    cluster.must("snapshot", "save", snapshot)
    cluster.must("user", "delete", "shop")
    for endpoint in (member.peer_url, member.endpoint):
        plan = etcdctl(endpoint, "cluster", "restore", snapshot, secret=cluster.secret)
        fails(score, f"the plan at {endpoint} lists the users", plan, '"root", "shop"')
    code, out, err = run(["sh", "-c", plan[1].splitlines()[-1]])
    works(score, "the printed command restores", (code, out + err), "Restored the cluster")
    works(score, "the certificate works again", etcdctl(member.endpoint, "get", "/shop/a", certs=shop))
    works(score, "authentication stays on", cluster.ctl("auth", "status"), "true")
    fails(score, "and so does TLS", etcdctl(member.endpoint, "get", "a"), "the server wants TLS")


def recover(score: Score) -> None:
    cluster = SecuredCluster(size=2, join=True)
    shop = cluster.cert("shop", "--read", "/shop/")
    admin = cluster.cert("admin", "--role", "root")
    cluster.must("put", "/shop/hours", "open")
    cluster.members[1].kill()
    fails(score, "the doctor works without a quorum", cluster.ctl("doctor"), "no quorum")
    # The survivor may report a leader for an election timeout, and until then `recover` refuses.
    assert until(lambda: "\netcd_server_has_leader 0" in fetch(cluster.members[0].url, "GET /metrics", certs=admin)[1], PATIENCE_SECONDS)
    works(score, "recover", cluster.ctl("cluster", "recover", "m0", "--confirm", "--force"), "Recovered the cluster")
    works(score, "the certificate still works", etcdctl(cluster.endpoints, "get", "/shop/hours", certs=shop), "open")


def replacement(score: Score) -> None:
    """Every restart leaves the members in one cluster, and the application with files that work at each of them."""
    cluster = SecuredCluster(size=2)
    old, new, shop, stale = cluster.secret, new_secret(), cluster.cert("shop", "--write", "/shop/"), cluster.cert("shop")

    def restart(member: SecuredMember, step: str, secret: str, trusted: str = "") -> None:
        member.stop()
        member.secret, member.flags = secret, ["--trusted-secret-file", trusted] if trusted else []
        member.start()
        for each in cluster.members:
            works(score, f"{step} at {member}: the application writes to {each}", etcdctl(each.endpoint, "put", "/shop/a", step, certs=shop))

    def with_both(*words: str) -> tuple[int, str]:
        return etcdctl(cluster.members[0].endpoint, "--trusted-secret-file", old, *words, secret=new)
    restart(cluster.members[0], "trust", old, new)
    fails(score, "no certificate while a member would refuse it", with_both("cert", "shop", "--dir", shop), f"{cluster.members[1].url} would not accept")
    restart(cluster.members[1], "trust", old, new)
    works(score, "cert from the new secret", with_both("cert", "shop", "--dir", shop), 'write on prefix "/shop/"')
    score.equal("ca.crt has both CAs", contents(shop)["ca.crt"].count(b"BEGIN CERTIFICATE"), 2)
    for member in cluster.members:
        restart(member, "swap", new, old)
        code, text = with_both("doctor", "-w", "json")
        score.check("the doctor finds nothing about security", code == 0 and not findings((code, text)), text)
    for member in cluster.members:
        restart(member, "drop", new)
    at = cluster.endpoints
    works(score, "the new secret is root", etcdctl(at, "user", "list", secret=new))
    fails(score, "the old one is not", etcdctl(at, "--trusted-secret-file", new, "user", "list", secret=old), "does not accept the certificate")
    pki.replace(stale + "/ca.crt", contents(shop)["ca.crt"])
    fails(score, "nor do its certificates count", etcdctl(at, "put", "/shop/a", "b", certs=stale), "does not accept the certificate")


Score("etcdctl_secret").run([credentials, long_commands, other_clusters, lost_handshake, passwords_on_the_wire,
                             certificates, switches, restore, recover, replacement])
