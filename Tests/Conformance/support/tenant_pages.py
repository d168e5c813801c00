"""Servers for the tests of the tools that read /proxy/tenants."""
import contextlib
import http.server
import json
import mimetypes
import pathlib
import threading

from support.fronts import etcd_proxy
from support.lib import OURCTL, OURS, ROOT, Server, free_port, run, scratch, started, until
from support.pki_files import certificate_files

WEB = pathlib.Path(ROOT, "Sources/Member/API/Console/Web")


def tenant(name, **fields):
    numbers = "bytes maxBytes keys maxKeys leases maxLeases watches maxWatches writeBytesPerSecond compactedRevision queued requests delayed rejected"
    return {"name": name, "prefix": f"/{name}/", "sameKeysAs": "", "isReadOnly": False, "users": [name + "-user"], "isMeasured": True,
            **dict.fromkeys(numbers.split(), 0), **fields}


BLUE = tenant("blue", bytes=1_900_000_000, maxBytes=2 << 30, keys=1200, maxKeys=500_000, leases=7, watches=40, maxWatches=100,
              writeBytesPerSecond=5 << 20, requests=900, rejected=3, compactedRevision=80)


class TenantPage(http.server.ThreadingHTTPServer):
    """Serves the console's files, and `reply` at /proxy/tenants. It provides the states that are costly to reach with a real proxy."""

    def __init__(self, *tenants):
        super().__init__(("127.0.0.1", free_port()), Handler)
        self.url = "http://127.0.0.1:%d" % self.server_port
        self.list(*tenants)
        self.may_reply = threading.Event()
        self.may_reply.set()
        threading.Thread(target=self.serve_forever, args=[0.05], daemon=True).start()
        started(self)

    def list(self, *tenants, problem=""):
        self.reply = 200, {"revision": 90, "compactedRevision": 70, "problem": problem, "tenants": list(tenants)}

    def kill(self):
        self.shutdown()
        self.server_close()


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        file = WEB / (self.path.rpartition("/")[2] or "index.html")
        if self.path == "/proxy/tenants":
            self.server.may_reply.wait(60)
            self.send(self.server.reply[0], "application/json", json.dumps(self.server.reply[1]).encode())
        elif file.is_file():
            self.send(200, mimetypes.guess_type(file)[0], file.read_bytes())
        else:
            self.send(403, "text/plain", b"Forbidden")

    def send(self, status, kind, body):
        self.send_response(status)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        # The console's probe reads only the headers.
        with contextlib.suppress(ConnectionError):
            self.wfile.write(body)

    def log_message(self, *_):
        pass


def proxy_with_users():
    """A real proxy without TLS for its clients, with the tenants blue and green. Each user's password is `pass`."""
    files, tenants = certificate_files("/CN=proxy"), pathlib.Path(scratch("tenants"))
    tls = ["--cacert", files["ca"], "--cert", files["cert"], "--key", files["key"]]

    class Secure(Server):
        url = property(lambda self: "https://" + self.endpoint)

    member = Secure(OURS, wait=False, flags=["--cert-file", files["cert"], "--key-file", files["key"], "--trusted-ca-file", files["ca"],
                                            "--client-cert-auth", "--identity-proxies=proxy", "--bcrypt-cost=4"])
    ctl = [OURCTL, "--endpoints", member.url, *tls]
    assert until(lambda: run([*ctl, "put", "/blue/color", "navy"])[0] == 0)
    for words in ("user add root:pass", "user grant-role root root", "user add stranger:pass", "user add ann:pass", "role add blue",
                  "role grant-permission blue readwrite /blue/ --prefix", "user grant-role ann blue", "auth enable"):
        assert run(ctl + words.split())[0] == 0, words
    tenants.write_text("tenants:\n- {name: blue, users: [ann], prefix: /blue/, max-keys: 4}\n- {name: green, users: [bob], prefix: /green/}\n")
    return etcd_proxy(member.url, *tls, f"--tenants-file={tenants}")
