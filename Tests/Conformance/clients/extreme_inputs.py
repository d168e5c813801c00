"""Nothing from outside ends a process, now or at its next start: single requests, messages of other members, flags and variables at
the ends of their range. What `live_fuzzing.py` finds at random and was mended stays here by name.

usage: extreme_inputs.py [long] [part ...]    long: every number of every flag, from each of its three sources
"""
import concurrent.futures, re
from support.clusters import *
import urllib.error

need(OURS, "our etcd")
LONG = "long" in sys.argv
PEER_HEADS = {"X-Server-Version": VERSION, "X-Min-Cluster-Version": "3.0.0"}
BROKEN = re.compile(r"Fatal error|invariant broken|\*\*\* Signal|Illegal instruction|panic:")


def post(url, body, heads={}):
    """The status of the answer; 0 without one."""
    try:
        with urllib.request.urlopen(urllib.request.Request(url, body, heads), timeout=20) as reply:
            return reply.status
    except urllib.error.HTTPError as error:
        return error.code
    except OSError:
        return 0


def lives_on(score, name, server):
    """Whether the member serves, after a kill too."""
    try:
        server.get("/version")
        server.kill()
        server.start()
        client = Client(server.endpoint)
        client.call("KV/Put", key=b"k", value=b"v")
        client.close()
        score.check(name, True)
    except Exception as error:
        score.check(name, False, "%r\n%s" % (error, server.tail(5)))


def raft(kind, sender, to, term=None, **fields):
    made = message("Message")(type=kind, to=to, **fields)
    setattr(made, "from", sender)
    if term is not None:
        made.term = term
    return made.SerializeToString()


def alarm(score):
    """An alarm of no kind by nobody has no key to be kept under."""
    server = Server(OURS)
    score.equal("an alarm of no kind is answered", post(server.url + "/v3/maintenance/alarm", b'{"action":"ACTIVATE"}'), 200)
    lives_on(score, "a member after an alarm of no kind", server)
    server.kill()


def messages(score):
    """Messages that no member sends, to a member alone and to one of three."""
    server = Server(OURS)
    status = Client(server.endpoint).call("Maintenance/Status")
    own, cluster = status.header.member_id, "%x" % status.header.cluster_id
    raft_url = "http://127.0.0.1:%d/raft" % server.peer
    score.equal("a message that names no cluster is refused", post(raft_url, raft(8, 77, own, 9), PEER_HEADS), 412)
    heads = dict(PEER_HEADS, **{"X-Etcd-Cluster-ID": cluster})
    for term in (1 << 33, (1 << 64) - 1):
        post(raft_url, raft(8, 77, 0, term), heads)
        post(raft_url, raft(8, own, own, term), heads)
    lives_on(score, "a member after heartbeats of impossible terms", server)
    server.kill()
    three = Cluster([OURS] * 3, STEADY)
    leader = three.leader()
    ids = {member: member.member_id for member in three.members}
    heads["X-Etcd-Cluster-ID"] = "%x" % leader.status().header.cluster_id
    target = next(member for member in three.members if member is not leader)
    other = next(member for member in three.members if member not in (leader, target))
    url = "http://127.0.0.1:%d/raft" % target.peer
    change = message("ConfChange")(type=1, node_id=0).SerializeToString()
    for kind, data in [(0, b"\xff\xff"), (0, b"k1"), (1, b"\xff"), (1, change), (2, b""), (2, b"x")]:
        entry = message("Entry")(Type=kind, Data=data)
        post(url, raft(2, ids[other], ids[target], entries=[entry]), heads)
    term = leader.status().raftTerm
    for fields in ({"term": 1 << 40}, {"term": term, "commit": 1 << 60}, {"term": term, "commit": (1 << 64) - 1}):
        post(url, raft(8, ids[leader], ids[target], **fields), heads)
    snapshot = message("Message")(type=7, to=ids[target], term=term)
    setattr(snapshot, "from", ids[leader])
    snapshot.snapshot.metadata.index = (1 << 64) - 1
    snapshot.snapshot.metadata.term = term
    head = snapshot.SerializeToString()
    score.equal("a snapshot is refused where it comes without a store", post(url, head, heads), 400)
    score.equal("a snapshot of an impossible index is refused", post(url + "/snapshot", len(head).to_bytes(8, "big") + head, heads), 400)
    for member in three.members:
        member.kill()
    start_all(three.members)
    score.check("three members after entries and heartbeats that no member sends", three.is_equal())
    three.kill()


def quiet_entries(score):
    """Entries that change nothing in the store are entries all the same: the log may go only as far as the store says it has come."""
    server = Server(OURS, flags=["--enable-v2", "--snapshot-count", "20"])
    for number in range(50):
        post(server.url + "/v2/keys/a", b"value=%d" % number, {"Content-Type": "application/x-www-form-urlencoded"})
    lives_on(score, "a member after entries that are not for its store", server)
    server.kill()


def small_requests(score):
    """What a member needs for itself is not bounded by what clients may send."""
    server = Server(OURS, flags=["--max-request-bytes", "100"])
    client = Client(server.endpoint)
    score.equal("a small request passes", client.attempt("KV/Put", key=b"k", value=b"v")[0], "ok")
    score.equal("a larger one does not", client.attempt("KV/Put", key=b"k", value=b"v" * 100)[:2], ("error", 3))
    score.equal("the member has told its name", client.call("Cluster/MemberList").members[0].name, server.name)
    client.close()
    server.kill()


def moved_environment(score):
    """A preloaded library may move the environment on the stack, behind which Swift looks for the arguments."""
    source, library = scratch("preload") + ".c", scratch("preload") + ".so"
    with open(source, "w") as f:
        f.write("#include <stdlib.h>\n__attribute__((constructor)) static void begin(void) { setenv(\"MOVED\", \"1\", 1); }\n")
    if not shutil.which("cc") and not shutil.which("clang"):
        return print("SKIPPED: no C compiler")
    subprocess.check_call([shutil.which("cc") or shutil.which("clang"), "-shared", "-fPIC", "-o", library, source])
    place = scratch_folder("empty")
    for program, words in ((OURS, ["--version"]), (OURCTL, ["version"])):
        done = subprocess.run([program] + words, cwd=place, env=dict(os.environ, LD_PRELOAD=library), timeout=20,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        score.check("%s hears its arguments" % os.path.basename(program), "ersion: " in done.stdout and done.returncode == 0, done.stdout)
    score.equal("nothing is founded", os.listdir(place), [])


# MARK: Flags

NUMBERS = ["0", "-1", "1", "4294967295", "9223372036854775807", "18446744073709551615", "18446744073709551616"]
TIMES = ["0s", "-1s", "1ns", "2562047h47m16s", "9223372036854775807ns", "9223372036854775808ns"]


def numeric_flags(words):
    """Names of the flags whose default is a number or a time, and the values to try."""
    text = run([OURS] + words + ["--help"])[1]
    for name, value in re.findall(r"^ +--([a-z0-9-]+) '([^']*)'", text, re.M):
        if re.fullmatch(r"\d+", value):
            yield name, NUMBERS if LONG else NUMBERS[1::3] + NUMBERS[5:6]
        elif re.fullmatch(r"(\d+(h|m|s|ms))+", value):
            yield name, TIMES if LONG else TIMES[1::2]


def start_with(arguments, port, name, value, source):
    """Starts a process with one flag: what was wrong with how it went; empty for nothing. It either serves or ends with a sentence."""
    env = {key: text for key, text in os.environ.items() if not key.startswith("ETCD")}
    arguments = list(arguments)
    if source == "flag":
        arguments.append("--%s=%s" % (name, value))
    elif source == "variable":
        env["ETCD_" + name.upper().replace("-", "_")] = value
    else:
        # A file stands for all flags.
        path = scratch("config") + ".yml"
        with open(path, "w") as f:
            f.writelines("%s: %s\n" % (words[2:], text) for words, text in zip(arguments[1::2], arguments[2::2]) if words[2:] != name)
            f.write("%s: %s\n" % (name, value))
        arguments = [arguments[0], "--config-file", path]
    log = scratch("log")
    with open(log, "wb") as out:
        process = subprocess.Popen(arguments, stdout=out, stderr=out, env=env)
    end = time.time() + 60
    is_served = False
    while time.time() < end and process.poll() is None and not is_served:
        is_served = post("http://127.0.0.1:%d/v3/kv/put" % port, b'{"key":"aw=="}') != 0
        time.sleep(0.01)
    if is_served:
        time.sleep(0.2 if LONG else 0.05)
        if process.poll() is None:
            process.terminate()
    try:
        code = process.wait(20)
    except subprocess.TimeoutExpired:
        process.kill()
        code = process.wait()
        return "neither served nor ended"
    with open(log, encoding="utf-8", errors="replace") as f:
        text = f.read()
    if BROKEN.search(text) or code < 0 and not (is_served and code == -15) or code > 2:
        return "code %d: %s" % (code, text[-700:])
    return "" if is_served or text.strip() else "code %d without a word" % code


def flags(score):
    """Every number and time that a member, a proxy or a gateway can be told, at the ends of its range."""
    server = Server(OURS)
    cases = []

    def add(words, arguments, sources):
        for place, (name, values) in enumerate(numeric_flags(words)):
            for number, value in enumerate(values):
                for source in sources if LONG else [sources[(place + number) % len(sources)]]:
                    port = free_port()
                    cases.append((arguments(port, free_port()), port, name, value, source))
    local = "http://127.0.0.1:%d"
    sources = ["flag", "variable", "file"]
    add([], lambda port, peer: [OURS, "--data-dir", scratch("data"), "--listen-client-urls", local % port, "--advertise-client-urls",
                                local % port, "--listen-peer-urls", local % peer, "--initial-advertise-peer-urls", local % peer,
                                "--initial-cluster", "default=" + local % peer], sources)
    if LONG:
        add([], lambda port, peer: [OURS, "--proxy", "on", "--data-dir", scratch("data"), "--listen-client-urls", local % port,
                                    "--initial-cluster", "m=" + local % server.peer], sources)
    for words in (["gateway", "start"], ["grpc-proxy", "start"], ["proxy", "--share"]):
        add(words, lambda port, _: [OURS, *words, "--listen-addr", "127.0.0.1:%d" % port, "--endpoints", server.endpoint], ["flag"])
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        for case, problem in zip(cases, pool.map(lambda case: start_with(*case), cases)):
            arguments, _, name, value, source = case
            score.check("%s --%s=%s from a %s" % (arguments[1], name, value, source), not problem, problem)
    server.kill()


def tool(score):
    """Numbers of etcdctl."""
    server = Server(OURS)
    least, most = "-9223372036854775808", "9223372036854775807"
    hour = "2562047h47m16s"
    words = [["get", "k", "--limit=" + n] for n in (least, most)] + [["get", "k", "--rev=" + n] for n in (least, most)] + [
        ["lease", "grant", n] for n in (most, "9000000000", "0", "18446744073709551616")] + [["compaction", most], ["compaction", "--", least]] + [
        ["--command-timeout=" + t, "get", "k"] for t in (hour, "-1s", "0s", "1ns")] + [
        ["--%s=%s" % (flag, t), "get", "k"] for flag in ("dial-timeout", "keepalive-time", "keepalive-timeout") for t in (hour, "-1s", "0s", "1ns")] + [
        ["lock", "--ttl=" + n, "l" + n, "true"] for n in ("0", "-1", most)] + [
        ["put", "k", "v", "--lease=" + n] for n in ("7fffffffffffffff", "ffffffffffffffff", "-1")] + [
        ["lease", "timetolive", n] for n in ("7fffffffffffffff", "ffffffffffffffffff")] + [
        ["member", "remove", "ffffffffffffffff"], ["move-leader", "ffffffffffffffff"], ["space", "--limit=" + most], ["check", "perf", "--load=x"],
        ["endpoint", "hashkv", "--rev=" + most], ["endpoint", "hashkv", "--rev=" + least], ["snapshot", "status", "/dev/null"]]

    def one(arguments):
        try:
            code, out, err = run([OURCTL, "--endpoints", server.endpoint] + arguments, timeout=60, env={"ETCDCTL_API": "3"})
        except subprocess.TimeoutExpired:
            return "did not end"
        return "" if 0 <= code <= 128 and not BROKEN.search(out + err) else "code %d: %s" % (code, (out + err)[-500:])
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        for arguments, problem in zip(words, pool.map(one, words)):
            score.check("etcdctl " + " ".join(arguments), not problem, problem)
    server.kill()


def main():
    Score("extreme_inputs").run([alarm, messages, quiet_entries, small_requests, moved_environment, flags, tool], [a for a in sys.argv[1:] if a != "long"])


main()
