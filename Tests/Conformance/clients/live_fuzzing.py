"""Extreme requests to processes that live, which must go on doing so: members, proxies, and members among each other.

usage: live_fuzzing.py [--seconds N] [--seed TEXT] [--number N] [part ...]

Each part sends for so many seconds (5), in rounds. After a round all processes must be there, start again from what they have
written, and hold the same keys. Where one does not, the request that did it is looked for on fresh processes and printed as a
command; `--seed TEXT --number N part` sends it again.
"""
import argparse, threading
from support.clusters import *
from support.extremes import *
from support import fronts, proxies

FLAGS = ["--enable-v2", "--enable-pprof", "--snapshot-count", "500", "--logger", "zap", "--log-outputs", "stderr", "--log-level", "error"]
ROUND = 2000


class View:
    """One address to ask, and what a request may need to know of those behind it. `ids` begins with the member that is asked."""

    def __init__(self, endpoint, peer_endpoint, ids, cluster, store):
        self.endpoint, self.peer_endpoint, self.ids, self.cluster, self.store = endpoint, peer_endpoint, ids, cluster, store
        self.client = Client(endpoint)
        self.channel = self.client.channel
        self.tree = json.dumps({"Root": node("/", {"0": node("/0", {"members": node("/0/members", {
            "%x" % id: node("/0/members/%x" % id, {"raftAttributes": node("/0/members/%x/raftAttributes" % id, value='{"peerURLs":[]}')})
            for id in ids})}), "1": node("/1", {})}), "CurrentIndex": 9, "CurrentVersion": 2}).encode()


def node(path, children=None, value=""):
    return {"Path": path, "CreatedIndex": 1, "ModifiedIndex": 1, "ExpireTime": "0001-01-01T00:00:00Z", "Value": value,
            "Children": children}


class Target:
    """Members, and perhaps something in front of them."""
    # Whether what is sent leaves the members able to agree.
    agrees = True

    def __init__(self, count=1):
        self.cluster = Cluster([OURS] * count, FLAGS)
        self.front = self.start_front()
        members = self.cluster.members
        headers = [member.status().header for member in members]
        ids = [header.member_id for header in headers]
        parts = members[0].call("Maintenance/Status") and Client(members[0].endpoint).download(
            "Maintenance/Snapshot", message("SnapshotRequest")())
        store = b"".join(part.blob for part in parts)[:-32]
        self.views = [View(self.front.endpoint if self.front else member.endpoint, "127.0.0.1:%d" % member.peer,
                           ids[place:] + ids[:place], headers[0].cluster_id, store) for place, member in enumerate(members)]

    def start_front(self):
        return None

    @property
    def processes(self):
        return self.cluster.members + ([self.front] if self.front else [])

    def ended(self):
        """What is said of the first process that is not there; empty where all are."""
        for process in self.processes:
            code = process.process.poll()
            if code is not None:
                name = getattr(process, "name", "the front end")
                return "%s ended with %d\n%s" % (name, code, said(process.log))
        return ""

    def problem(self, is_killed=False):
        """Whether everything lives, and does so again after a start from what is on the disk."""
        try:
            if self.agrees and not self.ended():
                self.disarm()
        except AssertionError as error:
            return self.ended() or str(error)
        if self.ended():
            return self.ended()
        for member in self.cluster.members:
            if is_killed:
                member.kill()
            else:
                code = member.stop()
                if code not in (0, -15):
                    return "%s ended with %d when it was asked to end\n%s" % (member.name, code, said(member.log))
        for member in self.cluster.members:
            member.start(wait=False)
        try:
            for member in self.cluster.members:
                member.wait_ready(40) if self.agrees else self.wait_listening(member)
            if self.agrees:
                # A revision that is not compacted, whatever was sent before: hashes are compared at the newest one.
                self.cluster.retry("KV/Put", message("PutRequest")(key=b"alive"))
            if self.agrees and not self.cluster.is_equal():
                return "the members differ: %s" % self.cluster.hashes()
        except Exception as error:
            return self.ended() or "after the start: %r" % error
        return self.ended()

    def wait_listening(self, member):
        end = time.time() + 60
        while time.time() < end and member.is_up():
            try:
                # Forged entries can make the committed logs contradict each other. The member then rightly serves no clients.
                with open(member.log, "rb") as log:
                    return member.get("/livez" if b"committed logs contradict each other" in log.read() else "/version", timeout=5)
            except OSError:
                time.sleep(0.02)
        raise AssertionError("%s does not listen" % member.name)

    def disarm(self):
        """An alarm that was raised would keep everything else out."""
        for alarm in self.cluster.retry("Maintenance/Alarm", message("AlarmRequest")()).alarms:
            self.cluster.retry("Maintenance/Alarm", message("AlarmRequest")(action=2, memberID=alarm.memberID, alarm=alarm.alarm))

    def end(self):
        for view in self.views:
            view.client.close()
        if self.front:
            self.front.kill()
        self.cluster.kill()


def said(log):
    """The end of a log: why a process ended stands in its first lines."""
    with open(log, "rb") as f:
        lines = f.read().decode("utf-8", "replace").splitlines()[-200:]
    marks = [i for i, line in enumerate(lines) if re.search("Fatal error|invariant broken|panic|\"fatal\"", line)]
    start = marks[0] if marks else max(0, len(lines) - 10)
    return "\n".join("   " + line[:400] for line in lines[start:start + 12])


class ThreeMembers(Target):
    def __init__(self):
        super().__init__(3)


class ForgedMembers(ThreeMembers):
    agrees = False


class BehindHTTPProxy(Target):
    def start_front(self):
        front = proxies.Proxy(OURS, "on", [member.peer_url for member in self.cluster.members])
        front.wait_endpoints()
        return front


class BehindGRPCProxy(Target):
    def start_front(self):
        return fronts.proxy(OURS, [member.endpoint for member in self.cluster.members])


PARTS = {"member": (Target, client_request), "cluster": (ThreeMembers, client_request), "proposals": (ThreeMembers, proposal_request),
         "peers": (ForgedMembers, peer_request), "http_proxy": (BehindHTTPProxy, http_request),
         "grpc_proxy": (BehindGRPCProxy, client_request)}


class Run:
    """One part: its rounds, and the search for the request that did harm."""

    def __init__(self, name, seed):
        self.name, self.seed = name, seed
        self.kind, self.make = PARTS[name]
        self.next = 0

    def request(self, number, target):
        view = target.views[number % len(target.views)]
        return self.make(random.Random("%s/%d" % (self.seed, number)), view), view

    def send(self, number, target):
        if number % 100 == 99 and target.agrees:
            try:
                target.disarm()
            except AssertionError:
                pass
        request, view = self.request(number, target)
        try:
            request.send(view)
        except (OSError, ValueError, UnicodeError, view.client.grpc.RpcError):
            pass

    def round(self, target, until, count=ROUND):
        """Sends with several threads until the time is over or a process is; answers the numbers that were sent."""
        sent, lock = [], threading.Lock()

        def work():
            while not sent or time.time() < until:
                with lock:
                    if len(sent) >= count or len(sent) % 20 == 0 and target.ended():
                        return
                    number, self.next = self.next, self.next + 1
                    sent.append(number)
                self.send(number, target)
        threads = [threading.Thread(target=work) for _ in range(4)]
        run_all(threads)
        return sent

    def run(self, score, seconds):
        began, rounds, target = time.time(), 0, self.kind()
        until = time.time() + seconds
        while not rounds or time.time() < until:
            sent = self.round(target, until)
            problem = target.problem(is_killed=rounds % 2 == 1)
            rounds += 1
            if problem:
                target.end()
                score.check("%s lives on" % self.name, False, problem + "\n" + self.culprit(sent))
                target = self.kind()
            else:
                score.check("%s lives on" % self.name, True)
        target.end()
        print("(%s took %d requests in %d rounds and %.0f s)" % (self.name, self.next, rounds, time.time() - began), flush=True)

    def fails(self, numbers):
        target = self.kind()
        try:
            for number in numbers:
                self.send(number, target)
                if target.ended():
                    return True
            return bool(target.problem())
        finally:
            target.end()

    def culprit(self, numbers):
        """The request after which nothing is well, as a command."""
        if not self.fails(numbers):
            return "   not again, one after the other: --seed %s, numbers %d to %d" % (self.seed, numbers[0], numbers[-1])
        low, high = 0, len(numbers)
        while high - low > 1:
            middle = (low + high) // 2
            if self.fails(numbers[:middle]):
                high = middle
            else:
                low = middle
        last = numbers[high - 1]
        alone = self.fails([last])
        target = self.kind()
        try:
            request, view = self.request(last, target)
            return "   %s: live_fuzzing.py --seed %s --number %d %s\n   %s" % (
                "this alone does it" if alone else "with those since %d before it" % numbers[0], self.seed, last, self.name,
                request.command(view))
        finally:
            target.end()

    def again(self, score, number):
        target = self.kind()
        request, view = self.request(number, target)
        print(request.command(view), flush=True)
        self.send(number, target)
        problem = target.problem()
        target.end()
        score.check("%s lives on" % self.name, not problem, problem)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--seconds", type=float, default=5)
    parser.add_argument("--seed", default=str(random.SystemRandom().randrange(1 << 32)))
    parser.add_argument("--number", type=int)
    parser.add_argument("parts", nargs="*", choices=[[]] + list(PARTS))
    chosen = parser.parse_args()
    score = Score("live_fuzzing")
    for name in chosen.parts or PARTS:
        run = Run(name, chosen.seed)
        if chosen.number is not None:
            run.again(score, chosen.number)
        else:
            run.run(score, chosen.seconds)
    score.close()


main()
