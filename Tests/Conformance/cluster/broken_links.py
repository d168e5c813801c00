"""Two followers that cannot reach each other: every tool and automatic action must see that the cluster depends on its leader."""
import json
import urllib.request

from support import bulk
from support.clusters import STEADY
from support.fronts import proxy
from support.lib import GO, OURCTL, OURS, Score, need, run, until
from support.relays import Relay, RelayedCluster
from support.witnesses import log_of

need(OURS, "our etcd")
need(GO, "Debian's etcd-server")


class Firewall(Relay):
    """Silently drops the Raft traffic on the connections that one member has opened."""
    blocked = None

    def __init__(self, port, target):
        self.callers = {}
        super().__init__(port, target)

    def swallows(self, piece, connection, is_reply):
        if not is_reply and (header := piece[:2000].lower().partition(b"x-server-from: ")[2]):
            self.callers[connection] = int(header.split()[0], 16)
        return self.callers.get(connection, 0) == self.blocked


class FirewalledCluster(RelayedCluster):
    kind = Firewall

    def __init__(self, binaries, flags=()):
        super().__init__(binaries, [*STEADY, *flags])
        self.lead(self.members[0])

    def ctl(self, *words):
        code, out, err = run([OURCTL, "--endpoints", self.members[0].endpoint, *words], timeout=120)
        return code, out + err

    def separate_followers(self):
        self.relays[1].blocked, self.relays[2].blocked = (self.members[number].status().header.member_id for number in (2, 1))


def check_commands(score, cluster):
    score.equal("the leader of a connected cluster can be stopped", cluster.ctl("member", "can-stop", "m0", "--wait", "60s")[0], 0)
    cluster.separate_followers()
    assert until(lambda: all(cluster.members[number].active_peers() == 1 for number in (1, 2)), 60), cluster.tails()
    for words in (["can-stop", "m0"], ["replace", "m0", "--force", "--wait=false"]):
        code, text = cluster.ctl("member", *words)
        score.check("%s refuses, and names the link" % words[0], code == 1 and "between m1 and m2" in text, text)
    score.equal("a follower can still be stopped", cluster.ctl("member", "can-stop", "m1", "--wait", "60s")[0], 0)
    report = cluster.ctl("doctor")[1]
    score.check("the doctor agrees", "failure tolerance 0" in report, report)
    score.check("the doctor names the link", "there is no working connection between m1 and m2" in report, report)


def ours(score):
    cluster = FirewalledCluster([OURS] * 3, ["--auto-defrag-threshold-megabytes", "2"])
    leader = cluster.members[0]
    score.check("the tolerance is 1 at first", until(lambda: leader.metric("etcd_server_failure_tolerance") == 1))
    check_commands(score, cluster)
    score.check("and so does the metric", until(lambda: "\netcd_server_failure_tolerance 0\n" in leader.get("/metrics")))
    view = json.loads(leader.get("/status/cluster"))
    score.equal("and the statuses", (view["failureTolerance"], [len(row["facts"]["links"]) for row in view["members"]]), (0, [2, 1, 1]))
    score.check("which name no files", leader.data not in json.dumps(view))
    relayed = json.load(urllib.request.urlopen("%s/diagnosis?member=%s" % (leader.peer_url, view["members"][2]["id"]), timeout=30))
    score.equal("the leader relays the facts of a member to those that cannot reach it", relayed["name"], "m2")
    front = proxy(OURS, [leader.endpoint])
    for words, advice in ((["can-stop"], "name the member"), (["replace", "m1"], "set --endpoints to a member")):
        code, _, err = run([OURCTL, "--endpoints", front.endpoint, "member", *words])
        score.check("%s does not guess at a proxy" % words[0], code and advice in err, err)
    bulk.put_keys(leader, range(100), bytes(50_000))
    leader.call("KV/Compact", revision=leader.call("KV/DeleteRange", key=b"\0", range_end=b"\0").header.revision, physical=True)
    score.check("the leader does not defragment", until(lambda: "the cluster depends on this member" in log_of(leader), 90)
                and "starting automatic" not in log_of(leader), leader.tail())
    cluster.relays[1].blocked = cluster.relays[2].blocked = None
    score.equal("once the link is back, it can be stopped", cluster.ctl("member", "can-stop", "m0", "--wait", "60s")[0], 0)
    cluster.kill()


def go_followers(score):
    cluster = FirewalledCluster([OURS, GO, GO])
    check_commands(score, cluster)
    cluster.kill()


Score("broken_links").run([ours, go_followers])
