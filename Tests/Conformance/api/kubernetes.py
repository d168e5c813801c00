"""Kubernetes itself on three members: API server, controller manager and scheduler.

usage: kubernetes.py [direct | mirrored | from_36 | from_37 ...]

support/kubernetes.py says where the programs come from. The last two cases run only if they are named, and need GO_ETCD_36 or GO_ETCD_37.
"""
import sys

from support import originals
from support.clusters import STEADY
from support.fronts import FrontProcess
from support.kubernetes import PATIENCE_SECONDS, Api, Etcd, Kubernetes, need_kubernetes, pem, read, revision
from support.kubernetes_work import (WIDGETS, Watch, Writer, config_map, config_maps, custom_resources, deploy, eventually,
                                     everyday_work, fill, misplaced, prepare, revisions)
from support.lib import OURS, OURUTL, Score, free_port, need, run, scratch, value

BUMP = 1_000_000_000
SMALL_QUOTA_BYTES = 16 << 20


def same_hashes(score: Score, etcd: Etcd, when: str) -> None:
    score.check("HashKV is equal " + when, etcd.is_equal(), etcd.hashes())


def kill_leader(score: Score, etcd: Etcd, writer: Writer) -> None:
    assert writer.goes_on(), writer.failure
    leader = etcd.leader(PATIENCE_SECONDS)
    leader.kill()
    score.check("changes go on without the leader", writer.goes_on(), writer.failure)
    leader.start()
    same_hashes(score, etcd, "when it is back")


def replace_members(score: Score, etcd: Etcd, writer: Writer) -> None:
    """A member without data takes the place of each, as docs/members.md says."""
    for member in etcd.members:
        others = ",".join("https://" + other.endpoint for other in etcd.members if other is not member)
        code, said = etcd.etcdctl("member", "replace", member.name, "--force", "--wait=false", at=others)
        assert code == 0, said
        member.kill()
        member.data, member.state = scratch("data"), "existing"
        member.start(wait=False)
        code, said = etcd.etcdctl("member", "replace", member.name, at=others)
        assert code == 0, said
        member.wait_ready(PATIENCE_SECONDS)
        score.check("changes go on with a new " + member.name, writer.goes_on(), writer.failure)
        same_hashes(score, etcd, "with a new " + member.name)


def restore(score: Score, etcd: Etcd, kubernetes: Kubernetes) -> None:
    """The API server stops meanwhile. The controllers and a watch stay, and remember revisions that the backup lacks."""
    api, path, backup = kubernetes.api, config_maps("steady"), scratch("backup")
    saved = {each: revisions(api.list(each)[1]) for each in (path, WIDGETS)}
    code, said = etcd.etcdctl("snapshot", "save", backup, at="https://" + etcd.leader().endpoint)
    assert code == 0, said
    watch = Watch(api, path)
    api.call("POST", path, config_map("after-the-backup"))
    assert eventually(lambda: watch.events)
    kubernetes.server.kill()
    etcd.kill()
    for member in etcd.members:
        # The small quota and the frequent compactions are for `run_out_of_space`, which saves a start of the API server.
        member.data, member.flags = scratch("data"), ["--quota-backend-bytes", str(SMALL_QUOTA_BYTES)]
        code, out, err = run([OURUTL, "snapshot", "restore", backup, "--data-dir", member.data, "--name", member.name,
                              "--initial-cluster", etcd.initial, "--initial-advertise-peer-urls", member.peer_url,
                              "--initial-cluster-token", "restored", "--bump-revision", str(BUMP), "--mark-compacted"], timeout=PATIENCE_SECONDS)
        assert code == 0, out + err
    etcd.start()
    kubernetes.start_server("--etcd-compaction-interval", "1s")
    score.equal("the objects are those of the backup", {each: revisions(api.list(each)[1]) for each in saved}, saved)
    score.check("an old watch expires, and its client forgets the later object", eventually(lambda: watch.objects == saved[path]), watch.events)
    watch.is_stopped = True
    score.check("revisions go on above the bump", revision(api.call("POST", path, config_map("after-the-restore"))) > BUMP)


def run_out_of_space(score: Score, etcd: Etcd, kubernetes: Kubernetes) -> None:
    """The API server compacts by a transaction with a put, which the alarm refuses. So deleting objects is not enough."""
    api, path, size = kubernetes.api, config_maps("shop"), 250_000

    def is_refused(name: str, size: int) -> bool:
        return "database space exceeded" in api.once("POST", path, config_map(name, size=size))[1].get("message", "")

    def refused_compactions() -> int:
        return sum(b"compact" in line and b"database space exceeded" in line for line in read(kubernetes.server.log).splitlines())

    def compacted() -> int:
        return etcd.members[0].call("Maintenance/HashKV").compact_revision
    score.check("at the quota, changes are refused", any(is_refused("large-%d" % n, size) for n in range(2 * SMALL_QUOTA_BYTES // size)))
    score.check("the alarm is raised", eventually(lambda: "NOSPACE" in etcd.etcdctl("alarm", "list")[1]))
    api.call("DELETE", path)
    score.equal("objects can still be deleted", api.list(path)[1], [])
    before = refused_compactions()
    score.check("the API server's compaction is refused", eventually(lambda: refused_compactions() > before))
    score.check("so changes are still refused", is_refused("small", 1))
    code, said = etcd.etcdctl("space", "recover")
    score.check("`space recover` ends the alarm", code == 0 and "NOSPACE" not in etcd.etcdctl("alarm", "list")[1], said)
    recovered = compacted()
    api.call("POST", path, config_map("large", size=size))
    score.check("the API server compacts again", eventually(lambda: compacted() > recovered))


def whole_life(score: Score, etcd: Etcd, endpoints: str) -> None:
    kubernetes = Kubernetes(endpoints)
    kubernetes.start_controllers()
    everyday_work(score, kubernetes.api, etcd)
    writer = Writer(kubernetes.api)
    kill_leader(score, etcd, writer)
    replace_members(score, etcd, writer)
    writer.finish(score)
    events = writer.watch.events
    score.check("a lost or doubled event would be noticed", misplaced(events[1:]) and misplaced(events[:1] + events))
    restore(score, etcd, kubernetes)
    run_out_of_space(score, etcd, kubernetes)
    deploy(score, kubernetes.api, "restored", 1)


def direct(score: Score) -> None:
    etcd = Etcd(OURS, STEADY)
    whole_life(score, etcd, etcd.urls)


def mirrored(score: Score) -> None:
    """The API server knows only the mirror, which runs from the first step to the last."""
    etcd, port = Etcd(OURS, STEADY), free_port()
    mirror = FrontProcess([OURS, "proxy", "--refresh-interval=0s", "--listen-addr", "127.0.0.1:%d" % port, "--endpoints", etcd.urls,
                           "--mirror", "all", "--data-dir", scratch("mirror"), "--cacert", pem("ca"), "--cert", pem("mirror"), "--key", pem("mirror-key"),
                           "--trusted-ca-file", pem("ca"), "--cert-file", pem("server"), "--key-file", pem("server-key")], port)
    whole_life(score, etcd, "https://" + mirror.endpoint)
    page = Api(port).call("GET", "/metrics")["message"]
    score.check("the mirror has answered reads itself", value(page, "etcd_proxy_mirror_reads_total") > 0, page)
    score.equal("and follows the restored cluster", value(page, "etcd_proxy_mirror_revision") // BUMP, 1)


def cluster_versions(etcd: Etcd) -> set[str]:
    return {Api(member.client).call("GET", "/version")["etcdcluster"] for member in etcd.members}


def there_and_back(score: Score, release: str) -> None:
    """Go → ours → Go, each member in its own directory, while the API server is written to."""
    try:
        go = originals.programs(release)[0]
    except originals.Missing as missing:
        return print("SKIPPED: %s" % missing)
    etcd = Etcd(go, STEADY)
    api = Kubernetes(etcd.urls).api
    prepare(api)
    fill(score, api, 2000)
    custom_resources(score, api)
    objects = {path: api.list(path)[1] for path in (config_maps("bulk"), WIDGETS)}
    assert eventually(lambda: cluster_versions(etcd) == {release + ".0"}), cluster_versions(etcd)
    writer = Writer(api)
    for binary, name in ((OURS, "ours"), (go, "Go " + release)):
        for member in etcd.members:
            member.stop(PATIENCE_SECONDS)
            if binary == go:
                code, out, err = run([OURUTL, "migrate", "--data-dir", member.data, "--target-version", release], timeout=PATIENCE_SECONDS)
                assert code == 0, out + err
            member.binary = binary
            member.start()
            when = "with %s as %s" % (name, member.name)
            score.check("changes go on " + when, writer.goes_on(20), writer.failure)
            same_hashes(score, etcd, when)
            score.equal("the cluster keeps its version " + when, cluster_versions(etcd), {release + ".0"})
            stored = member.call("KV/Range", key=b"/registry/configmaps/bulk/", range_end=b"/registry/configmaps/bulk0", serializable=True)
            score.check("the member has every config map " + when, {pair.key.decode().rsplit("/", 1)[1]: pair.mod_revision for pair in stored.kvs}
                        == revisions(objects[config_maps("bulk")]), stored.count)
    writer.finish(score)
    score.check("the objects from before are unchanged", {path: api.list(path)[1] for path in objects} == objects)
    score.equal("no member has ended", etcd.up(), etcd.members)


def from_36(score: Score) -> None:
    there_and_back(score, "3.6")


def from_37(score: Score) -> None:
    there_and_back(score, "3.7")


if __name__ == "__main__":
    if "--list" not in sys.argv:
        need(OURS, "our etcd")
        need_kubernetes()
    Score("kubernetes").run([direct, mirrored], also={"from_36": from_36, "from_37": from_37})
