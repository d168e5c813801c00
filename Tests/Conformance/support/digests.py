"""Compacts a healthy cluster, and checks that its members find nothing wrong with each other."""
import json
import time
import urllib.error
import urllib.request

from support.clusters import Cluster, ClusterMember
from support.lib import Score, message, until
from support.repairs import SUSPICION, repair_of
from support.witnesses import log_of

# Members compare their digests once a second, and log nothing if they agree.
COMPARISON_SECONDS = 1.5


def digest_at(member: ClusterMember, index: int) -> dict[str, int] | None:
    try:
        with urllib.request.urlopen("%s/members/digest?index=%d" % (member.peer_url, index), timeout=5) as reply:
            return json.load(reply)
    except urllib.error.HTTPError:
        return None


def compact(cluster: Cluster) -> list[dict[str, int]]:
    """Returns the digest of each member at a new compaction."""
    leader = cluster.leader()
    revision = cluster.retry("KV/Put", message("PutRequest")(key=b"compaction")).header.revision
    first = leader.status().raftIndex
    leader.call("KV/Compact", revision=revision)
    indexes = range(first, leader.status().raftIndex + 1)
    index = until(lambda: next((index for index in indexes if digest_at(leader, index)), None))
    assert index, "the leader has no digest\n" + leader.tail()
    return [until(lambda: digest_at(member, index)) or {} for member in cluster.members]


def check_agreement(score: Score, name: str, cluster: Cluster) -> None:
    """Parts with the same name are equal. Members of different releases may use different names."""
    digests = compact(cluster)
    score.check(name + ": every member has a whole digest", all(len(digest) >= 5 for digest in digests), digests)
    differing = {part for digest in digests for other in digests for part in digest if other.get(part, digest[part]) != digest[part]}
    score.equal(name + ": parts that differ", differing, set())


def check_no_alarm(score: Score, name: str, cluster: Cluster) -> None:
    check_agreement(score, name, cluster)
    time.sleep(COMPARISON_SECONDS)
    score.equal(name + ": alarms", list(cluster.retry("Maintenance/Alarm", message("AlarmRequest")()).alarms), [])
    for member in getattr(cluster, "everyone", cluster.members):
        score.equal("%s: suspicions of %s" % (name, member.name), [line for line in log_of(member).splitlines() if SUSPICION.search(line)], [])
        score.equal("%s: repairs of %s" % (name, member.name), repair_of(member), {"count": 0})
