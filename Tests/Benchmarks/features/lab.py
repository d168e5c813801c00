"""Starts the servers of one group, and measures its rows."""
import contextlib
import http.client
import multiprocessing
import os
import resource
import shutil
import signal
import ssl
import subprocess
import time

from features.clients import Client, Failed, KV, MAINTENANCE, PATIENCE, Web, fields, message
from support.lib import free_port, scratch_folder


def cpu_of(pid): return time.clock_gettime(~pid << 3 | 2)


def anonymous(pid):
    with contextlib.suppress(OSError, IndexError), open(f"/proc/{pid}/status") as status:
        return int(status.read().split("RssAnon:")[1].split()[0]) / 1024
    return 0


def scheduled(pid):
    """The seconds for which a process's main thread has run, and has waited for a CPU."""
    with open(f"/proc/{pid}/task/{pid}/schedstat") as file:
        return [int(each) / 1e9 for each in file.read().split()[:2]]


def read_meanwhile(server, pipe):
    client, stall, peak = server.client(), 0, 0
    spent = (lambda: cpu_of(server.pid)) if server.is_go else (lambda: scheduled(server.pid)[0])
    pipe.send(None)
    while not pipe.poll(0.02):
        delayed, began, before = scheduled(os.getpid())[1], time.monotonic(), spent()
        with contextlib.suppress(Failed):
            client.call(KV + "Range", message(1, "probe", 7, 1))
        # The time for which this reader itself had no CPU is not the server's fault.
        stall = max(stall, min(spent() - before, time.monotonic() - began) - (scheduled(os.getpid())[1] - delayed))
        peak = max(peak, anonymous(server.pid))
    pipe.send((stall, peak))


def wait_for(condition, seconds=PATIENCE, pause=0.05):
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError, http.client.HTTPException):
            if condition():
                return
        time.sleep(pause)
    raise Failed(f"not finished after {seconds} s")


class Server:
    def __init__(self, lab, command, port, is_go, tls=None):
        self.lab, self.command, self.port, self.is_go, self.tls, self.token = lab, command, port, is_go, tls, None
        self.address, self.log, self.data = f"127.0.0.1:{port}", f"{lab.folder}/{port}.log", f"data{port}"

    def launch(self):
        self.process = self.lab.spawn(self.command, stderr=open(self.log, "a"))
        self.pid = self.process.pid
        return self

    def start(self): return self.launch().wait()

    def wait(self):
        def serves():
            if self.process.poll() is not None:
                raise Failed("a server has ended: " + open(self.log).read()[-300:])
            with contextlib.suppress(Failed), contextlib.closing(self.client()) as client:
                return fields(client.call(MAINTENANCE + "Status")).get(4)
        wait_for(serves)
        return self

    def stop(self):
        self.process.terminate()
        self.process.wait(PATIENCE)

    def client(self): return Client(self.port, self.tls, self.token)

    def metric(self, name):
        lines = Web(self.port)("/metrics").decode().splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith((name + " ", name + "{")))

    def follows(self): return self.metric("etcd_proxy_mirror_following")

    def settle(self, seconds=10):
        """Waits until the work that follows a reply is done."""
        for _ in range(seconds * 5):
            before = cpu_of(self.pid)
            time.sleep(0.2)
            if cpu_of(self.pid) - before < 0.008:
                return


class Lab:
    """One run of a group: for one implementation, at one size."""

    def __init__(self, programs, column="large", results=None):
        self.programs, self.column, self.results = os.path.abspath(programs), column, {} if results is None else results
        self.is_ours, self.processes, self.folder = column != "go", [], scratch_folder("features")
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))

    def __enter__(self): return self

    def __exit__(self, *_):
        for process in self.processes:
            process.kill()
            process.wait()
        shutil.rmtree(self.folder)

    def spawn(self, command, **options):
        options = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL, "cwd": self.folder} | options
        self.processes.append(subprocess.Popen(command, **options))
        return self.processes[-1]

    def members(self, count, *flags, tls=None):
        """Launches a cluster, and does not wait for it."""
        peers, servers = {f"m{i}": f"http://127.0.0.1:{free_port()}" for i in range(count)}, []
        for name, peer in peers.items():
            port = free_port()
            url = f"{'https' if tls else 'http'}://127.0.0.1:{port}"
            command = [self.programs + "/etcd", "--name", name, "--data-dir", f"data{port}", "--listen-client-urls", url,
                       "--advertise-client-urls", url, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster",
                       ",".join(map("=".join, peers.items())), "--bcrypt-cost", "4", *flags]
            servers.append(Server(self, command, port, not self.is_ours, tls).launch())
        return servers

    def member(self, *flags, tls=None): return self.members(1, *flags, tls=tls)[0].wait()

    def proxy(self, member, *flags, tls=None):
        """A proxy that is not started yet. For Go, this is its gRPC proxy, which always shares."""
        port = free_port()
        kind = ["proxy", *flags] if self.is_ours else ["grpc-proxy", "start", *(each for each in flags if each != "--share")]
        endpoint = ("https://" if member.tls else "") + member.address
        command = [self.programs + "/etcd", *kind, "--endpoints", endpoint, "--listen-addr", f"127.0.0.1:{port}", "--data-dir", f"data{port}"]
        return Server(self, command, port, not self.is_ours, tls)

    def mirror(self, member, *flags):
        proxy = self.proxy(member, "--mirror", "all", *flags)
        proxy.token = member.token
        wait_for(proxy.start().follows)
        return proxy

    def note(self, name, cpu, memory=None, stall=None, failure=None):
        self.last = self.results.setdefault(name, {})[self.column] = {"cpu": cpu, "memory": memory, "stall": stall, "failure": failure}

    @contextlib.contextmanager
    def profile(self, name, pid):
        is_wanted = self.column == "large" and os.environ.get("PROFILE_ROW", "\0") in name
        perf = is_wanted and subprocess.Popen(["perf", "record", "-q", "-F", "999", "-g", "-o", "perf.data", "-p", str(pid)])
        try:
            if perf:
                time.sleep(0.5)
            yield
        finally:
            if perf:
                perf.send_signal(signal.SIGINT)
                perf.wait()

    @contextlib.contextmanager
    def row(self, name, server, settles=False):
        """Measures the server during the block. A failure is noted, and the group continues."""
        near, far = multiprocessing.Pipe()
        reader = multiprocessing.get_context("fork").Process(target=read_meanwhile, args=(server, far), daemon=True)
        reader.start()
        if not near.poll(PATIENCE):
            raise Failed("the reader cannot connect")
        near.recv()
        before, memory, failure = cpu_of(server.pid), anonymous(server.pid), None
        try:
            with self.profile(name, server.pid):
                yield
                if settles:
                    server.settle()
        except (Failed, OSError, http.client.HTTPException) as error:
            failure = str(error)
        cpu = cpu_of(server.pid) - before
        near.send(None)
        stall, peak = near.recv() if near.poll(PATIENCE) else (None, 0)
        reader.kill()
        reader.join()
        self.note(name, cpu, max(0, peak - memory, anonymous(server.pid) - memory), stall, failure)

    def started(self, name, server, is_ready=lambda: True):
        """Starts the server, and notes what it has used until it is ready."""
        server.start()
        wait_for(is_ready, pause=0.1)
        self.note(name, cpu_of(server.pid), anonymous(server.pid))

    def tool(self, name, *words, at=None, stdin=b"", done=None, times=1, environment={}, may_fail=False):
        """Measures a tool until it ends, or until `done`, which gets the path of its output, returns true."""
        command = [f"{self.programs}/{words[0]}", *(["--endpoints", at.address] if at else []), *map(str, words[1:])]
        cpu, peak, failure, output = 0, 0, None, self.folder + "/output"
        with open(self.folder + "/input", "wb") as file:
            file.write(stdin)
        for _ in range(times):
            process = self.spawn(command, stdin=open(self.folder + "/input"), stdout=open(output, "w"), stderr=open(output + ".errors", "w"),
                                 env=os.environ | environment)
            deadline, turn = time.monotonic() + PATIENCE, 0
            with self.profile(name or "", process.pid):
                while not (ended := os.wait4(process.pid, os.WNOHANG))[0]:
                    peak, turn = max(peak, anonymous(process.pid)), turn + 1
                    if time.monotonic() > deadline:
                        failure = f"not finished after {PATIENCE} s"
                    if failure or done and turn % 10 == 0 and done(output):
                        os.kill(process.pid, signal.SIGKILL)
                    time.sleep(0.005)
            process.returncode = os.waitstatus_to_exitcode(ended[1])
            cpu += ended[2].ru_utime + ended[2].ru_stime
            if process.returncode not in (0, -signal.SIGKILL) and not may_fail:
                failure = open(output + ".errors", errors="replace").read()[-200:].strip() or f"status {process.returncode}"
        if name:
            self.note(name, cpu, peak, None, failure)
        elif failure:
            raise Failed(failure)

    def certificates(self):
        """Returns the flags for a member, and a client's context. One certificate serves as the CA and for everyone."""
        subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout key.pem -out cert.pem -days 400"
                       " -subj /CN=user -addext subjectAltName=IP:127.0.0.1".split(), cwd=self.folder, capture_output=True, check=True)
        context = ssl.create_default_context(cafile=self.folder + "/cert.pem")
        context.load_cert_chain(self.folder + "/cert.pem", self.folder + "/key.pem")
        context.set_alpn_protocols(["h2"])
        # Otherwise the host's openssl.cnf chooses the group, and with it the cost of a handshake.
        context.set_ecdh_curve("prime256v1")
        return "--cert-file cert.pem --key-file key.pem --trusted-ca-file cert.pem".split(), context


def ends_with(*texts):
    def check(path):
        with open(path, "rb") as file:
            file.seek(max(0, os.path.getsize(path) - 2000))
            tail = file.read()
        return any(text.encode() in tail for text in texts)
    return check


GROUPS = {}


def group(size, go=True):
    """Registers a group of rows with its N. `go` is False if Go etcd lacks the feature, and "v2" for Go etcd 3.4."""
    return lambda body: GROUPS.setdefault(body.__name__, (body, size, go))[0]
