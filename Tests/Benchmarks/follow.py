"""`etcdctl follow`: the time from the start of a put until the file has the value, and the rate of reloads in a burst.

It fails if an isolated change takes more than 50 ms, or if any second has more than ten reloads.

usage: follow.py [changes]   50 isolated changes for each kind of file
"""
import pathlib
import sys
import time

from support.fronts import FrontProcess
from support.lib import OURCTL, OURS, Client, Server, scratch, until

KINDS = {"a key": ["/s/1"], "a list with --check": ["--prefix", "/s/", "--line", "{value}", "--check", "true"]}


def change(client, path, value):
    """Returns the milliseconds until the file has the value."""
    start = time.monotonic()
    client.call("KV/Put", key=b"/s/1", value=value)
    while path.read_bytes().strip() != value:
        assert time.monotonic() - start < 30, "the file does not change"
        time.sleep(0.0005)
    return (time.monotonic() - start) * 1000


def measure(title, words, changes):
    member, folder = Server(OURS), pathlib.Path(scratch("followed"))
    folder.mkdir()
    client, path, reloads = Client(member.endpoint), folder / "file", folder / "reloads"
    client.call("KV/Put", key=b"/s/1", value=b"first")
    follower = FrontProcess([OURCTL, "--endpoints", member.endpoint, "follow", *words, str(path), "--", "sh", "-c", f"date +%s.%N >> {reloads}"], 0, wait=False)
    assert until(reloads.exists), follower.tail()
    delays = []
    for number in range(changes):
        time.sleep(0.3)
        delays.append(change(client, path, b"isolated-%d" % number))
    end, puts = time.monotonic() + 5, 0
    while time.monotonic() < end:
        puts += 1
        client.call("KV/Put", key=b"/s/1", value=b"burst-%d" % puts)
    last = change(client, path, b"last")
    times = [float(line) for line in reloads.read_text().split()]
    rate = max(sum(start <= other <= start + 1 for other in times) for start in times)
    delays.sort()
    print(f"{title}: an isolated change takes {delays[len(delays) // 2]:.1f} ms, at most {delays[-1]:.1f} ms; {puts // 5} puts per second "
          f"cause at most {rate} reloads in a second, and the last one takes {last:.0f} ms", flush=True)
    follower.kill()
    member.kill()
    return delays[-1] <= 50 and rate <= 10


results = [measure(title, words, int(sys.argv[1]) if len(sys.argv) > 1 else 50) for title, words in KINDS.items()]
sys.exit(0 if all(results) else "a bound is exceeded")
