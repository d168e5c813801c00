"""`etcdctl lock` and `elect` do not go on without their key, and neither does the command of `lock`.

usage: lost_locks.py [CASE ...]
"""
import os
import pathlib
import pty
import signal
import subprocess

from support.lib import OURCTL, OURS, Client, Score, Server, need, run, started, until

need(OURS, "our etcd")
need(OURCTL, "our etcdctl")
FLAGS: list[str] = ["--unsafe-no-fsync"]
# Prints the IDs of an orphan in its own session, of a child that ignores SIGTERM, and of the command itself.
FAMILY: str = "(setsid sleep 100 >&- 2>&- & echo $!); (trap '' TERM; exec sleep 100 >&- 2>&-) & echo $!; echo $$; wait"


class Holder:
    """An etcdctl that has printed its first lines."""

    def __init__(self, server: Server, *words: str, lines: int = 1, wrapper: tuple[str, ...] = (), stdin: int = subprocess.DEVNULL) -> None:
        self.process = subprocess.Popen([*wrapper, OURCTL, "--endpoints", server.endpoint, *words], stdin=stdin, stdout=subprocess.PIPE,
                                        stderr=subprocess.PIPE, text=True)
        started(self)
        self.lines: list[str] = [self.process.stdout.readline().strip() for _ in range(lines)]

    def kill(self) -> None:
        self.process.kill()

    def end(self) -> tuple[int, str]:
        """The exit code, and the last line of standard error."""
        errors: str = self.process.communicate(timeout=40)[1]
        return self.process.returncode, (errors.splitlines() or [""])[-1]

    def survivors(self) -> list[str]:
        return [process for process in self.lines if is_running(process)]


def is_running(process: str) -> bool:
    try:
        return pathlib.Path(f"/proc/{int(process)}/stat").read_text().rsplit(") ", 1)[1][0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


def keys(client: Client, name: str) -> list:
    return list(client.call("KV/Range", key=name.encode() + b"/", range_end=name.encode() + b"0").kvs)


def removed(score: Score) -> None:
    server: Server = Server(OURS, flags=FLAGS)
    client: Client = Client(server.endpoint)
    losses = {"deleted": lambda pair: client.call("KV/DeleteRange", key=pair.key), "revoked": lambda pair: client.call("Lease/LeaseRevoke", ID=pair.lease)}
    for name, lose in losses.items():
        holder = Holder(server, "lock", name, "--", "sh", "-c", FAMILY, lines=3)
        pair, = keys(client, name)
        score.equal("a command has a TTL of 60 seconds", client.call("Lease/LeaseTimeToLive", ID=pair.lease).grantedTTL, 60)
        lose(pair)
        score.equal(name + ": the command and its descendants are stopped", (holder.end(), holder.survivors()),
                    ((1, "Error: the lock was lost: its key was deleted, or its lease has ended. The command was stopped"), []))
        for words, error in ((["lock", name], "session expired"), (["elect", name, "me"], "elect: session expired")):
            holder = Holder(server, *words)
            lose(keys(client, name)[0])
            score.equal(f"{name}: {words[0]} fails", holder.end(), (1, "Error: " + error))
    code, _, errors = run([OURCTL, "--endpoints", server.endpoint, "lock", "last", "--", "sh", "-c",
                           f'exec "$0" --endpoints {server.endpoint} del "$ETCD_LOCK_KEY"', OURCTL])
    score.check("a loss just before the command's end fails too", code == 1 and "the lock was lost" in errors, errors)


def outage(score: Score) -> None:
    server: Server = Server(OURS, flags=FLAGS)
    patient = Holder(server, "lock", "patient", "--", "sh", "-c", "echo $$; exec sleep 100")
    holder = Holder(server, "lock", "short", "--ttl=6", "--command-timeout=1s", "--", "sh", "-c", FAMILY, lines=3)
    client: Client = Client(server.endpoint)
    for _ in range(3):
        revision: int = client.call("KV/Put", key=b"other").header.revision
    client.call("KV/Compact", revision=revision)
    server.process.send_signal(signal.SIGSTOP)
    score.budget("the command has ended within the TTL", until(lambda: not holder.survivors(), 6))
    score.equal("without renewals, the command is stopped", (holder.end(), holder.survivors()),
                ((1, "Error: the lock was lost: its lease could not be renewed in time (see --ttl). The command was stopped"), []))
    server.kill()
    server.start()
    second = Holder(server, "lock", "second", "--", "sh", "-c", "echo $$; exec sleep 2")
    score.equal("the default TTL outlasts the outage and a compaction", (second.end()[0], patient.survivors()), (0, patient.lines))
    client = Client(server.endpoint)
    client.call("KV/DeleteRange", key=keys(client, "patient")[0].key)
    score.equal("and a deletion is still noticed", (patient.end()[0], patient.survivors()), (1, []))


def signals(score: Score) -> None:
    server: Server = Server(OURS, flags=FLAGS)
    client: Client = Client(server.endpoint)
    for number, text in ((signal.SIGTERM, "terminated"), (signal.SIGHUP, "hangup")):
        holder = Holder(server, "lock", text, "--", "sh", "-c", "sleep 100 >&- 2>&- & echo $!; echo $$; wait", lines=2, wrapper=("env", "--default-signal"))
        holder.process.send_signal(number)
        score.equal(text + ": the command and its child end, and the lock is released", (holder.end(), holder.survivors(), keys(client, text)),
                    ((255, "Error: signal: " + text), [], []))

    holder = Holder(server, "lock", "killed", "--", "sh", "-c", "echo $$; exec sleep 100")
    holder.kill()
    score.check("the command does not outlive a killed etcdctl", until(lambda: not holder.survivors()))

    holder = Holder(server, "lock", "nohup", "--", "sh", "-c", "echo $$; kill -HUP $$ $PPID; sleep 0.2", wrapper=("nohup",))
    score.equal("under nohup, a hangup is ignored", holder.end()[0], 0)

    holder = Holder(server, "lock", "paused", "--ttl=3", "--", "sh", "-c", "echo $$; exec sleep 100")
    holder.process.send_signal(signal.SIGSTOP)
    assert until(lambda: not keys(client, "paused"))
    os.kill(int(holder.lines[0]), signal.SIGKILL)
    holder.process.send_signal(signal.SIGCONT)
    code, error = holder.end()
    score.check("a paused etcdctl reports the loss", code == 1 and "the lock was lost" in error, error)

    keyboard, terminal = pty.openpty()
    script: str = "trap 'echo interrupted' INT; echo $$; read line </dev/tty; read line </dev/tty; echo $line"
    holder = Holder(server, "lock", "terminal", "--", "sh", "-c", script, wrapper=("setsid", "--ctty", "--wait"), stdin=terminal)
    until(lambda: "S" in pathlib.Path(f"/proc/{holder.lines[0]}/stat").read_text().split()[2])
    os.write(keyboard, b"\x03")
    first: str = holder.process.stdout.readline()
    os.write(keyboard, b"typed\ntyped\n")
    score.equal("the command reads its terminal, and gets Ctrl-C once", (first + holder.process.stdout.read(), holder.end()[0]), ("interrupted\ntyped\n", 0))

    # The command signals etcdctl as early as it can. It waits with `read`, because a shell can lose a SIGINT during `exec`.
    for attempt in range(10):
        holder = Holder(server, "lock", "sent", "--", "sh", "-c", "kill -INT $PPID; echo $$; read line </dev/tty", lines=0,
                        wrapper=("setsid", "--ctty", "--wait", "env", "--default-signal"), stdin=pty.openpty()[1])
        score.equal(f"on a terminal, SIGINT from a process is passed on ({attempt})", holder.end(), (255, "Error: signal: interrupt"))

    neighbor: str = '(sleep 0.5; (sleep 30 >&- 2>&- & echo $!)) & exec "$@"'
    holder = Holder(server, "lock", "neighbor", "--", "sh", "-c", "sleep 1; (sleep 100 >&- 2>&- & echo $!); exec sleep 100",
                    wrapper=("sh", "-c", neighbor, "sh"), lines=2)
    holder.process.terminate()
    holder.end()
    score.equal("of two adopted orphans, only the command's is stopped", len(holder.survivors()), 1)
    for process in holder.survivors():
        os.kill(int(process), signal.SIGKILL)


Score("lost_locks").run([removed, outage, signals])
