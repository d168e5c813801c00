"""Configurations, start scripts and clients that were written for etcd 3.5 to 3.7, and programs that run without /proc.

usage: deployments.py [part ...]
With GO_ETCD_37, the parts about JSON and downgrades check their expectations against Go etcd 3.7 too.
"""
import base64
import json
import os
import re
import signal
import socket
import urllib.error
import urllib.request
from pathlib import Path

from support.clusters import PATIENT_ETCDCTL, STEADY, Cluster, ClusterMember
from support.lib import IS_SANITIZED, OURCTL, OURS, OURUTL, ROOT, Client, Score, Server, free_port, message, need, run, scratch, until

need(OURS, "our etcd")
BINARIES: list[str] = [OURS] + [path for path in [os.environ.get("GO_ETCD_37")] if path]
WITHOUT_PROC: list[str] = ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs none /proc && exec "$@"', "-"]


def logs(server: Server, text: str) -> bool:
    return bool(until(lambda: text in Path(server.log).read_text()))


def post(server: Server, path: str, body: str) -> tuple[int, dict]:
    try:
        with urllib.request.urlopen(server.url + path, body.encode(), timeout=30) as reply:
            return reply.status, json.load(reply)
    except urllib.error.HTTPError as error:
        return error.code, json.load(error)


def check_config(*words: str, env: dict[str, str] | None = None, file: str | None = None) -> tuple[int, str]:
    """The exit code and all output of `--check-config`, with ports and a directory of the test's own."""
    url, peer = f"http://127.0.0.1:{free_port()}", f"http://127.0.0.1:{free_port()}"
    own = {"data-dir": scratch("data"), "listen-client-urls": url, "advertise-client-urls": url, "listen-peer-urls": peer}
    arguments = [f"--{name}={value}" for name, value in own.items()]
    if file is not None:
        arguments = ["--config-file", scratch("config")]
        Path(arguments[1]).write_text(file + "\n" + "".join(f"{name}: {value}\n" for name, value in own.items()))
    code, out, err = run([OURS, "--check-config", *arguments, *words], env=env)
    return code, out + err


def log_outputs(score: Score) -> None:
    """Outputs that only zap supports select it, whether a flag, a variable or the file names them."""
    first, second = scratch("log"), scratch("log")
    Server(OURS, flags=["--log-outputs", f"{first},{second}"])
    for path in (first, second):
        until(lambda: Path(path).read_text().count("\n") >= 3)
        score.check("a file gets JSON lines", all("level" in json.loads(line) for line in Path(path).read_text().splitlines()[:3] or ["{}"]))
    for outputs, logger in (([first], "zap"), (["systemd/journal"], "zap"), (["stdout", "stderr"], "zap"), (["stdout"], "capnslog")):
        text = ",".join(outputs)
        for source, (code, said) in (("flag", check_config("--log-outputs", text)), ("variable", check_config(env={"ETCD_LOG_OUTPUTS": text})),
                                     ("file", check_config(file="log-outputs: " + json.dumps(outputs)))):
            score.check(f"{text} as a {source} selects {logger}", code == 0 and re.search(rf"\blogger\b.*{logger}", said), said)
    score.equal("a named logger is not overridden", check_config("--logger", "capnslog", "--log-outputs", first)[0], 1)


def settings(score: Score) -> None:
    address = f"distributed-tracing-address=127.0.0.1:{free_port()}"
    for flag in (address, "experimental-distributed-tracing-sampling-rate=100", "distributed-tracing-instance-id=m1"):
        code, said = check_config("--" + flag)
        score.check(f"{flag} is accepted while tracing is off", code == 0, said)
        score.equal(f"{flag} with tracing on", check_config("--" + address, "--" + flag, "--enable-distributed-tracing")[0], 0)
    code, said = check_config(file="experimental-snapshot-catch-up-entries: 77")
    score.check("the file's own spelling of a key", code == 0 and re.search(r"catchup-entries.*77", said), said)
    for source, (code, said) in (("flag", check_config("--proxy", "READONLY")), ("variable", check_config(env={"ETCD_PROXY": "READONLY"})),
                                 ("file", check_config(file="proxy: READONLY"))):
        score.check(f"a wrong choice in a {source} names the right ones", code != 0 and "off, readonly, on" in said.splitlines()[-1], said)


def start_script(score: Score) -> None:
    """Bitnami's script starts the member and follows its log, without a timeout, until one of these texts appears."""
    for logger in ("capnslog", "zap"):
        cluster = Cluster([OURS] * 2, flags=["--logger", logger, "--warning-apply-duration", "1ns", *STEADY])
        first, second = cluster.members
        score.check(f"{logger}: a healthy member", logs(first, "established TCP streaming connection with remote peer"), first.tail())
        if logger == "capnslog":
            score.check("the plain log keeps the text of 3.4", logs(first, "established a TCP streaming connection with peer"), first.tail())
        first.call("KV/Put", key=b"a")
        score.check(f"{logger}: a slow request", logs(first, "apply request took too long"), first.tail())
        header = second.status().header
        stream = urllib.request.Request(f"{first.peer_url}/raft/stream/message/{header.member_id:x}", headers={
            "X-Server-Version": "3.7.0", "X-Etcd-Cluster-ID": f"{header.cluster_id:x}", "X-Raft-To": "1234"})
        for _ in range(3):
            try:
                urllib.request.urlopen(stream, timeout=30).close()
            except urllib.error.HTTPError as error:
                score.equal("a stream for another member is refused", error.code, 412)
        logs(first, "ignored streaming request; ID mismatch")
        score.equal(f"{logger}: another member ID, once", Path(first.log).read_text().count("ignored streaming request; ID mismatch"), 1)
        second.kill()
        stranger = ClusterMember(cluster, second.name, OURS, flags=["--initial-cluster-token", "other"])
        stranger.peer = second.peer
        stranger.start(wait=False)
        for text in ('"error":"cluster ID mismatch"', "request cluster ID mismatch"):
            score.check(f"{logger}: another cluster, {text}", logs(first, text), first.tail())
        stranger.kill()
        first.kill()
        score.check(f"{logger}: nothing fatal so far", '"level":"fatal"' not in Path(first.log).read_text(), first.tail())
        with socket.create_server(("127.0.0.1", first.peer)):
            score.equal("a start on a port that is in use fails", first.start(wait=False).process.wait(30), 1)
        score.check(f"{logger}: a failed start", logs(first, '"level":"fatal"'), first.tail())
        score.check(f"{logger}: the last line is the reason", "already in use" in first.tail(1), first.tail())
        score.check(f"{logger}: a restart", logs(first, "restarting local member"), first.tail())


def json_forms(score: Score) -> None:
    """The forms of proto3's JSON mapping, each checked by the value that the member read."""
    for binary in BINARIES:
        server = Server(binary)
        for key in (b"\xfb", b"\xfb\xff", b"\xfb\xff\xbf", b"abcd"):
            standard, safe = base64.b64encode(key).decode(), base64.urlsafe_b64encode(key).decode()
            post(server, "/v3/kv/put", json.dumps({"key": safe.rstrip("="), "value": standard.rstrip("=")}))
            for text in (standard, safe, standard.rstrip("="), safe.rstrip("=")):
                kvs = post(server, "/v3/kv/range", json.dumps({"key": text}))[1].get("kvs", [])
                score.equal(f"{binary}: key {text}", [(kv["key"], kv["value"]) for kv in kvs], [(standard, standard)])
        for text in ("Y", "YQ=", "+_8=", "YQ==YQ", "Y Q"):
            score.equal(f"{binary}: key {text} is refused", post(server, "/v3/kv/range", json.dumps({"key": text}))[0], 400)
        for text, number in (("10.0", 10), ("1.1e1", 11), ("120E-1", 12), ('"13.00"', 13), ('"1.4e+1"', 14), ("0.015e3", 15), ("-1.6e1", -16),
                             ("9007199254740993.0", 2**53 + 1), ("9.223372036854775807e18", 2**63 - 1), ("9.223372036854775808e18", None),
                             ("10.5", None), ("1e-1", None), ("1e999999999", None), ("1e99999999999999999999", None)):
            status, reply = post(server, "/v3/lease/grant", f'{{"TTL":6e1,"ID":{text}}}')
            score.equal(f"{binary}: ID {text}", (status, reply.get("ID")), (200, str(number)) if number else (400, None))
        last = post(server, "/v3/kv/range", '{"key":"AA","range_end":"AA","sort_order":2.0,"limit":1.0,"revision":0.0e9}')[1]
        score.equal(f"{binary}: an enum as 2.0", [kv["key"] for kv in last.get("kvs", [])], ["+/+/"])
        compare = '{"compare":[{"key":"YWJjZA","target":"VALUE","value":"YWJjZA","version":null,"lease":null}]}'
        score.equal(f"{binary}: null in a oneof sets nothing", post(server, "/v3/kv/txn", compare)[1].get("succeeded"), True)


def forced_twice(score: Score) -> None:
    """A start without --force-new-cluster makes the flag work again. A second process that is refused does not."""
    cluster = Cluster([OURS] * 2, STEADY)
    survivor = cluster.members[0]
    for attempt in (1, 2):
        survivor.call("KV/Put", key=b"%d" % attempt)
        cluster.kill()
        cluster.members, survivor.flags = [survivor], ["--force-new-cluster"]
        survivor.start(wait=False).wait_ready()
        score.equal(f"use {attempt} leaves one member", len(survivor.call("Cluster/MemberList").members), 1)
        score.equal("with all keys", survivor.call("KV/Range", key=b"0", range_end=b"9").count, attempt)
        survivor.flags = []
        run(survivor.arguments())
        score.check("a refused second process keeps the marker", os.path.exists(survivor.data + "/member/forced-new-cluster"))
        if attempt == 1:
            survivor.stop()
            survivor.start()
            cluster.add(OURS).wait_ready()


def downgrade_replies(score: Score) -> None:
    validate, enable, cancel = range(3)
    for binary in BINARIES:
        server = Server(binary, flags=["--preferred-cluster-version", "3.7"] if binary == OURS else [])

        def ask(action: int, version: str = "") -> str:
            answer = Client(server.endpoint).attempt("Maintenance/Downgrade", message("DowngradeRequest")(action=action, version=version))
            return answer[1].version if answer[0] == "ok" else answer[2]

        def reaches(version: str) -> bool:
            return bool(until(lambda: json.loads(server.get("/version"))["etcdcluster"] == version))

        score.check(f"{binary}: starts at 3.7", reaches("3.7.0"))
        score.equal(f"{binary}: validate", ask(validate, "3.6"), "3.7")
        score.equal(f"{binary}: cancel without a downgrade", ask(cancel), "3.7")
        score.check(f"{binary}: enable", ask(enable, "3.6") in ("3.7", "3.6") and reaches("3.6.0"))
        score.equal(f"{binary}: enable again", ask(enable, "3.6"), "etcdserver: invalid downgrade target version")


def range_metric(score: Score) -> None:
    server = Server(OURS)
    counts = 'etcd_server_range_duration_seconds_count{success="%s"}'
    before = server.metric(counts % "true")
    for revision in (0, 0, 99):
        post(server, "/v3/kv/range", json.dumps({"key": "YQ==", "revision": revision}))
    score.equal("ranges by success", (server.metric(counts % "true") - before, server.metric(counts % "false")), (2, 1))


class ServerWithoutProc(Server):
    def arguments(self) -> list[str]:
        return WITHOUT_PROC + super().arguments()


def without_proc(score: Score) -> None:
    if IS_SANITIZED:
        # SKIPPED would tell the release check to repeat the stage, but no machine can run this case.
        return print("left out: AddressSanitizer cannot locate the stack without /proc")
    if run(WITHOUT_PROC + ["true"])[0] != 0:
        return print("SKIPPED: hiding /proc needs the permission to create a mount namespace")
    server, saved = ServerWithoutProc(OURS, flags=["--enable-pprof"]), scratch("snapshot")
    ctl = WITHOUT_PROC + [OURCTL, "--endpoints", server.endpoint, "--dial-timeout=20s", "--command-timeout=20s"]
    score.equal("etcdctl writes", run(ctl + ["put", "a", ""])[:2], (0, "OK\n"))
    score.equal("etcdctl saves a snapshot", (run(ctl + ["snapshot", "save", saved])[0], os.path.exists(saved)), (0, True))
    score.check("etcdutl reads it", "totalKey" in run(WITHOUT_PROC + [OURUTL, "snapshot", "status", saved, "-w", "json"])[1])
    score.check("etcdutl fails on a missing file", run(WITHOUT_PROC + [OURUTL, "snapshot", "status", scratch("missing")])[0] != 0)
    score.check("open descriptors are counted", server.metric("process_open_fds") > 3)
    score.check("unknown memory use is not reported as zero", not re.search(r"^process_resident_memory_bytes ", server.get("/metrics"), re.M))
    try:
        score.check("a profile fails instead of being empty", False, server.get("/debug/pprof/goroutine"))
    except urllib.error.HTTPError as error:
        score.equal("a profile fails instead of being empty", error.code, 500)

    def sockets() -> set[str]:
        """The inodes of the sockets that listen on the client port."""
        rows = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()[1:]]
        return {row[9] for row in rows if row[1].endswith(f":{server.client:04X}") and row[3] == "0A"}

    # A read of /proc/net/tcp skips rows while other processes close sockets.
    before = until(sockets)
    server.process.send_signal(signal.SIGUSR2)
    score.check("SIGUSR2 starts the program again", logs(server, "restarting member"), server.tail())
    server.wait_ready()
    score.equal("and keeps the listening socket", until(sockets), before)


def local_cluster(score: Score) -> None:
    """`make cluster` starts again after authentication was enabled. Its ports are fixed, so it gets its own network namespace."""
    if run(["unshare", "--net", "true"])[0] != 0:
        return print("SKIPPED: `make cluster` needs the permission to create a network namespace")
    directory = Path(scratch("cluster"))
    (directory / "bin").mkdir(parents=True)
    (directory / "bin/etcd").symlink_to(os.path.abspath(OURS))
    (directory / "bin/etcdctl").symlink_to(os.path.abspath(OURCTL))
    writes = ["bin/etcdctl --endpoints 127.0.0.1:12379 " + words
              for words in ("put greeting hello", "user add root:secret", "user grant-role root root", "auth enable")]
    script = """cd "$1" && ip link set lo up || exit
        for commands in "$3" ""; do
          : > log
          bash "$2/configs/cluster/start.sh" >> log 2>&1 &
          for _ in $(seq 300); do grep -q Ctrl-C log && echo started && break; sleep 0.2; done
          bash -e -c "$commands" > /dev/null && bin/etcdctl --user root:secret get greeting --print-value-only
          kill $! && wait
        done"""
    _, out, err = run(["unshare", "--net", "bash", "-c", script, "-", str(directory), ROOT, "\n".join(writes)], timeout=200, env=PATIENT_ETCDCTL)
    score.check("both starts finish, and root reads through the readonly proxy", out.split() == ["started", "hello"] * 2, out + err)


if __name__ == "__main__":
    Score("deployments").run([log_outputs, settings, start_script, json_forms, forced_twice, downgrade_replies, range_metric, without_proc,
                              local_cluster])
