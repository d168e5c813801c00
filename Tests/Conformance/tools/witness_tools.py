"""What operators see of a witness and of a repair: `etcdctl`, the doctor, the console and the metrics. Printed commands are run as printed.

usage: witness_tools.py [case ...]

With PICTURES=DIRECTORY the console's screenshot is kept there.
"""
import json
import os
import re
import shutil
import signal
import subprocess
import time
import urllib.error

from support.clusters import STEADY, ClusterMember, put_many
from support.lib import NEWER, OURCTL, OURS, Score, free_port, need, need_newer, run, scratch, started, until
from support.remedies import proves
from support.witnesses import WitnessCluster, facts, log_of

need(OURS, "our etcd")
score = Score("witness_tools")
SECOND = "w is the witness of this cluster, and a cluster has only one"
# A stalled member must not cause an election. The variable also reaches members that are started by a printed command.
os.environ["ETCD_ELECTION_TIMEOUT"] = STEADY[1]


def ctl(at, *words, api="3", home=None):
    """(exit code, output and errors) of etcdctl at these members."""
    env = {"ETCDCTL_API": api, "HOME": home or scratch("home")}
    code, out, err = run([OURCTL, "--endpoints", ",".join(member.url for member in at), *words], env=env, input="", timeout=90)
    return code, out + err


def findings(at, *words):
    code, out, err = run([OURCTL, "--endpoints", ",".join(member.url for member in at), "doctor", "-w", "json", *words], env={"ETCDCTL_API": "3"})
    assert out, (code, err)
    # Slow syncs and a full disk are this machine's.
    return [finding for finding in json.loads(out)["findings"] if finding["subject"] != "disk"]


def found(at, words, seconds=60):
    """The finding with these words, as soon as the doctor has it."""
    finding = until(lambda: next((finding for finding in findings(at) if words in finding["text"]), None), seconds)
    assert finding, "no finding says %r: %s" % (words, findings(at))
    return finding


def check_healthy(title, at, *words):
    is_healthy = until(lambda: not findings(at, *words), 60)
    score.check(title + ": the doctor finds nothing", is_healthy, is_healthy or findings(at, *words))


def start_as_printed(member, said):
    """Starts a member by the command in an output of etcdctl, in an empty directory."""
    command = re.search(r"^etcd \\\n(?:  .*\\\n)*  .*$", said, re.M)
    assert command, said
    # A member that was removed while it ran ends by itself, and has its ports until then.
    until(lambda: not member.is_up(), 60)
    place = scratch("place")
    os.makedirs(place + "/programs")
    os.symlink(OURS, place + "/programs/etcd")
    member.log, member.data = scratch("log"), "%s/%s.etcd" % (place, member.name)
    with open(member.log, "ab") as out:
        member.process = subprocess.Popen(["sh", "-c", "exec " + command[0]], cwd=place, stdout=out, stderr=out,
                                          env={**os.environ, "PATH": place + "/programs:" + os.environ["PATH"]})
    started(member)


class Replacement:
    """A run of `etcdctl member replace`, up to the moment when it waits for the new member."""

    def __init__(self, at, member, *words, home=None):
        self.member, self.out = member, scratch("replace")
        # The command cannot know where a witness has listened.
        own = ["--", "--listen-client-urls", member.url] if member.name == "w" else []
        with open(self.out, "w") as out:
            self.process = subprocess.Popen([OURCTL, "--endpoints", ",".join(other.url for other in at), "member", "replace", member.name, *words, *own],
                                            stdout=out, stderr=out, stdin=subprocess.DEVNULL,
                                            env={**os.environ, "HOME": home or scratch("home"), "ETCDCTL_API": "3"})
        until(lambda: "waiting for" in self.said or self.process.poll() is not None, 90)

    @property
    def said(self):
        with open(self.out) as out:
            return out.read()

    def finish(self, title, words):
        try:
            start_as_printed(self.member, self.said)
            score.check(title + ": the command ends well", self.process.wait(120) == 0 and words in self.said, self.said)
        finally:
            self.process.kill()


def add_witness(cluster, title):
    """Adds the witness with etcdctl, and starts it as printed."""
    witness = cluster.witness = ClusterMember(cluster, "w", OURS, state="existing", flags=["--witness"])
    # The printed command takes the port below the peer port for clients.
    while witness.client != witness.peer - 1:
        witness.client, witness.peer = witness.peer, free_port()
    replies = []

    def is_added():
        replies.append(ctl(cluster.members[:1], "member", "add", "w", "--witness", "--peer-urls", witness.peer_url))
        return "unhealthy cluster" not in replies[-1][1]
    until(lambda: all("not_decided" not in member.get("/version") for member in cluster.up()))
    until(is_added, 60)
    code, said = replies[-1]
    score.check(title + ": member add prints the variable", code == 0 and '\nETCD_WITNESS="true"\n' in said, said)
    score.check(title + ": and a command without advertised client URLs", "  --witness \\\n" in said and "--advertise-client-urls" not in said, said)
    start_as_printed(witness, said)
    witness.client = int(re.search(r"--listen-client-urls http://127.0.0.1:(\d+)", said)[1])
    witness.wait_ready()
    return witness


def commands():
    """A healthy cluster: every command names the witness or leaves it alone."""
    cluster = WitnessCluster(flags=["--enable-v2", "--unsafe-no-fsync", "--bcrypt-cost=4"],
                             own={"m0": ["--quota-backend-bytes=99999999"], "m1": ["--quota-backend-bytes=99999999"]})
    at, witness = cluster.members, cluster.witness
    put_many(cluster.settle(), 200)
    cluster.settle()

    lines = ctl(at, "member", "list")[1].splitlines()
    score.equal("member list", sorted(line.split(", ", 2)[2] for line in lines),
                ["%s, %s, %s, false" % (member.name, member.peer_url, member.url) for member in at] + ["w, %s, , false, witness" % witness.peer_url])
    for form, pattern in (("table", r"IS WITNESS \|(.|\n)* w \|.* false \| +true \|"),
                          ("fields", r'"Name" : "w"\n.*\n"IsLearner" : false\n"IsWitness" : true\n')):
        said = ctl(at, "member", "list", "-w", form)[1]
        score.check("member list -w " + form, re.search(pattern, said), said)
    for more in ([], ["--hex"]):
        listed = json.loads(ctl(at, "member", "list", "-w", "json", *more)[1])["members"]
        score.equal("member list -w json %s" % more, [member["name"] for member in listed if member.get("isWitness")], ["w"])

    for words in ("endpoint status --cluster", "endpoint hashkv --cluster", "defrag --cluster"):
        code, said = ctl(at, *words.split())
        score.check(words + " visits the members with data", code == 0 and len(said.splitlines()) == 2, said)
    code, said = ctl(at, "endpoint", "health", "--cluster")
    score.check("endpoint health --cluster reports every voter", code == 0 and len(said.splitlines()) == 3, said)
    for words in ("space", "space recover", "alarm list", "downgrade validate 3.6", "snapshot save " + scratch("snapshot")):
        code, said = ctl(at[:1], *words.split())
        score.check(words, code == 0 and "not started" not in said, said)
    code, said = ctl(at, "cluster-health", api="2")
    score.check("cluster-health", code == 0 and "is healthy: it is the witness" in said and "cluster is healthy" in said, said)
    said = ctl(at, "member", "list", api="2")[1]
    score.check("member list of v2", said.count("isWitness") == 1 and "clientURLs= isLeader=false isWitness=true" in said, said)

    for words, reason in (([], SECOND), (["--learner"], "a witness votes, so it cannot be a learner")):
        code, said = ctl(at, "member", "add", "x", "--witness", "--peer-urls", "http://127.0.0.1:1", *words)
        score.check("member add --witness %s is refused" % words, code != 0 and reason in said, said)
    for words, reason in ((["w"], "w is healthy"), (["m1", "--witness", "--force"], "it has data")):
        code, said = ctl(at, "member", "replace", *words)
        score.check("member replace %s is refused" % words, code != 0 and reason in said, said)

    # No member has a hash at the revision of a compaction.
    put_many(at[0], 1)
    cluster.settle()
    check_healthy("at the members with data", at)
    check_healthy("at the witness", [witness])
    said = ctl(at, "doctor")[1]
    score.check("the doctor's sum", ": 2 members and the witness w, leader m" in said and "not checked" not in said, said)
    score.equal("the metric", [member.metric("etcd_server_is_witness") for member in cluster.everyone], [0, 0, 1])

    for words in ("user add root:secret", "auth enable"):
        assert ctl(at, *words.split())[0] == 0
    check_healthy("with authentication", at, "--user", "root:secret")
    try:
        shown = witness.get("/diagnosis/cluster")
    except urllib.error.HTTPError as error:
        shown = error.code
    score.equal("the witness, which knows no users, does not show the facts of the others", shown, 403)


def failures():
    """The doctor's findings while members with data fail one after the other."""
    cluster = WitnessCluster()
    leader = cluster.settle()
    other = next(member for member in cluster.members if member is not leader)
    other.kill()
    put_many(leader, 10)
    finding = found([leader], "relies on the witness")
    score.equal("reliance", (finding["member"], finding["text"]),
                (leader.name, "relies on the witness w in place of %s: new writes have only one copy" % other.name))
    found([leader], "one more failure stops all writes")
    score.equal("reliance: the metric", leader.metric("etcd_server_relies_on_witness"), 1)
    code, said = ctl([leader], "member", "replace", "w", "--force")
    score.check("the witness is not replaced meanwhile", code != 0 and "1 fit voter would remain, and the quorum is 2" in said, said)

    leader.kill()
    other.start(wait=False)
    # A member serves no clients until it has known a leader, so only the witness can be asked.
    finding = found([cluster.witness], "no leader: the newest writes are only on %s, so the witness w does not vote for %s" % (leader.name, other.name))
    lost = re.search(r"stop all members, start m. once with --force-new-cluster.* loses up to (\d+) acknowledged writes", finding["remedy"][1]["text"])
    score.check("no leader: what would be lost", lost and 11 <= int(lost[1]) < 20, finding)
    score.equal("no leader: it is said once", [finding["subject"] for finding in json.loads(cluster.witness.get("/diagnosis/cluster"))["findings"]
                                               if finding["subject"] != "disk"], ["witness"])
    score.check("no leader: the member logs why", until(lambda: "probably lacks writes" in log_of(other), 60), other.tail())
    score.check("no leader: the witness knows none either", until(lambda: facts(cluster.witness)["leader"] == "0", 60), facts(cluster.witness))
    leader.start()
    check_healthy("both are back", cluster.members)
    score.check("both are back: the metric", until(lambda: not any(member.metric("etcd_server_relies_on_witness") for member in cluster.members)))


def alone():
    """One member with data gains nothing from a witness."""
    cluster = WitnessCluster([OURS], witness=False)
    witness = add_witness(cluster, "one member")
    at = cluster.members
    score.check("the log names the witness", re.search(r"added member \w+ \[%s\] to cluster \w+ as a witness" % witness.peer_url, log_of(at[0])), at[0].tail())
    code, said = ctl(at, "member", "replace", "m0", "--force")
    score.check("the only member with data is not replaced", code != 0 and "only voting member with data" in said, said)
    command = found([witness], "one data member and a witness cannot tolerate a failure")["remedy"][1]["command"]
    score.check("the remedy runs, although the doctor has asked the witness", until(lambda: run(["sh", "-c", command])[0] == 0), command)
    proves(score, "removeWitness", command, lambda: not findings(at))
    score.check("without the witness: the list has no further column", "WITNESS" not in ctl(at, "member", "list", "-w", "table")[1])


def replace_witness():
    cluster = WitnessCluster(flags=["--enable-v2"])
    at, witness = cluster.members, cluster.witness
    put_many(cluster.settle(), 200)
    witness.kill()
    score.equal("a dead witness", found(at, "is the witness and does not reply")["member"], "w")
    code, said = ctl(at, "cluster-health", api="2")
    score.check("a dead witness: cluster-health", code != 0 and "it is the witness, and does not reply" in said and "degraded" in said, said)

    home = scratch("home")
    first = Replacement(at, witness, home=home)
    first.process.send_signal(signal.SIGINT)
    score.check("an interrupted replacement", first.process.wait(20) != 0 and "added w again as a witness" in first.said, first.said)
    code, said = ctl(at, "member", "replace", "w", "--wait=false")
    score.check("it goes on without its note too", code == 0 and "  --witness \\\n" in said and "removed" not in said, said)
    Replacement(at, witness, home=home).finish("it goes on", "has started and votes")
    check_healthy("a new witness", at)

    witness.kill()
    began = time.time()
    Replacement(at, witness).finish("a dead witness", "has started and votes")
    print("a witness was replaced in %.1f s" % (time.time() - began))


def replace_data():
    """The witness counts as a healthy voter, although it has no client URL."""
    cluster = WitnessCluster()
    at, leader = cluster.members, cluster.settle()
    other = next(member for member in at if member is not leader)
    put_many(leader, 200)
    other.kill()
    Replacement([leader], other).finish("a dead member with data", "is level and votes")
    Replacement(at, leader, "--force").finish("the leader", "is level and votes")
    score.check("the new members hold the same keys", cluster.is_equal(), cluster.hashes())
    check_healthy("both are new", at)


def beside_go():
    """Go members do not know what a witness is, so the tools ask the witness itself."""
    need_newer()
    cluster = WitnessCluster([NEWER, NEWER], flags=["--enable-v2"], witness=False)
    at = cluster.members
    witness = add_witness(cluster, "beside Go")
    code, said = ctl(at, "member", "add", "x", "--witness", "--peer-urls", "http://127.0.0.1:1")
    score.check("beside Go: a second witness is refused", code != 0 and SECOND in said, said)
    score.check("beside Go: the doctor finds only the versions", until(lambda: [each["subject"] for each in findings(at)] == ["version"]), findings(at))
    score.check("beside Go: the doctor names the witness", "2 members and the witness w" in ctl(at, "doctor")[1])
    for api, words in (("3", "space"), ("2", "cluster-health")):
        code, said = ctl(at, words, api=api)
        score.check("beside Go: " + words, code == 0, said)
    witness.kill()
    Replacement(at, witness, "--witness").finish("beside Go: a dead witness", "has started and votes")
    score.check("beside Go: the new member is a witness", facts(witness)["isWitness"])


def repaired():
    cluster = WitnessCluster()
    leader = cluster.settle()
    other = next(member for member in cluster.members if member is not leader)
    put_many(leader, 200)
    until(lambda: os.path.exists(other.data + "/member/peers"))
    other.stop()
    wal = other.data + "/member/wal"
    with open(os.path.join(wal, min(name for name in os.listdir(wal) if name.endswith(".wal"))), "r+b") as file:
        file.seek(3000)
        byte = file.read(1)[0]
        file.seek(3000)
        file.write(bytes([byte ^ 4]))
    other.start()
    finding = found(cluster.members, "repaired itself at")
    score.check("a repair: who, and from whom", finding["member"] == other.name and "with the state of %s: " % leader.name in finding["text"], finding)
    score.check("a repair: the disk", "check the disk of " + wal in finding["remedy"][0]["text"], finding)
    score.equal("a repair: the metric", [member.metric("etcd_server_repairs_total") for member in (leader, other)], [0, 1])


def console():
    if not (shutil.which("chromium") and shutil.which("chromedriver")):
        return print("SKIPPED: Debian's chromium or chromium-driver is missing (the console is not looked at)")
    from selenium import webdriver
    from selenium.webdriver.chrome.service import Service
    cluster = WitnessCluster(own={"m0": ["--leader-priority=2"]})
    options = webdriver.ChromeOptions()
    for flag in ("--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--disable-background-networking",
                 "--window-size=1280,1100", "--user-data-dir=" + scratch("chromium")):
        options.add_argument(flag)
    with webdriver.Chrome(service=Service(shutil.which("chromedriver")), options=options) as browser:
        def shows(pattern):
            text = "return document.body.innerText"
            score.check("the console shows " + pattern, until(lambda: re.search(pattern, browser.execute_script(text)), 60), browser.execute_script(text))
        browser.get(cluster.members[0].url + "/")
        for pattern in (r"3 of 3 members reachable", r"m0 (leader )?serving priority 2\n", r"m1 (leader )?serving\n", r"w witness serving\n", r"no keys"):
            shows(pattern)
        cluster.members[1].kill()
        until(lambda: facts(cluster.members[0])["reliesOnWitness"], 60)
        browser.refresh()
        shows("m0 relies on the witness w in place of m1")
        if os.environ.get("PICTURES"):
            browser.save_screenshot(os.environ["PICTURES"] + "/witness.png")


if __name__ == "__main__":
    score.run([commands, failures, alone, replace_witness, replace_data, repaired, console, beside_go])
