"""The output of `etcdctl` and `etcdutl` with ETCDCTL_OUTPUT_VERSION=3.7, and the default output where it differs.

The expectations follow the printers in the source of etcd 3.7.1, because no registry has its programs.
"""
import json
import re

from support.lib import OURCTL, OURS, OURUTL, Client, Score, Server, free_port, need, run, scratch, until

need(OURS, "our etcd")
score = Score("output_versions")
VARIABLE: str = "ETCDCTL_OUTPUT_VERSION"


def attempt(server: Server, words: str, version: str = "3.7", given: str | None = None) -> tuple[int, str, str]:
    return run([OURCTL, "--endpoints", server.endpoint, "--command-timeout=60s", *words.split()], input=given, env={VARIABLE: version})


def ctl(server: Server, words: str, version: str = "3.7", given: str | None = None) -> str:
    code, out, err = attempt(server, words, version, given)
    assert code == 0 and VARIABLE not in err, (words, code, err)
    return out


def matches(server: Server, words: str, pattern: str, version: str = "3.7") -> None:
    out = ctl(server, words, version)
    score.check(f"{version or 'default'}: {words}", re.fullmatch(pattern, out, re.S), out)


def field_names(text: str) -> str:
    return " ".join(re.findall(r'^"(\w+)" :', text, re.M))


def endpoints() -> None:
    server = Server(OURS)
    size = r"[\d.]+ [kMG]?B"
    matches(server, "endpoint status", rf"\S+, \w+, [\d.]+, [\d.]*, {size}, {size}, \d+%, 2.1 GB, true, false, \d+, \d+, \d+, , , false\n")
    matches(server, "endpoint status", rf"\S+, \w+, [\d.]+, {size}, true, false, \d+, \d+, \d+, \n", version="")
    score.equal("the fields of the status", field_names(ctl(server, "endpoint status -w fields")),
                "ClusterID MemberID Revision RaftTerm Version StorageVersion DBSize DBSizeInUse DBSizeQuota Leader IsLearner RaftIndex RaftTerm "
                "RaftAppliedIndex Errors Endpoint DowngradeTargetVersion DowngradeEnabled")
    score.equal("a table", ctl(server, "endpoint hashkv -w table").splitlines(), [
        "┌─────────────────┬────────────┬───────────────┐",
        "│    ENDPOINT     │    HASH    │ HASH REVISION │",
        "├─────────────────┼────────────┼───────────────┤",
        f"│ {server.endpoint} │ 1084519789 │             1 │",
        "└─────────────────┴────────────┴───────────────┘"])
    matches(server, "endpoint hashkv -w fields", r'.*"Hash" : 1084519789\n"HashRevision" : 1\n\n')
    matches(server, "endpoint health -w table", r"┌.*┘\n")
    matches(server, "defrag", r"Finished defragmenting etcd member\[\S+\]\. took \S+s\n")
    Client(server.endpoint).call("Maintenance/Alarm", action=1, memberID=255, alarm=1)
    matches(server, "alarm list", "memberID:255 alarm:NOSPACE\n")
    matches(server, "alarm list", "memberID:255 alarm:NOSPACE \n", version="")
    matches(server, "alarm list --hex -w fields", r'.*"MemberID" : ff\n.*')


def keys() -> None:
    server = Server(OURS)
    code, _, err = attempt(server, "put a 1", version="3.8")
    score.check("an unknown version fails before the write", code != 0 and VARIABLE in err and ctl(server, "get a") == "", err)
    header = Client(server.endpoint).call("Lease/LeaseGrant", ID=255, TTL=3600).header
    ctl(server, "put a 1 --lease ff")
    for words in ("get a", "get a --prefix", "lease list", "lease timetolive ff", "lease keep-alive --once ff", "put a 1 --lease ff --prev-kv"):
        matches(server, words + " --hex -w fields", f'"ClusterID" : {header.cluster_id:x}\n.* : 00000000000000ff\n.*')
        matches(server, words + " --hex -w fields", f'"ClusterID" : {header.cluster_id}\n.* : 255\n.*', version="")
    responses = json.loads(ctl(server, "txn -w json", given="\nput b 1\nget b\ndel c\n\n\n"))["responses"]
    score.equal("txn", [name for each in responses for name in each["Response"]], ["response_put", "response_range", "response_delete_range"])
    event = json.loads(attempt(server, "watch b --rev 1 -w json -- false")[1])
    score.equal("watch", list(event), ["Header", "Events", "CompactRevision", "Canceled", "Created", "CancelReason"])
    ctl(server, "role add root")
    matches(server, "role get root", re.escape("Role root\nKV Read:\n\t[, <open ended>\nKV Write:\n\t[, <open ended>\n"))


def members() -> None:
    server = Server(OURS)
    peer = f"http://127.0.0.1:{free_port()}"
    learner = json.loads(ctl(server, f"member add b --learner --peer-urls {peer} --hex -w json", version=""))["member"]["ID"]
    listed = json.loads(ctl(server, "member list --hex -w json", version=""))["members"]
    score.equal("by default, --hex marks the learner", [each["ID"] for each in listed if each.get("isLearner")], [learner])
    score.equal("and has both spellings", [each["clientURLs"] + each["clientURLS"] for each in listed if each["name"]], [[server.url] * 2])
    expected = re.sub(r'(_id"|"ID"):(\d+)', lambda found: f'{found[1]}:"{int(found[2]):x}"', ctl(server, "member list -w json"))
    score.equal("--hex changes only the IDs", ctl(server, "member list --hex -w json"), expected)
    matches(server, "member list --hex -w fields", rf'"ClusterID" : \w+\n"MemberID" : \w+\n"RaftTerm" : .*"ID" : {learner}\n.*')
    matches(server, f"member remove {learner} --hex -w json", r'.*"members":\[\{"ID":"\w+",.*')
    matches(server, f"member add c --learner --peer-urls http://127.0.0.1:{free_port()}", r"Member +\w+ added as learner to cluster .*")


def snapshots() -> None:
    for cluster, stored in (("3.5", ""), ("3.7", "3.7.0")):
        server, path = Server(OURS, flags=["--preferred-cluster-version", cluster]), scratch("snapshot.db")
        assert until(lambda: ctl(server, "endpoint status").split(", ")[3].startswith(cluster), 60), server.tail()
        for words in ("put a 1", "put a 2", "put b 1", "del b", "put c 1", "del c", "put c 2"):
            ctl(server, words)
        matches(server, f"snapshot save {path}", rf"Snapshot saved at \S+\nServer version {cluster}.0\n")
        status = json.loads(run([OURUTL, "snapshot", "status", path, "-w", "json"], env={VARIABLE: "3.7"})[1])
        score.equal("etcdutl counts the current keys", (status["totalKey"], status["version"]), (2, stored))
        matches(server, f"snapshot status {path}", rf"\w+, 8, 2, [\d.]+ kB, {stored}\n")


score.run([endpoints, keys, members, snapshots])
