"""Thousands of clients that connect with TLS, beside a running cluster: who is delayed by that.

Handshakes cost several times more if `openssl.cnf` prefers P-384 to X25519.

usage: handshakes.py [handshakes a second]
Members beat every 20 ms, so that a gap between heartbeats shows what held up the leader's loop. Another client reads there, on one
connection without TLS. Needs h2load (nghttp2-client) and openssl, and the right to set priorities.

First, members, load and reader share two processors. Then the leader's loop has one of them, and on the other one the load gets only what the rest
leaves, as if a third processor were free. A client without TLS costs the loop half as much as one with TLS, and costs the load little. So twice as
many of them show how the loop copes with more handshakes than two processors can compute.
"""
import os, subprocess, sys
from transfer import *
import bench

SECONDS = 8
PROCESSORS = os.sched_getaffinity(0)


def pair():
    """A certificate as most servers have it, on the curve P-256."""
    files = scratch("cert"), scratch("key")
    code, out, err = run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2", "-subj",
                          "/CN=127.0.0.1", "-addext", "subjectAltName=IP:127.0.0.1", "-out", files[0], "-keyout", files[1]])
    assert code == 0, err
    return files


def reads(member, count):
    """p50 and p99 of one client's linearizable reads, in microseconds."""
    return bench.h2load(member, "KV/Range", message("RangeRequest")(key=b"k"), count, 1)[1:3]


def set_apart(cluster, leader):
    """The leader's loop gets a processor, and what it waits for goes first on the other one."""
    others = [m.process.pid for m in cluster.members if m is not leader] + [int(task) for task in os.listdir("/proc/self/task")]
    for pid in others:
        os.sched_setscheduler(pid, os.SCHED_FIFO, os.sched_param(5))
    for pid in others + [int(task) for task in os.listdir("/proc/%d/task" % leader.process.pid)]:
        os.sched_setaffinity(pid, {0 if pid == leader.process.pid else 1})


def measure(rate, files, is_apart):
    cluster = EarCluster([OURS] * 3, flags=["--heartbeat-interval", "%d" % (BEAT * 1000), "--election-timeout", "2000"], pair=files)
    try:
        leader = cluster.leader()
        leader.call("KV/Put", key=b"k", value=b"v")
        if is_apart:
            # The first client starts the threads for handshakes.
            if files:
                run(["h2load", "--h1", "-n", "1", "https://%s/version" % leader.endpoint])
            set_apart(cluster, leader)
        ear = cluster.relays[cluster.members.index(leader)]
        reads(leader, 2000)
        quiet = reads(leader, 15000)
        began = time.time()
        count = rate * SECONDS
        period = max(1, 1000 // rate)
        priority = ["chrt", "-o", "0", "nice"] if is_apart else ["chrt", "-i", "0"]
        pace = ["-r", str(rate * period // 1000), "--rate-period=%dms" % period]
        url = "http%s://%s/version" % ("s" if files else "", leader.endpoint)
        load = subprocess.Popen(priority + ["h2load", "--h1", "-n", str(count), "-c", str(count)] + pace + [url], stdout=subprocess.PIPE, text=True)
        busy = reads(leader, 15000)
        gap, beats = ear.longest(HEARTBEAT, began + 0.5)
        out = load.communicate(timeout=120)[0]
        took = time.time() - began
        assert "%d succeeded" % count in out, out[-1500:]
        assert cluster.leader() is leader, "the leader changed"
        return quiet, busy, gap, count / took
    finally:
        cluster.kill()
        # New processes and threads begin like this one.
        os.sched_setscheduler(0, os.SCHED_OTHER, os.sched_param(0))
        os.sched_setaffinity(0, PROCESSORS)


def main():
    rate = int(sys.argv[1]) if sys.argv[1:] else 2000
    for what, wanted, files, is_apart in [("clients with TLS", rate, pair(), False), ("the same, and the loop has a processor", rate // 4, pair(), True),
                                          ("clients without TLS, and the loop has a processor", rate * 2, None, True)]:
        quiet, busy, gap, reached = measure(wanted, files, is_apart)
        print("%s: %.0f new ones a second; heartbeats at most %.0f ms apart; another client's reads p50 %d and p99 %d us instead of %d and %d"
              % (what, reached, gap * 1000, *busy, *quiet), flush=True)


if __name__ == "__main__":
    main()
