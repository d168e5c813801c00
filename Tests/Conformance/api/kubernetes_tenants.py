"""Two API servers of Kubernetes as tenants of one cluster. They have only certificates, and share one port on each of two proxies.

usage: kubernetes_tenants.py [short | long]

One repeatedly exceeds its quota and recovers, and the other must not notice. `long` takes 20 minutes, and runs only if it is named.
"""
import concurrent.futures
import re
import sys
import time

from support.kubernetes import Api, Kubernetes, certificates, need_kubernetes, revision
from support.kubernetes_work import NAMESPACES, Writer, config_map, config_maps, eventually
from support.lib import OURS, Score, need
from support.tenancy import Site, TenantProxy, ca_file, pair_file, tenant

QUOTA_BYTES, OBJECT_BYTES = 3 << 20, 200_000
BULK = config_maps("bulk")


class StrictApi(Api):
    """Never retries a request."""

    def call(self, method: str, path: str, body: dict | None = None) -> dict:
        status, reply = self.once(method, path, body)
        assert 200 <= status < 300, "%s %s: %d %s" % (method, path, status, reply)
        return reply


def start_server(fronts: list[TenantProxy], user: str, compaction_seconds: int) -> StrictApi:
    kubernetes = Kubernetes(",".join("https://" + front.endpoint for front in fronts), "--etcd-cafile", ca_file(), "--etcd-certfile", pair_file(user),
                            "--etcd-keyfile", pair_file(user), "--etcd-compaction-interval", "%ds" % compaction_seconds)
    return StrictApi(kubernetes.api.port)


def exceed_and_recover(score: Score, site: Site, fronts: list[TenantProxy], api: StrictApi, writer: Writer) -> None:
    created = []
    for name in ("large-%02d" % number for number in range(2 * QUOTA_BYTES // OBJECT_BYTES)):
        status, reply = api.once("POST", BULK, config_map(name, size=OBJECT_BYTES))
        if status != 201:
            break
        created.append(name)
    score.check("at the quota, the user sees the reason", "tenant quota exceeded" in reply.get("message", ""), (status, reply.get("message")))
    used = site.measure("/blue/")["bytes"]
    score.check("the quota was nearly used", used > QUOTA_BYTES - 2 * OBJECT_BYTES, used)
    print("refused with HTTP %d at %.0f%% of the quota" % (status, 100 * used / QUOTA_BYTES), flush=True)
    # Whether the last object overshoots depends on timing. This key leaves no room in any case.
    site.call("KV/Put", key=b"/blue/ballast", value=bytes(3 * OBJECT_BYTES))
    score.check("both proxies report the usage", site.is_known(fronts, "blue"), fronts[0].report())
    score.check("even a small object is refused", "tenant quota exceeded" in api.once("POST", BULK, config_map("small"))[1].get("message", ""))
    score.check("the other API server keeps writing", writer.goes_on(), writer.failure)
    score.equal("no alarm is raised", list(site.call("Maintenance/Alarm").alarms), [])
    score.equal("the objects can be listed", [item["metadata"]["name"] for item in api.list(BULK)[1]], created)
    api.call("PATCH", "%s/%s" % (BULK, created[0]), {"data": {"filler": "shorter"}})
    api.call("DELETE", BULK)
    score.check("both proxies notice the deletions", site.is_known(fronts, "blue"), fronts[0].report())
    recovered = revision(api.call("POST", BULK, config_map("recovered", size=OBJECT_BYTES)))
    api.call("DELETE", BULK + "/recovered")
    site.call("KV/DeleteRange", key=b"/blue/ballast")
    score.check("the store is compacted past the deletions", eventually(lambda: fronts[0].report()["compactedRevision"] >= recovered)
                and eventually(lambda: site.compacted() >= recovered), fronts[0].report())


def two_tenants(score: Score, seconds: int, compaction_seconds: int, pause_seconds: float) -> None:
    # kubeadm sets this interval too. Without it, an API server's consistency check lists idle resources at revisions that it has compacted itself.
    flags = ["--watch-progress-notify-interval", "5s"]
    site = Site(tenant("blue", max_bytes=QUOTA_BYTES), tenant("green", max_bytes="1GiB"), has_users=True, has_passwords=False, binaries=[OURS] * 3, flags=flags)
    fronts = site.proxies("forward-identity")
    # Both threads must find the same CA.
    certificates()
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        blue, green = pool.map(lambda user: start_server(fronts, user, compaction_seconds), ("blue", "green"))
    for api in (blue, green):
        api.call("POST", NAMESPACES, {"metadata": {"name": "bulk"}})
    own = green.call("POST", BULK, config_map("large-00"))
    writer, deadline = Writer(green, pause_seconds), time.monotonic() + seconds
    while not score.failed:
        exceed_and_recover(score, site, fronts, blue, writer)
        score.equal("the other tenant's object of the same name is untouched", list(map(revision, green.list(BULK)[1])), [revision(own)])
        if time.monotonic() > deadline:
            break
    writer.finish(score)
    score.equal("its watch never expired", writer.watch.told("RELISTED"), [])
    metrics = green.call("GET", "/metrics")["message"]
    score.check("its API server counts requests to etcd", "\netcd_requests_total{" in metrics)
    score.equal("and none has failed", re.findall(r"(?m)^etcd_request_errors_total.* [1-9].*$", metrics), [])
    for front in fronts:
        score.check(front.name + " has served both", all(front.usage(name)["requests"] for name in ("blue", "green")), front.report())
        score.equal(front.name + " has rejected nothing of the other tenant", front.usage("green")["rejected"], 0)
    score.equal("both are ready", [api.once("GET", "/readyz")[0] for api in (blue, green)], [200, 200])
    score.equal("every key belongs to a tenant", [key for key in site.pairs() if not key.startswith((b"/blue/", b"/green/"))], [])


def short(score: Score) -> None:
    two_tenants(score, seconds=0, compaction_seconds=3, pause_seconds=0.1)


def long(score: Score) -> None:
    two_tenants(score, seconds=20 * 60, compaction_seconds=20, pause_seconds=0.5)


if __name__ == "__main__":
    if "--list" not in sys.argv:
        need(OURS, "our etcd")
        need_kubernetes()
    Score("kubernetes_tenants").run([short], also={"long": long})
