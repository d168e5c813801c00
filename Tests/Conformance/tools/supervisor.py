"""How `register`, `follow`, `lock` and `watch` treat their children.

usage: supervisor.py [part ...]
"""
import fcntl
import os
import pathlib
import pty
import signal
import subprocess
import sys
import termios

from support.lib import OURCTL, OURS, Client, Process, Score, Server, scratch_folder, started, until

score = Score("supervisor")
members = []
# Notes each signal, and whether the key exists at that time. SIGUSR1 ends it.
SERVICE = """
import os, signal, subprocess, sys
signals = [signal.SIGHUP, signal.SIGINT, signal.SIGTERM, signal.SIGUSR1, signal.SIGRTMIN + 3]
signal.pthread_sigmask(signal.SIG_BLOCK, signals)
print(os.getpid(), file=open("service", "w"), flush=True)
while (info := signal.sigtimedwait(signals, 120)) and info.si_signo != signal.SIGUSR1:
    is_listed = subprocess.run([*sys.argv[1:], "get", "/s"], capture_output=True).stdout
    print(info.si_signo, "listed" if is_listed else "gone", file=open("signals", "a"), flush=True)
"""
# A wrapper with a child in the background, one in another session, and one that it waits for.
WRAPPER = "sleep 120 & echo $! > background; setsid sleep 120 & echo $! > detached; sh -c 'echo $$ > waited; exec sleep 120'; true"
CREDENTIALS = {"ETCDCTL_PASSWORD": "", "ETCDCTL_USER": "", "ETCDCTL_PASSWORD_FILE": ""}


def member():
    """The member of the present part."""
    if not members or members[-1].process.poll() is not None:
        members.append(Server(OURS))
    return members[-1]


def put(key, content):
    Client(member().endpoint).call("KV/Put", key=key, value=content)


def is_listed():
    return bool(Client(member().endpoint).call("KV/Range", key=b"/s").kvs)


def state(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(") ", 1)[1][0]
    except OSError:
        return None


def is_dead(pid):
    return state(pid) in (None, "Z")


class Tool(Process):
    """An etcdctl in a directory and a session of its own."""

    def __init__(self, *words, before=(), variables=None, prepare=None, **streams):
        self.folder = pathlib.Path(scratch_folder("tool"))
        self.log = str(self.folder / "log")
        (self.folder / "service.py").write_text(SERVICE)

        def reset():
            for number in (signal.SIGHUP, signal.SIGINT, signal.SIGQUIT, signal.SIGTSTP):
                signal.signal(number, signal.SIG_DFL)
            if prepare:
                prepare()
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen([*before, *ctl(), *words], cwd=self.folder, env={**os.environ, **(variables or {})}, start_new_session=True,
                                            preexec_fn=reset, **{"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log, **streams})
        started(self)

    def read(self, name):
        path = self.folder / name
        return path.read_bytes() if path.exists() else b""

    def written(self, name):
        assert until(lambda: self.read(name).endswith(b"\n")), f"no {name}: {self.tail()}"
        return self.read(name)

    def pids(self, *names):
        return [int(self.written(name)) for name in names]

    def end(self, number=signal.SIGTERM):
        self.process.send_signal(number)
        return self.process.wait(40)


def ctl():
    return [OURCTL, "--endpoints", member().endpoint]


def service():
    return [sys.executable, "service.py", *ctl()]


def register(*command, **options):
    tool = Tool("register", "/s", "here", "--", *command, **options)
    assert until(lambda: is_listed() and "registered" in tool.tail()), tool.tail()
    return tool


def each_with(*command, **options):
    """Each of the four commands, with this child."""
    put(b"k", b"v")
    for words in (["register", "/other", "here"], ["follow", "k", "file"], ["lock", os.urandom(4).hex()], ["watch", "k", "--rev", "1"]):
        yield words[0], Tool(*words, "--", *command, **options)


def on_terminal():
    keyboard, terminal = pty.openpty()
    return keyboard, {"stdin": terminal, "prepare": lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0)}


def signals():
    tool = register(*service())
    [pid] = tool.pids("service")
    for count, number in enumerate((signal.SIGHUP, signal.SIGRTMIN + 3, signal.SIGTERM, signal.SIGTERM), 1):
        tool.process.send_signal(number)
        assert until(lambda count=count: tool.read("signals").count(b"\n") == count), tool.tail()
    score.equal("signals are passed on, SIGTERM after the key is removed", tool.read("signals"), b"1 listed\n37 listed\n15 gone\n15 gone\n")
    score.equal("a service that ignores SIGTERM is waited for", tool.process.poll(), None)
    tool.end(signal.SIGKILL)
    score.check("and dies with register", until(lambda: is_dead(pid)))

    tool = register(*service(), before=["nohup"])
    [pid] = tool.pids("service")
    os.killpg(tool.process.pid, signal.SIGHUP)
    tool.process.send_signal(signal.SIGRTMIN + 3)
    score.equal("nohup holds for register", tool.written("signals"), b"37 listed\n")
    score.check("and for the service", int(pathlib.Path(f"/proc/{pid}/status").read_text().split("SigIgn:")[1].split()[0], 16) & 1)
    tool.process.send_signal(signal.SIGTSTP)
    score.check("Ctrl-Z suspends both", until(lambda: (state(pid), state(tool.process.pid)) == ("T", "T")))
    tool.process.send_signal(signal.SIGCONT)
    score.equal("both continue", tool.end(signal.SIGUSR1), 0)


def keyboard():
    keys, options = on_terminal()
    tool = register("sh", "-c", 'read line; echo $line > line; sleep 120 & echo $! > background; "$@"; true', "-", *service(), **options)
    os.write(keys, b"typed\n")
    score.equal("the service can read the terminal", tool.written("line"), b"typed\n")
    pid, background = tool.pids("service", "background")
    os.write(keys, b"\x03")
    tool.written("signals")
    os.kill(pid, signal.SIGUSR1)
    score.equal("Ctrl-C reaches a wrapped service once, after its key is removed", (tool.process.wait(40), tool.read("signals")), (130, b"2 gone\n"))
    score.check("a background job that ignores it is stopped too", is_dead(background))
    put(b"k", b"v")
    for words in (["lock", "terminal"], ["watch", "k", "--rev", "1"]):
        keys, options = on_terminal()
        tool = Tool(*words, "--", "sh", "-c", 'read line < /dev/tty; echo $line > line; exec "$@"', "-", *service(), **options)
        os.write(keys, b"typed\n")
        score.equal(f"the command of {words[0]} keeps the terminal", tool.written("line"), b"typed\n")
        [pid] = tool.pids("service")
        os.write(keys, b"\x03")
        tool.written("signals")
        os.kill(pid, signal.SIGUSR1)
        tool.process.wait(40)
        score.equal("and gets Ctrl-C once", tool.read("signals"), b"2 gone\n")


def wrappers():
    for name, tool in each_with("sh", "-c", WRAPPER):
        children = tool.pids("background", "detached", "waited")
        status = tool.end()
        score.equal(f"{name} stops a wrapper's children", [pid for pid in children if not is_dead(pid)], [])
        score.equal("its status", status, {"register": 143, "follow": 0, "lock": 255, "watch": -signal.SIGTERM}[name])
    tool = register("sh", "-c", WRAPPER.replace("setsid ", ""))
    children = tool.pids("background", "detached", "waited")
    tool.end(signal.SIGKILL)
    score.check("they also die with a killed register", until(lambda: all(map(is_dead, children))))


def orphans():
    tool = register("sh", "-c", "(sleep 120 & echo $! > orphan); echo > ready; exec sleep 120")
    tool.written("ready")
    [orphan] = tool.pids("orphan")
    score.check("register adopts an orphan", f"PPid:\t{tool.process.pid}\n" in pathlib.Path(f"/proc/{orphan}/status").read_text())
    os.kill(orphan, signal.SIGKILL)
    score.check("and reaps it", until(lambda: state(orphan) is None))
    tool.end()
    put(b"daemon", b"v")
    for words in (["follow", "daemon", "file"], ["watch", "daemon", "--rev", "1"]):
        tool = Tool(*words, "--", "sh", "-c", "sleep 120 & echo $! > daemon; echo $$ > command")
        daemon, command = tool.pids("daemon", "command")
        assert until(lambda command=command: state(command) is None)
        tool.end()
        score.check(f"a daemon that a finished command of {words[0]} has started stays", not is_dead(daemon))
        os.kill(daemon, signal.SIGKILL)


def inheritance():
    """The tool starts with a mask and with ignored signals that a careless parent might leave."""
    def careless():
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGCHLD, signal.SIGUSR1])
        for number in (signal.SIGCHLD, signal.SIGPIPE):
            signal.signal(number, signal.SIG_IGN)
    script = b'echo "$0" > argument; echo $$ > child; exec sleep 120'
    given = {**CREDENTIALS, "ETCD_PASSWORD": "own", "RAW": os.fsdecode(b"\xff")}
    for name, tool in each_with("sh", "-c", script, b"\xff\xfe", variables=given, prepare=careless):
        child = pathlib.Path("/proc", str(tool.pids("child")[0]))
        assert until(lambda child=child: (child / "comm").read_text() == "sleep\n" and state(child.name) == "S")
        variables = dict(entry.split(b"=", 1) for entry in (child / "environ").read_bytes().split(b"\0") if entry)
        masks = [int(line.split()[1], 16) & 0x7FFFFFFF for line in (child / "status").read_text().splitlines() if line.startswith(("SigBlk", "SigIgn"))]
        score.equal(f"{name} passes bytes on", (tool.read("argument"), variables[b"RAW"]), (b"\xff\xfe\n", b"\xff"))
        score.equal("a variable that the tool does not read is the child's own", variables.get(b"ETCD_PASSWORD"), b"own")
        score.equal("no signal is blocked or ignored", masks, [0, 0])
        score.equal("there is no other descriptor", sorted(os.listdir(child / "fd")), ["0", "1", "2"])
        score.equal("credentials", [each for each in CREDENTIALS if each.encode() in variables], list(CREDENTIALS) if name in ("lock", "watch") else [])
        tool.end()


def lost_log():
    """A pipe without a reader, and a full one."""
    for is_closed in (True, False):
        reader, log = os.pipe()
        if is_closed:
            os.close(reader)
        else:
            os.write(log, bytes(fcntl.fcntl(log, fcntl.F_GETPIPE_SZ)))
        Client(member().endpoint).call("KV/DeleteRange", key=b"/s")
        registrar = Tool("register", "/s", "here", stdout=log, stderr=log)
        follower = Tool("follow", "/s", "file", "--", "sh", "-c", ("echo reloading; " if is_closed else "") + "echo > loaded", stdout=log, stderr=log)
        follower.written("loaded")
        score.equal(f"both outlast a {'closed' if is_closed else 'full'} log", (registrar.end(), follower.end(), is_listed()), (0, 0, False))


def unlock_in_outage():
    tools = [Tool("lock", "a", "--", "sh", "-c", "echo $$ > command; exec sleep 120"), Tool("lock", "b"),
             Tool("elect", "c", "me")]
    [command] = tools[0].pids("command")
    assert until(lambda: all(tool.read("log") for tool in tools[1:]))
    member().kill()
    for tool in tools:
        tool.process.terminate()
    score.equal("a signal ends the wait to unlock", ([tool.process.wait(40) for tool in tools], is_dead(command)), ([255, 1, 1], True))


def time_limits():
    put(b"k", b"v")
    follower = Tool("follow", "k", "file", "--", "sh", "-c", f"if [ -e waited ]; then echo > loaded; exit; fi; {WRAPPER}")
    children = follower.pids("background", "detached", "waited")
    registrar = register("sh", "-c", "trap '' TERM; sleep 120 & echo $! > stubborn; trap - TERM; echo > ready; wait")
    registrar.written("ready")
    score.equal("a leftover that ignores SIGTERM is killed", (registrar.end(), is_dead(*registrar.pids("stubborn"))), (143, True))
    score.check("a command that hangs is retried", until(lambda: follower.read("loaded"), 120) and "did not finish" in follower.tail(), follower.tail())
    score.check("after all of its processes were killed", all(map(is_dead, children)))


score.run([signals, keyboard, wrappers, orphans, inheritance, lost_log, unlock_in_outage, time_limits])
