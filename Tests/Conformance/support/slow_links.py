"""A link that delays IP packets, for kernels without netem. Call `enter` first.

A TCP relay would accept connections on behalf of a dead process. This link delays handshakes, refusals and resets like any other packet.
It is a TUN device that returns each packet with its addresses swapped, so a server that listens on `near` is reached slowly at `far`.
"""
import collections
import fcntl
import itertools
import os
import random
import select
import struct
import sys
import time

from support import machines
from support.fronts import FrontProcess
from support.lib import HERE, until

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000
MTU_BYTES = 65000
_numbers = itertools.count()


def enter():
    """Restarts the script in a network namespace of its own."""
    if os.geteuid():
        sys.exit("only root can delay or drop packets")
    machines.within(lambda: None)
    machines.network()


class SlowLink:
    """Each direction takes `delay_seconds`, plus an exponentially distributed time with the mean `jitter_seconds`."""

    def __init__(self, delay_seconds, jitter_seconds=0):
        number = next(_numbers) % 256
        self.device, self.near, self.far = f"slow{number}", f"10.78.{number}.1", f"10.78.{number}.2"
        for words in (f"tuntap add dev {self.device} mode tun", f"addr add {self.near}/24 dev {self.device}",
                      f"link set {self.device} mtu {MTU_BYTES} up"):
            machines.command(["ip", *words.split()])
        # A separate process, because the clients' threads would add delays of their own.
        self.reflector = FrontProcess([sys.executable, "-m", __name__, self.device, str(delay_seconds), str(jitter_seconds)], None,
                                      env=dict(os.environ, PYTHONPATH=os.path.dirname(HERE)), wait=False)
        assert until(lambda: "LOWER_UP" in machines.command(["ip", "link", "show", self.device])), self.reflector.tail()

    def close(self):
        self.reflector.kill()
        machines.command(["ip", "link", "del", self.device])


def reflect(name, delay_seconds, jitter_seconds):
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN | IFF_NO_PI))
    # One queue for each pair of ports: flows are delayed independently, and none is reordered, which TCP would treat as loss.
    flows = collections.defaultdict(collections.deque)
    while True:
        timeout = min((max(0, queue[0][0] - time.monotonic()) for queue in flows.values()), default=None)
        if select.select([device], [], [], timeout)[0] and (packet := os.read(device, MTU_BYTES))[0] >> 4 == 4:
            due = time.monotonic() + delay_seconds + jitter_seconds * random.expovariate(1)
            # The checksums do not depend on the order of the addresses.
            flows[packet[20:24]].append((due, packet[:12] + packet[16:20] + packet[12:16] + packet[20:]))
        for ports, queue in list(flows.items()):
            while queue and queue[0][0] <= time.monotonic():
                os.write(device, queue.popleft()[1])
            if not queue:
                del flows[ports]


if __name__ == "__main__":
    reflect(sys.argv[1], *map(float, sys.argv[2:]))
