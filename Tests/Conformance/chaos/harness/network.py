"""The links between members, and from proxies to members. Each direction of a link can be cut; see switch.py."""
import contextlib
import json
import subprocess
import sys


class Network:
    def __init__(self):
        self.cuts = []
        # The switch exits when its input closes.
        self.switch = subprocess.Popen([sys.executable, "-B", "-m", "harness.switch"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def command(self, *words):
        print(json.dumps(words), file=self.switch.stdin, flush=True)
        assert self.switch.stdout.readline(), "the switch has exited"

    def route(self, port, process, target):
        self.command("route", port, process.address, target)

    @contextlib.contextmanager
    def cut(self, links, delivers_late):
        """`links` are pairs of a sending and a receiving process."""
        cut = [(sender.address, receiver.address) for sender, receiver in links]
        self.cuts.append(cut)
        self.command("set_cut", sum(self.cuts, []), delivers_late)
        yield
        self.cuts.remove(cut)
        self.command("set_cut", sum(self.cuts, []), delivers_late)
