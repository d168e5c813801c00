"""What every conformance script shares: servers started on loopback, a gRPC client made from our own
.proto files, and plain assertions that name what differed.

The client is gRPC's C core (Debian's python3-grpcio), so nothing of ours speaks on both ends of the wire.
Run with /usr/bin/python3.
"""
import atexit, faulthandler, fcntl, functools, importlib, json, os, random, re, shutil, signal, socket, struct, subprocess, sys, tempfile, threading, time, traceback, urllib.request
from support import originals

HERE = os.path.dirname(os.path.realpath(__file__))
ROOT = originals.ROOT
OURS = os.environ.get("SWIFT_ETCD", os.path.join(ROOT, "bin", "etcd"))
OURCTL = os.environ.get("SWIFT_ETCDCTL", os.path.join(ROOT, "bin", "etcdctl"))
OURUTL = os.environ.get("SWIFT_ETCDUTL", os.path.join(os.path.dirname(OURCTL), "etcdutl"))
GO, GOCTL = originals.GO_34["GO_ETCD"], originals.GO_34["GO_ETCDCTL"]
os.environ["PATH"] = os.pathsep.join(dict.fromkeys(os.get_exec_path() + originals.PATH))
# The release of etcd that ours are to clients and peers.
with open(os.path.join(ROOT, "Sources", "Common", "Core", "Base", "Base.swift")) as _source:
    VERSION = re.search(r'let etcdVersion = "(.*)"', _source.read())[1]
# Go etcd 3.5. Call `need_newer` before the first use.
NEWER, NEWERCTL, NEWERUTL = originals.ETCD, originals.ETCDCTL, originals.ETCDUTL

# Set by `run.py --budgets`, which runs one case at a time.
IS_BENCHMARK = bool(os.environ.get("CONFORMANCE_BUDGETS"))
# Set by `run.py --sanitized`. A sanitizer replaces the allocator, ignores mlock, and needs several times the memory.
IS_SANITIZED = bool(os.environ.get("CONFORMANCE_SANITIZED"))
# After this time, the timers of an idle process have fired, and have made their code resident again.
SETTLING_SECONDS = 12

_scratch = tempfile.mkdtemp(prefix="etcd-conformance-")
_running = []
# Every process with a log, in the order of their starts: a failure shows the ends of the logs that grew last.
_logged = []
_CRASH = re.compile(r"Fatal error|invariant broken|\*\*\* Signal|Sanitizer:|^panic:")


@atexit.register
def _end():
    for server in list(_running):
        server.kill()
    # A file system that is still mounted here can be shared with other scenarios and the host, as the cgroup hierarchy is.
    subprocess.run(["/bin/rm", "-rf", "--one-file-system", _scratch], stderr=subprocess.DEVNULL)


# A crash in one of Python's native modules would otherwise leave no trace.
faulthandler.enable()
signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
# Run in the background, a shell has these ignored, and so would every program that is to be interrupted here.
signal.signal(signal.SIGINT, signal.default_int_handler)
signal.signal(signal.SIGHUP, signal.SIG_DFL)


def scratch(name):
    """A path for a fresh file or directory that goes away with the run."""
    return os.path.join(_scratch, "%s-%d" % (name, random.SystemRandom().randrange(1 << 40)))


def scratch_folder(name):
    path = scratch(name)
    os.mkdir(path)
    return path


# The kernel picks local ports of outgoing connections from `ip_local_port_range`, by default from 32768 on. A port from there may be taken
# between its choice and the start of the server that is to have it. These are below, and clear of etcd's own 2379 and 2380.
PORTS = range(10000, 32000)
PORTS_A_BLOCK = 50
_free_ports = iter(())
_port_locks = []
_choosing_port = threading.Lock()


def _claim_ports():
    """The ports of a block that no other process has. The lock lasts as long as this process."""
    where = os.path.join(tempfile.gettempdir(), "etcd-conformance-ports-%d" % os.getuid())
    os.makedirs(where, exist_ok=True)
    blocks = list(range(PORTS.start, PORTS.stop, PORTS_A_BLOCK))
    random.SystemRandom().shuffle(blocks)
    for first in blocks:
        lock = open(os.path.join(where, str(first)), "w")
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            lock.close()
            continue
        _port_locks.append(lock)
        return iter(range(first, first + PORTS_A_BLOCK))
    raise AssertionError("every block of ports in %s is locked" % where)


def free_port():
    """A port that nobody has now, and that is given to no other caller of any script."""
    global _free_ports
    with _choosing_port:
        while True:
            for port in _free_ports:
                with socket.socket() as s:
                    try:
                        s.bind(("", port))
                        return port
                    except OSError:
                        pass
            _free_ports = _claim_ports()


def started(server):
    """Ends the server with the script, and shows its log when a check fails."""
    _running.append(server)
    if hasattr(server, "log") and server not in _logged:
        _logged.append(server)


def tail_of_log(path, lines):
    """The last lines of a log. After a crash they begin with the fatal message, which a backtrace would otherwise push out."""
    with open(path, "rb") as f:
        f.seek(max(0, os.path.getsize(path) - (1 << 20)))
        recent = f.read().decode("utf-8", "replace").splitlines()
    start = max(0, len(recent) - lines)
    crash = next((number for number in range(start) if _CRASH.search(recent[number])), start)
    end = min(start, crash + 40)
    return recent[crash:end] + (["..."] if end < start else []) + recent[start:]


def ends_of_logs(seen, logs=3, lines=8):
    """The last lines of the logs written to last, and of those with a crash. `seen` keeps their sizes: an unchanged log is not shown again."""
    grown = []
    for server in _logged:
        try:
            state = os.stat(server.log)
        except OSError:
            continue
        if state.st_size > seen.get(server.log, 0):
            grown.append((state.st_mtime, state.st_size, server))
    grown.sort(key=lambda each: each[0])
    out = []
    crashed = [each for each in grown[:-logs] if any(map(_CRASH.search, tail_of_log(each[2].log, lines)))]
    for _, size, server in crashed + grown[-logs:]:
        seen[server.log] = size
        command = " ".join(map(str, server.process.args)) if server.process else "not started"
        out.append("   --- end of the log of: %s" % command[:160])
        out += ["   | " + line[:300] for line in tail_of_log(server.log, lines)]
    return "\n".join(out)


def need(path, what):
    """Skips the whole script with a notice when a test peer is missing."""
    if not os.path.exists(path):
        print("SKIPPED: %s is missing (%s)" % (what, path))
        sys.exit(0)


def need_newer():
    """Fetches Go etcd 3.5 if it is missing; skips the whole script with the reason if that fails."""
    try:
        originals.fetched()
    except originals.Missing as missing:
        print("SKIPPED: " + str(missing).replace("\n", " "))
        sys.exit(0)


@functools.lru_cache
def release(program):
    """The release of an `etcd`, ours or Go's, as "3.5"."""
    return re.search(r"etcd Version: (\d+\.\d+)\.", run([program, "--version"])[1])[1]


def gateway_status(server, status):
    """Debian's 3.4 is built with a library that answers 412 for FailedPrecondition. Etcd's own releases answer 400."""
    return 400 if status == 412 and server.binary != OURS else status


def resident(pid, kind="VmRSS"):
    """Resident memory in MiB. The kind "RssAnon" leaves out the pages of files, such as the program's code."""
    with open("/proc/%d/status" % pid) as f:
        return int([line for line in f if line.startswith(kind)][0].split()[1]) / 1024


def cpu(pid):
    """The CPU time of a process so far, in seconds."""
    with open("/proc/%d/stat" % pid) as f:
        fields = f.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def thread_times(pid):
    """(name, seconds on a processor so far) of each thread, the first as "loop"."""
    times = []
    for thread in sorted(os.listdir("/proc/%d/task" % pid), key=int):
        place = "/proc/%d/task/%s/" % (pid, thread)
        try:
            with open(place + "comm") as name, open(place + "schedstat") as stat:
                times.append(("loop" if int(thread) == pid else name.read().strip(), int(stat.read().split()[0]) / 1e9))
        except FileNotFoundError:
            continue
    return times


def grpc_options(request):
    """h2load's options for calls with this request."""
    content, body = request.SerializeToString(), scratch("body")
    with open(body, "wb") as f:
        f.write(b"\0" + struct.pack(">I", len(content)) + content)
    return ["-d", body, "-H", "content-type: application/grpc", "-H", "te: trailers"]


def until(holds, seconds=40):
    """The first true result; the last one when time is over."""
    end = time.time() + seconds
    while True:
        result = holds()
        if result or time.time() >= end:
            return result
        time.sleep(0.05)


def run_all(threads):
    """Starts the threads, and waits until all have ended."""
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()


def value(page, name):
    """A figure of a page of metrics; 0 where it is missing."""
    for line in page.splitlines():
        if line.startswith(name + " ") or line.startswith(name + "{"):
            return float(line.rsplit(" ", 1)[1])
    return 0


class Process:
    """A program that a test has started. A subclass sets `process`, and `log` to the file with its output."""

    def wait_port(self, port, seconds):
        end = time.time() + seconds
        while time.time() < end:
            if self.process.poll() is not None:
                raise AssertionError("ended with %s at start:\n%s" % (self.process.returncode, self.tail()))
            try:
                socket.create_connection(("127.0.0.1", port), 1).close()
                return
            except OSError:
                time.sleep(0.02)
        raise AssertionError("port %d is not open:\n%s" % (port, self.tail()))

    def text(self):
        with open(self.log, "rb") as f:
            return f.read().decode("utf-8", "replace")

    def tail(self, lines=25):
        with open(self.log, "rb") as f:
            return b"\n".join(f.read().splitlines()[-lines:]).decode("utf-8", "replace")

    def resident(self):
        """Resident memory in MiB."""
        return resident(self.process.pid)

    def cpu(self):
        return cpu(self.process.pid)

    def kill(self):
        """SIGKILL, as a power cut of the process."""
        if self in _running:
            _running.remove(self)
        if self.process and self.process.poll() is None:
            self.process.kill()
        if self.process:
            self.process.wait()

    def stop(self, seconds=40):
        """SIGTERM; answers the return code (negative: the signal)."""
        self.process.terminate()
        try:
            code = self.process.wait(seconds)
        finally:
            if self in _running and self.process.poll() is not None:
                _running.remove(self)
        return code


class Server(Process):
    """One member on loopback; `binary` is ours or Go's."""
    address = "127.0.0.1"

    def __init__(self, binary, data=None, flags=(), name="default", wait=True, env=None):
        self.binary, self.name = binary, name
        self.data = data or scratch("data")
        self.client, self.peer = free_port(), free_port()
        self.flags = list(flags)
        self.env = env
        self.log = scratch("log")
        self.process = None
        self.start(wait)

    @property
    def url(self):
        return "http://%s" % self.endpoint

    @property
    def endpoint(self):
        return "%s:%d" % (self.address, self.client)

    def arguments(self):
        peer = "http://127.0.0.1:%d" % self.peer
        return [self.binary, "--name", self.name, "--data-dir", self.data,
                "--listen-client-urls", self.url, "--advertise-client-urls", self.url,
                "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                "--initial-cluster", "%s=%s" % (self.name, peer)] + self.flags

    def start(self, wait=True):
        out = open(self.log, "ab")
        self.process = subprocess.Popen(self.arguments(), stdout=out, stderr=out, env=self.env)
        started(self)
        if wait:
            self.wait_ready()
        return self

    def wait_ready(self, seconds=60):
        end = time.time() + seconds
        while time.time() < end:
            if self.process.poll() is not None:
                raise AssertionError("%s ended with %s at start:\n%s" % (self.binary, self.process.returncode, self.tail()))
            try:
                with urllib.request.urlopen(self.url + "/health", timeout=5) as reply:
                    if b"true" in reply.read():
                        return
            except OSError:
                pass
            time.sleep(0.01)
        raise AssertionError("%s is not healthy after %s s:\n%s" % (self.binary, seconds, self.tail()))

    def get(self, path, timeout=30):
        with urllib.request.urlopen(self.url + path, timeout=timeout) as reply:
            return reply.read().decode()

    def metric(self, name):
        return value(self.get("/metrics"), name)

    def watched(self, count, seconds=20):
        """Whether the member gets this many watchers in time."""
        return until(lambda: self.metric("etcd_debugging_mvcc_watcher_total") == count, seconds)


class WithTLS(Server):
    """A member whose port serves http and https."""

    def arguments(self):
        words = super().arguments()
        words[words.index("--listen-client-urls") + 1] += ",https://" + self.endpoint
        return words + ["--auto-tls"]


def start_all(members, seconds=60):
    """No member of a cluster becomes ready before a quorum has started."""
    for member in members:
        member.start(wait=False)
    for member in members:
        member.wait_ready(seconds)


_modules = None
# Scripts ask from many threads, and the classes are made by the first.
_making_modules = threading.Lock()


def pb():
    """The generated message classes, by module: rpc, kv, raft_internal ..."""
    global _modules
    if _modules is not None:
        return _modules
    with _making_modules:
        if _modules is None:
            _modules = make_modules()
    return _modules


# Fields that etcd got after 3.4. The messages here lack them, so that replies of ours and of the originals compare.
NEWER_FIELDS = ("storageVersion = 11;", "dbSizeQuota = 12;", "downgradeInfo = 13;", "hash_revision = 4;", "string version = 4;")


def protos_of_34(source):
    """A copy of the .proto files without the newer fields."""
    target = os.path.join(_scratch, "protos")
    shutil.copytree(source, target)
    for folder, _, names in os.walk(target):
        for name in names:
            path = os.path.join(folder, name)
            with open(path) as f:
                lines = [line for line in f if not any(field in line for field in NEWER_FIELDS)]
            with open(path, "w") as f:
                f.writelines(lines)
    return target


def make_modules():
    out = os.path.join(_scratch, "pb")
    os.makedirs(out, exist_ok=True)
    source = protos_of_34(os.environ.get("PROTOS", os.path.join(ROOT, "Sources", "Common", "Wire", "Protos")))
    protos = sorted(os.path.relpath(os.path.join(d, f), source)
                    for d, _, files in os.walk(source) for f in files if f.endswith(".proto"))
    subprocess.check_call(["protoc", "-I", source, "--python_out", out] + protos, stderr=subprocess.DEVNULL)
    sys.path.insert(0, out)
    modules = {}
    for proto in protos:
        stem = proto[:-6]
        module = importlib.import_module(stem.replace("/", ".").replace("-", "_") + "_pb2")
        modules[os.path.basename(stem)] = module
    return modules


def message(name):
    """The class of a message by its bare name."""
    for module in pb().values():
        if hasattr(module, name):
            return getattr(module, name)
    raise KeyError(name)


def op(**kind):
    """An operation of a transaction: op(put=request)."""
    return message("RequestOp")(**{"request_" + name: inner for name, inner in kind.items()})


class Client:
    """Typed unary calls: client.call("KV/Put", key=b"a", value=b"1")."""

    KINDS = {"Range": "Range", "Put": "Put", "DeleteRange": "DeleteRange", "Txn": "Txn", "Compact": "Compaction",
             "HashKV": "HashKV", "Hash": "Hash", "Status": "Status", "Alarm": "Alarm", "Defragment": "Defragment",
             "LeaseGrant": "LeaseGrant", "LeaseRevoke": "LeaseRevoke", "LeaseTimeToLive": "LeaseTimeToLive",
             "LeaseLeases": "LeaseLeases", "MemberList": "MemberList", "MemberAdd": "MemberAdd",
             "UserAdd": "AuthUserAdd", "UserGet": "AuthUserGet", "UserList": "AuthUserList", "UserDelete": "AuthUserDelete",
             "UserChangePassword": "AuthUserChangePassword", "UserGrantRole": "AuthUserGrantRole",
             "UserRevokeRole": "AuthUserRevokeRole", "RoleAdd": "AuthRoleAdd", "RoleGet": "AuthRoleGet",
             "RoleList": "AuthRoleList", "RoleDelete": "AuthRoleDelete",
             "RoleGrantPermission": "AuthRoleGrantPermission", "RoleRevokePermission": "AuthRoleRevokePermission"}

    def __init__(self, endpoint, credentials=None, options=()):
        import grpc
        self.grpc = grpc
        options = [("grpc.max_receive_message_length", -1), ("grpc.max_send_message_length", -1),
                   ("grpc.enable_retries", 0), ("grpc.use_local_subchannel_pool", 1)] + list(options)
        self.channel = (grpc.secure_channel(endpoint, credentials, options=options) if credentials
                        else grpc.insecure_channel(endpoint, options=options))
        self.stubs = {}

    def types(self, method):
        name = method.split("/")[1]
        base = self.KINDS.get(name, name)
        return message(base + "Request"), message(base + "Response")

    def call(self, method, request=None, timeout=30, metadata=None, wait=False, **fields):
        """The reply, or raises grpc.RpcError; `wait` for a server that is not there yet."""
        if method not in self.stubs:
            kind, reply = self.types(method)
            self.stubs[method] = kind, self.channel.unary_unary(
                "/etcdserverpb." + method, request_serializer=lambda m: m.SerializeToString(),
                response_deserializer=reply.FromString)
        kind, stub = self.stubs[method]
        request = request if request is not None else kind(**fields)
        try:
            return stub(request, timeout=timeout, metadata=metadata, wait_for_ready=wait)
        except self.grpc.RpcError as error:
            # A TCP connect cannot fail with ENOENT. gRPC 1.51 reads errno after other calls may have changed it (grpc/grpc#35064).
            if not re.fullmatch(r"failed to connect to all addresses.* ipv4:\S+ No such file or directory", error.details() or ""):
                raise
        print("REPEATED: %s, which gRPC had not sent because it misread errno" % method, flush=True)
        return stub(request, timeout=timeout, metadata=metadata, wait_for_ready=True)

    def attempt(self, method, request=None, **fields):
        """("ok", reply) or ("error", code number, text): what a comparison needs."""
        try:
            return "ok", self.call(method, request, **fields)
        except self.grpc.RpcError as error:
            return "error", error.code().value[0], error.details()

    def stream(self, method, requests, timeout=None, metadata=None):
        """A bidirectional call; `requests` is an iterator of messages."""
        name = method.split("/")[1]
        kind, reply = message(name + "Request"), message(name + "Response")
        return self.channel.stream_stream(
            "/etcdserverpb." + method, request_serializer=lambda m: m.SerializeToString(),
            response_deserializer=reply.FromString)(requests, timeout=timeout, metadata=metadata)

    def download(self, method, request, timeout=60, metadata=None):
        """A server stream."""
        name = method.split("/")[1]
        reply = message(name + "Response")
        return self.channel.unary_stream(
            "/etcdserverpb." + method, request_serializer=lambda m: m.SerializeToString(),
            response_deserializer=reply.FromString)(request, timeout=timeout, metadata=metadata)

    def close(self):
        self.channel.close()


def plain(reply):
    """A reply as text, ids and terms blanked."""
    clone = type(reply)()
    clone.CopyFrom(reply)
    if reply.DESCRIPTOR.name == "AlarmResponse" and release(GO) == "3.4":
        clone.ClearField("header")  # there since 3.5

    def blank(m):
        for field, inner in m.ListFields():
            if field.name == "header" and field.message_type is not None:
                revision = inner.revision
                inner.Clear()
                inner.revision = revision
            elif field.type == field.TYPE_MESSAGE:
                for child in (inner if field.label == field.LABEL_REPEATED else [inner]):
                    blank(child)
    blank(clone)
    return str(clone)


def run(arguments, timeout=90, input=None, env=None):
    """(exit code, standard output, standard error) of a command."""
    full = dict(os.environ)
    full.update(env or {})
    done = subprocess.run(arguments, stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=timeout,
                          input=input.encode() if isinstance(input, str) else input, env=full)
    return done.returncode, done.stdout.decode("utf-8", "replace"), done.stderr.decode("utf-8", "replace")


def chosen(names, words=None, also=()):
    """The names of cases chosen by the script's arguments: a whole name, or a part of several. Without arguments all but those in `also`.
    With `--list` prints the names and ends the script."""
    words = sys.argv[1:] if words is None else words
    if "--list" in words:
        print("\n".join(names))
        sys.exit(0)
    if not words:
        return list(names)
    exact = set(words) & {*names, *also}
    found = [name for name in [*names, *also] if name in exact or any(word in name for word in words if word not in exact)]
    if not found:
        sys.exit("no case is named %s; there are: %s" % (" or ".join(words), ", ".join([*names, *also])))
    return found


class Cases(list):
    """Pairs of a name and a function."""

    def case(self, name):
        """A decorator that adds its function."""
        def add(function):
            self.append((name, function))
            return function
        return add


class Score:
    """Counts what was shown and prints the closing line that the runner reads."""

    def __init__(self, title):
        self.title, self.passed, self.failed = title, 0, 0
        self._sizes, self._passed_names = {}, set()

    def check(self, name, holds, detail=""):
        if holds:
            self.passed += 1
            self._passed_names.add(str(name))
        else:
            self.failed += 1
            # The first failures show the logs; later ones mostly follow from them.
            logs = ends_of_logs(self._sizes) if self.failed <= 3 else ""
            print("FAILED %s: %s %s%s" % (self.title, name, detail, logs and "\n" + logs), flush=True)
        return holds

    def budget(self, name, holds, detail=""):
        """A bound on time or speed. Only `make budgets` enforces it, because its result depends on what else the machine is doing.
        Use `check` or `memory` for a bound on a count or a size, so that CI enforces it."""
        if IS_BENCHMARK:
            self.check(name, holds, detail)

    def memory(self, name, holds, detail=""):
        """A check of memory use, which means nothing under a sanitizer."""
        if not IS_SANITIZED:
            self.check(name, holds, detail)

    def equal(self, name, ours, theirs):
        return self.check(name, ours == theirs, "\n   ours:   %r\n   theirs: %r" % (ours, theirs))

    def run(self, parts, words=None, also={}):
        """Runs the functions, or those whose names were given, each to its end or its first exception, then closes. `parts` is a list of
        functions or a dictionary of them by name; each takes the score or nothing. Those in `also` run only when they are named."""
        if not isinstance(parts, dict):
            parts = {part.__name__: part for part in parts}
        for name in chosen(parts, words, also):
            part = parts.get(name) or also[name]
            began, before, passed = time.time(), list(_running), self.passed
            try:
                part(*[self] if "score" in part.__code__.co_varnames[:part.__code__.co_argcount] else [])
            except Exception:
                self.check("%s ran to its end" % name, False, "\n" + traceback.format_exc())
            if self.passed > passed:
                self._passed_names.add(name)
            for server in [server for server in _running if server not in before]:
                server.kill()
            print("(%s took %.0f s)" % (name, time.time() - began), flush=True)
        self.close()

    def close(self):
        # The runner finds the acceptance rows that were covered in these names. One write, because other scripts append too.
        with open(os.environ.get("CONFORMANCE_CHECKS_LOG", os.devnull), "ab", buffering=0) as log:
            log.write("".join(name + "\n" for name in list(self._passed_names)).encode(errors="replace"))
        print("%s: %d passed, %d failed" % (self.title, self.passed, self.failed), flush=True)
        sys.exit(1 if self.failed else 0)
