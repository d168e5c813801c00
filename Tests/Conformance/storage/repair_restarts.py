"""A member restarts for a repair however it was started, and whatever has happened to its program file since."""
import json
import os
import shutil
import signal
import socket
import subprocess

from support import damage
from support.clusters import STEADY, Cluster, ClusterMember
from support.lib import OURS, Score, need, run, scratch_folder, started, until
from support.processes import WITHOUT_PROC, open_files
from support.repairs import TARGET, Trials, is_healthy, value
from support.witnesses import log_of

need(OURS, "our etcd")
# Descriptor 3 is the client port, and 9 a pipe with a key for tokens. The others push the store's descriptor above 4,096.
START = ('ulimit -n 8000; exec 3<&0 </dev/null; [ ! -e /proc/self ] || exec 9< <(echo secret); for _ in {1..4200}; do exec {spare}</dev/null; done; '
         'export LISTEN_FDS=1 LISTEN_PID=$$; ')
SUBSTITUTION = 'exec "$0" --config-file <(cat "$1")'
NAMED_PIPE = 'mkfifo "$1.pipe"; cat "$1" > "$1.pipe" & exec "$0" --config-file "$1.pipe"'


class Service(ClusterMember):
    """Runs an existing member as systemd would: this process holds the client port and receives the notifications."""

    def __init__(self, member: ClusterMember, prefix: list[str], command: str) -> None:
        vars(self).update(vars(member))
        folder = scratch_folder("service")
        self.program = shutil.copy(OURS, folder + "/etcd")
        self.listener = socket.create_server((self.address, self.client))
        self.notifications = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
        self.notifications.bind(folder + "/notify")
        words = member.arguments()[1:]
        with open(folder + "/config", "w") as file:
            json.dump({name[2:]: int(text) if text.isdigit() else text for name, text in zip(words[::2], words[1::2])}, file)
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                prefix + ["bash", "-c", START + command, self.program, folder + "/config"], stdin=self.listener, stdout=log, stderr=log,
                env=dict(os.environ, NOTIFY_SOCKET=folder + "/notify"))
        started(self)
        self.wait_ready()

    def notified(self) -> list[str]:
        """The first line of each notification since the last call."""
        lines = []
        while True:
            try:
                lines.append(self.notifications.recv(200).decode().split("\n")[0])
            except BlockingIOError:
                return lines

    def read(self, name: str) -> str:
        with open("/proc/%d/%s" % (self.process.pid, name)) as file:
            return file.read()


def change_value(member: Service) -> None:
    damage.flip_text(damage.store_path(member), value(TARGET))


def truncate_store(member: Service) -> None:
    """The store is mapped, so the next read of a row raises SIGBUS."""
    os.truncate(damage.store_path(member), 20 * damage.PAGE)


def repairs(score: Score, prefix: list[str], command: str, flags: list[str], is_replaced: bool) -> None:
    cluster = Cluster([OURS] * 3, STEADY + ["--bcrypt-cost", "4"])
    cluster.members[2].stop()
    cluster.members[2].flags = flags
    member = cluster.members[2] = Service(cluster.members[2], prefix, command)
    with Trials(score, cluster) as trials:
        score.equal("systemd is notified of the start", until(member.notified), ["READY=1"])
        os.remove(member.program)
        if is_replaced:
            shutil.copy("/bin/false", member.program)
        count = len(open_files(member))
        for name, change, reason in (("damage", change_value, "STAGE=damaged "), ("a fault", truncate_store, 'STAGE=crashed {"value":"%02d"' % signal.SIGBUS)):
            trials.trial(name, member, change, False)
            score.check(name + ": the next program gets the reason", reason in member.read("environ"), member.tail())
            score.equal(name + ": systemd sees a service that keeps running", until(member.notified), ["READY=1"])
            score.equal(name + ": the process keeps its name", member.read("comm"), "etcd\n")
        score.check("no descriptor leaks", until(lambda: len(open_files(member)) <= count + 1), (count, len(open_files(member))))
        shutil.copy(OURS, member.program)
        member.process.send_signal(signal.SIGUSR2)
        states = []
        until(lambda: states.extend(member.notified()) or len(states) == 2 or not member.is_up())
        score.equal("an upgrade has the piped configuration too", states, ["RELOADING=1", "READY=1"])
        score.check("and the socket", until(lambda: is_healthy(member)) and "address already in use" not in log_of(member))


def replaced_program(score: Score) -> None:
    repairs(score, [], SUBSTITUTION, ["--auth-token", "jwt,sign-method=HS256,priv-key=/dev/fd/9"], is_replaced=True)


def removed_program_without_proc(score: Score) -> None:
    if run(WITHOUT_PROC + ["true"])[0] != 0:
        return print("SKIPPED: this user cannot hide /proc")
    repairs(score, WITHOUT_PROC, NAMED_PIPE, [], is_replaced=False)


Score("repair_restarts").run([replaced_program, removed_program_without_proc])
