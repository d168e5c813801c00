"""The checks of `etcdctl register`, and its key through restores, slow members and new passwords.

usage: registrations.py [part ...]
"""
import contextlib
import os
import pathlib
import shutil
import signal
import socket
import ssl
import threading
import time

from support import certified, pki
from support.clusters import Cluster
from support.fronts import FrontProcess
from support.lib import OURCTL, OURS, OURUTL, Client, Score, Server, free_port, resident, run, scratch, until

score = Score("registrations")
OK = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"


def failing(status, body=b""):
    return b"HTTP/1.1 %d No\r\nContent-Length: %d\r\n\r\n%s" % (status, len(body), body)


class Service:
    """Sends `once`, one reply for each request, and then always `reply`. None stands for no reply."""

    def __init__(self, reply=OK, host="127.0.0.1", tls=None):
        self.reply, self.once, self.requests, self.tls, self.port = reply, [], [], tls, free_port()
        self.listener = socket.create_server((host, self.port), family=socket.AF_INET6 if ":" in host else socket.AF_INET)
        self.url = f"http://127.0.0.1:{self.port}/"
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=(self.listener.accept()[0],), daemon=True).start()

    def serve(self, connection):
        with contextlib.suppress(OSError), self.tls.wrap_socket(connection, server_side=True) if self.tls else connection as stream:
            self.requests.append(stream.recv(65536))
            reply = self.once.pop(0) if self.once else self.reply
            if reply is None:
                stream.recv(1)
            else:
                stream.sendall(reply)
                if self.tls:
                    stream.unwrap()

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def await_requests(self, count):
        wanted = len(self.requests) + count
        assert until(lambda: len(self.requests) >= wanted, 40 + 3 * count)


def register(endpoints, key, *words, env=None):
    return FrontProcess([OURCTL, "--endpoints", endpoints, "register", key, "here", *words], 0, env=env, wait=False)


def entry(member, key):
    client = Client(member.endpoint)
    reply = client.attempt("KV/Range", key=key.encode(), timeout=2)
    client.close()
    return reply[1].kvs[0] if reply[0] == "ok" and reply[1].kvs else None


def logs(name, registrar, text):
    score.check(name, until(lambda: text in registrar.text()), registrar.tail())


def file_with(content):
    path = pathlib.Path(scratch("file"))
    path.write_bytes(content)
    return path


def pages():
    member, large, proxy = Server(OURS), b"x" * 40_000_000, Service(failing(502))
    replies = {
        "a large page": b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(large), large),
        "HTTP/1.0 without a length": b"HTTP/1.0 200 OK\r\n\r\nok",
        "chunks": b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n",
        "bare line feeds and no reason": b"HTTP/1.1 204\nA: b\n\n",
        "early hints and a long header": b"HTTP/1.1 103 Hints\r\n\r\nHTTP/1.1 200 OK\r\nA: %s\r\n\r\n" % (b"x" * 80_000)}
    urls, private = {name: Service(reply).url for name, reply in replies.items()}, Service()
    urls["a name, credentials and a query"] = f"http://me:se%2Fcret@localhost:{private.port}?full=1"
    with contextlib.suppress(OSError):
        urls["IPv6"] = f"http://[::1]:{Service(host='::1').port}/"
    for name, url in urls.items():
        registrar = register(member.endpoint, name, "--check", url, "--ttl=1m", env={"http_proxy": proxy.url, "ALL_PROXY": proxy.url})
        logs(f"a check accepts {name}", registrar, f'registered "{name}"')
        registrar.kill()
    score.check("the credentials and the query are sent", b"Basic bWU6c2UvY3JldA==" in private.requests[0] and b"/?full=1" in private.requests[0])
    score.equal("no proxy is asked", proxy.requests, [])
    for reply, reason in ((OK[:-1], "1 bytes remaining"), (failing(503, large), "status 503"),
                          (b"HTTP/1.1 302 Found\r\nLocation: /login\r\n\r\n", 'not followed: "/login"')):
        registrar = register(member.endpoint, "k", "--check", Service(reply).url, "--ttl=1m")
        logs(f"a check fails with {reason}", registrar, reason)
        registrar.kill()


def private_ca():
    member, tls, other = Server(OURS), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), pki.root("/CN=another CA")
    tls.load_cert_chain(certified.pair("service"))
    url, trusted = f"https://localhost:{Service(tls=tls).port}/", file_with(other.pem)
    logs("an unknown CA is named", register(member.endpoint, "a", "--check", url), "--check-cacert")
    logs("the system's CAs are trusted", register(member.endpoint, "b", "--check", url, env={"SSL_CERT_FILE": certified.CA}), 'registered "b"')
    registrar = register(member.endpoint, "c", "--check", url, f"--check-cacert={trusted}", env={"SSL_CERT_FILE": certified.CA})
    logs("but not beside --check-cacert", registrar, "SSL certificate")
    trusted.write_bytes(certified.AUTHORITY.pem)
    logs("a new CA needs no restart", registrar, 'registered "c"')


def reasons():
    member, service = Server(OURS), Service()
    registrar = register(member.endpoint, "k", "--check", service.url.replace("//", "//me:secret@") + "?token=secret", "--ttl=8s")
    first = until(lambda: entry(member, "k"))
    service.once = [None]
    logs("a slow reply is logged", registrar, "no complete response within 2s")
    service.await_requests(1)
    score.equal("and changes nothing", entry(member, "k"), first)
    service.reply = failing(503, b"the disk is full")
    score.check("two failures remove the key", until(lambda: not entry(member, "k")), registrar.tail())
    logs("the reason is logged", registrar, 'the check fails: status 503: "the disk is full"')
    service.close()
    logs("and the next one", registrar, "the check fails: Failed to connect")
    score.check("without secrets", "secret" not in registrar.text(), registrar.tail())


def other_kinds():
    member, service, state, child = Server(OURS), Service(), file_with(b"true"), file_with(b"")
    tcp = register(member.endpoint, "tcp", "--check", f"tcp://localhost:{service.port}", "--check-failures=1")
    command = register(member.endpoint, "command", "--check", f". {state}", "--check-failures=1", "--ttl=8s")
    score.check("both pass", until(lambda: entry(member, "tcp") and entry(member, "command")), tcp.tail() + command.tail())
    service.close()
    state.write_text(f"echo waiting; sleep 100 & echo $! >> {child}; wait")
    logs("a closed port fails", tcp, "connection refused")
    logs("a command that hangs fails", command, 'did not finish within 2s, and was killed: "waiting"')
    score.check("both keys go", until(lambda: not entry(member, "tcp") and not entry(member, "command")))
    score.check("its child is gone", until(lambda: not os.path.exists(f"/proc/{child.read_text().split()[0]}")))
    state.write_text("echo no database >&2; exit 3")
    logs("its output is logged", command, 'exit status 3: "no database"')


def restores():
    member, state, snapshot = Server(OURS), file_with(b"true"), scratch("snapshot")
    for _ in range(20):
        Client(member.endpoint).call("KV/Put", key=b"other")
    registrar = register(member.endpoint, "k", "--check", f". {state}", "--ttl=10m")
    saved = until(lambda: entry(member, "k"))
    assert run([OURCTL, "--endpoints", member.endpoint, "snapshot", "save", snapshot])[0] == 0

    def come_back(restored):
        member.kill()
        shutil.rmtree(member.data)
        if restored:
            assert run([OURUTL, "snapshot", "restore", snapshot, "--data-dir", member.data])[0] == 0
        member.start()
    come_back(restored=False)
    score.check("the key returns to an empty cluster", until(lambda: entry(member, "k")), registrar.tail())
    come_back(restored=True)
    score.check("a restored key gets a lease that is renewed", until(lambda: (entry(member, "k") or saved).lease != saved.lease), registrar.tail())
    Client(member.endpoint).call("Lease/LeaseRevoke", ID=entry(member, "k").lease)
    score.check("it returns after a lost lease", until(lambda: entry(member, "k")), registrar.tail())
    state.write_text("false")
    assert until(lambda: not entry(member, "k")), registrar.tail()
    come_back(restored=True)
    score.check("a restore does not list a failing service", until(lambda: not entry(member, "k")), registrar.tail())


def rotated_password():
    member, password = Server(OURS), file_with(b"old\n")

    def ctl(*words, input=None):
        status, output, errors = run([OURCTL, "--endpoints", member.endpoint, *words], input=input)
        assert status == 0, errors
        return output
    for words in ("user add root:pw", "user grant-role root root", "user add app:old", "role add app", "role grant-permission app readwrite k",
                  "user grant-role app app", "auth enable"):
        ctl(*words.split())

    def lease():
        return [line for line in ctl("--user=root:pw", "get", "k", "-w", "fields").splitlines() if "Lease" in line]
    registrar = register(member.endpoint, "k", "--user=app", f"--password-file={password}", "--ttl=6s")
    first = until(lease)
    password.write_text("new\n")
    ctl("--user=root:pw", "user", "passwd", "app", "--interactive=false", input="new\n")
    score.check("the key outlasts a rotation", not until(lambda: lease() != first, 9), registrar.tail())
    ctl("--user=root:pw", "user", "passwd", "app", "--interactive=false", input="late\n")
    logs("an outdated file is reported", registrar, "authentication failed")
    ctl("--user=root:pw", "del", "k")
    password.write_text("late\n")
    score.check("the key returns when the file is updated", until(lease), registrar.tail())
    score.equal("a stop removes it", (registrar.stop(), lease())[1], [])


def frozen_members():
    cluster = Cluster([OURS] * 3)
    leader = cluster.leader()
    registrar = register(cluster.endpoints, "k", "--ttl=6s")
    first = until(lambda: entry(leader, "k"))
    for member in [each for each in cluster.members if each is not leader] + [leader]:
        member.process.send_signal(signal.SIGSTOP)
        time.sleep(9)
        member.process.send_signal(signal.SIGCONT)
        score.equal(f"the key outlasts a freeze of {member.name}", until(lambda: entry(leader, "k"), 10), first)
    for member in cluster.members:
        member.process.send_signal(signal.SIGSTOP)
    registrar.process.terminate()
    score.equal("a frozen cluster does not prevent a stop", registrar.process.wait(10), 0)
    logs("the log says so", registrar, "cannot unregister")


def late_removal():
    member = Server(OURS)
    registrar = register(member.endpoint, "k", "--ttl=10m")
    assert until(lambda: entry(member, "k"))
    member.kill()
    registrar.process.terminate()
    member.start()
    registrar.process.wait(10)
    score.check("the log is true", ("cannot unregister" in registrar.text()) or not entry(member, "k"), registrar.tail())
    score.budget("a short outage does not leave the key behind", not entry(member, "k"), registrar.tail())


def no_growth():
    member, tls = Server(OURS), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certified.pair("service"))
    plain, secure, flapping = Service(), Service(tls=tls), Service()
    flapping.once = [OK, failing(500), b"garbage", None] * 100
    checks = [[plain.url], [f"https://localhost:{secure.port}/", f"--check-cacert={certified.CA}"], [flapping.url], [f"tcp://localhost:{Service().port}"],
              [f"tcp://127.0.0.1:{free_port()}"], ["date; false"], ["sleep 100"]]
    registrars = [register(member.endpoint, f"k{number}", "--ttl=2s", "--check", *words, env={"SSL_CERT_DIR": "/etc/ssl/certs"})
                  for number, words in enumerate(checks)]

    def usage(registrar):
        """The least of several samples leaves out a check that is running."""
        samples = []
        for _ in range(25):
            samples.append([len(os.listdir(f"/proc/{registrar.process.pid}/{folder}")) for folder in ("fd", "task")])
            time.sleep(0.1)
        return min(samples), resident(registrar.process.pid, "RssAnon")
    plain.await_requests(15)
    before = [usage(each) for each in registrars]
    plain.await_requests(60)
    for words, registrar, (counts, memory) in zip(checks, registrars, before):
        later_counts, later_memory = usage(registrar)
        score.equal(f"descriptors and threads with {words[0]}", later_counts, counts)
        score.memory(f"memory with {words[0]}", later_memory < memory + 0.25, (memory, later_memory))
    score.check("changing output does not flood the log", len(registrars[5].text().splitlines()) < 12, registrars[5].tail())


score.run([pages, private_ca, reasons, other_kinds, restores, rotated_password, frozen_members, late_removal, no_growth])
