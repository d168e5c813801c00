"""Addresses, sizes and names as people write them, and the defaults of unit files.

usage: flag_values.py [part ...]
"""
import os
import re
import socket
import subprocess

from support.pki import make, root
from support.clusters import PATIENT_ETCDCTL, Cluster
from support.fronts import FrontProcess, etcd_proxy, fetch, proxy
from support.lib import OURCTL, OURS, ROOT, Score, Server, free_port, run, scratch, scratch_folder, until


def reaches(endpoint):
    return run([OURCTL, "--endpoints", endpoint, "put", "a", "b"], env=PATIENT_ETCDCTL)[:2] == (0, "OK\n")


def ipv6(score):
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        return print("SKIPPED: the loopback has no IPv6")
    for urls in ("http://0.0.0.0:PORT", "http://0.0.0.0:PORT,http://[::1]:PORT", "http://127.0.0.1:PORT,http://[::1%25lo]:PORT"):
        port = free_port()
        Server(OURS, flags=["--listen-client-urls", urls.replace("PORT", str(port))], wait=False)
        for host in ("127.0.0.1", "[::1]", "http://[::1%25lo]", "[::1%lo]"):
            score.check("%s is reached at %s" % (urls, host), reaches("%s:%d" % (host, port)))
    for command in ("gateway", "grpc-proxy"):
        front = free_port()
        FrontProcess([OURS, command, "start", "--listen-addr", "0.0.0.0:%d" % front, "--endpoints", "http://[::1%%25lo]:%d" % port], front)
        score.check(command, reaches("[::1]:%d" % front))


def words(score):
    member = Server(OURS, env=dict(os.environ, ETCD_QUOTA_BACKEND_BYTES="8GB"))
    score.equal("a size with a unit", member.metric("etcd_server_quota_backend_bytes"), 8e9)
    for form in ('"{0}"', '"{0},{0}"', '"{0}","http://{0}"'):
        score.check("endpoints as " + form, reaches(form.format(proxy(OURS, form.format(member.endpoint)).endpoint)))
    with socket.create_connection(("127.0.0.1", member.client), 30) as connection:
        connection.sendall(b"GET /version HTTP/1.0\n\n\n")
        score.check("bare line feeds", b" 200 " in connection.recv(100))
    path = scratch("socket")
    Server(OURS, flags=["--listen-client-urls", "unix://" + path], wait=False)
    score.check("the path of a socket", reaches("unix://" + path))
    code = Server(OURS, flags=["--listen-client-urls", "unix://" + member.log], wait=False).process.wait(20)
    score.check("a file at such a path stays", code == 1 and member.tail(), code)


def common_name(score):
    authority = root()
    made, flags = make("/CN=Example, Inc.", authority), ["--peer-client-cert-auth", "--peer-cert-allowed-cn", "Example, Inc."]
    for flag, content in (("cert", made.pem), ("key", made.key_pem()), ("trusted-ca", authority.pem)):
        flags += ["--peer-%s-file" % flag, scratch(flag)]
        with open(flags[-1], "wb") as file:
            file.write(content)
    score.check("a name with a comma", Cluster([OURS] * 2, flags, peer_scheme="https").is_equal())


def units(score):
    top = scratch_folder("root")
    with open(os.path.join(ROOT, "systemd", "etcd.service")) as file:
        unit = dict(re.findall(r"^Environment=(\w+)=(.*)$", file.read().replace("/var/", top + "/"), re.M))

    def chosen(*flags, **settings):
        done = subprocess.run([OURS, "--check-config", *flags], cwd=top, env=dict(unit, ETCD_NAME="m", **settings), capture_output=True, text=True)
        return re.findall(r'^data-dir = "(.*)"', done.stdout, re.M)
    score.equal("a new member", chosen(), [unit["ETCD_DATA_DIR"]])
    os.makedirs(top + "/m.etcd/member")
    score.equal("data of a unit that named no directory", chosen(), ["m.etcd"])
    score.equal("a drop-in with the flag", chosen("--data-dir", "flag"), ["flag"])
    score.equal("a settings file", chosen(ETCD_DATA_DIR="file"), ["file"])
    score.equal("both are a conflict", chosen("--data-dir", "flag", ETCD_DATA_DIR="file"), [])
    os.makedirs(unit["ETCD_DATA_DIR"] + "/member")
    score.equal("data in both places", chosen(), [unit["ETCD_DATA_DIR"]])


def passwords(score):
    member = Server(OURS, flags=["--enable-pprof", "--discovery-user=alice:sesame"])
    for path in ("/debug/vars", "/debug/pprof/cmdline"):
        shown = fetch(member.url + path)[1]
        score.check(path + " redacts passwords", "alice:***" in shown and "sesame" not in shown, shown)
    front = etcd_proxy(member.endpoint, "--enable-pprof", "--mirror=all", "--mirror-user", "bob:sesame")
    shown = fetch("http://%s/debug/pprof/cmdline" % front.endpoint)[1]
    score.check("so does a proxy", "bob:***" in shown and "sesame" not in shown, shown)
    member = Server(OURS, env=dict(os.environ, ETCD_DISCOVERY_PASSWORD="sesame"))
    until(lambda: "ready to serve" in member.tail(200))
    log = member.tail(200)
    score.check("so does the log", "ETCD_DISCOVERY_PASSWORD=***" in log and "sesame" not in log, log)


Score("flag_values").run([passwords, ipv6, words, common_name, units])
