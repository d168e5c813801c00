"""Cases of `release_volumes.py` for files that are valid only with the URLs for which they were written.

That script has its own network namespace, so these cases can use fixed ports. The archives depend on them: do not change them.
"""
import json
import os

from support.fronts import FrontProcess, fetch
from support.lib import OURS, Client, Server, free_port, until
from support.own_releases import EARLIER
from support.proxies import ask
from support.release_data import describe, new_folder, pack, unpacked

# Each member's peer port follows its client port.
CLIENT_PORTS = {"service": 3000, "production": 3010, "staging": 3020, "early": 3030, "late": 3040}
RELAY_PORT = 3050
TOKEN_PATH = "/v2/keys/token"
DISCOVERY = "--discovery=http://127.0.0.1:%d%s" % (CLIENT_PORTS["service"], TOKEN_PATH)
SOURCES = [DISCOVERY, "--initial-cluster=m=http://127.0.0.1:%d" % RELAY_PORT, "--join=localhost:%d" % (CLIENT_PORTS["production"] + 1)]


class FixedMember(Server):
    def __init__(self, binary, place, name, *flags, wait=True):
        super().__init__(binary, data=place + "/" + name, name=name, flags=flags, wait=wait)

    def start(self, wait=True):
        self.client = CLIENT_PORTS[self.name]
        self.peer = self.client + 1
        return super().start(wait)

    def arguments(self):
        words = super().arguments()
        if DISCOVERY in words:
            index = words.index("--initial-cluster")
            del words[index:index + 2]
        return words


def discovery_service(place, size):
    service = FixedMember(EARLIER, place, "service")
    ask(service.client, "PUT", "%s/_config/size?value=%d" % (TOKEN_PATH, size))
    return service


def http_proxy(binary, place, source):
    port = free_port()
    return FrontProcess([binary, "--proxy", "on", "--data-dir", place + "/proxy", "--listen-client-urls", "http://127.0.0.1:%d" % port, source], port)


def cluster_behind(front):
    """Returns the cluster's ID, and stops the proxy."""
    client = Client(front.endpoint)
    assert until(lambda: client.attempt("KV/Range", key=b"k")[0] == "ok"), front.tail()
    cluster = "%x" % client.call("KV/Range", key=b"k").header.cluster_id
    client.close()
    front.process.terminate()
    front.process.wait(60)
    return cluster


def write_proxy_sources():
    """Proxies with different flags share a directory. The last one used another cluster, which the files `cluster` and `history` now describe."""
    place = new_folder()
    service = discovery_service(new_folder(), 1)
    production = FixedMember(EARLIER, place, "production", DISCOVERY)
    staging = FixedMember(EARLIER, new_folder(), "staging")
    relay = FrontProcess([EARLIER, "gateway", "start", "--listen-addr=127.0.0.1:%d" % RELAY_PORT, "--endpoints=127.0.0.1:%d" % production.peer], RELAY_PORT)
    clusters = {source: cluster_behind(http_proxy(EARLIER, place, source)) for source in SOURCES}
    assert cluster_behind(http_proxy(EARLIER, place, "--initial-cluster=m=http://127.0.0.1:%d" % staging.peer)) not in clusters.values()
    relay.kill()
    for member in (service, production, staging):
        member.stop()
    pack(place, "-sources")
    describe(clusters, "-sources")


def proxy_sources(score):
    """The discovery service and the relay are gone, so only the records in `sources` lead from those flags to the cluster."""
    for name, place, clusters in unpacked(score, "-sources"):
        records = set(os.listdir(place + "/proxy/proxy/sources"))
        stranger = FixedMember(OURS, new_folder(), "production")
        front = http_proxy(OURS, place, SOURCES[1])
        score.check(name + ": another cluster at the saved address is refused",
                    until(lambda: "does not name" in fetch("http://%s/health" % front.endpoint)[1]), front.tail())
        # A proxy that is killed while it saves a record leaves a temporary file.
        front.process.terminate()
        front.process.wait(60)
        stranger.kill()
        production = FixedMember(OURS, place, "production")
        for source, cluster in clusters.items():
            score.equal("%s: the cluster of %s" % (name, source), cluster_behind(http_proxy(OURS, place, source)), cluster)
        score.equal(name + ": the same flags select the same records", set(os.listdir(place + "/proxy/proxy/sources")), records)
        production.kill()


def write_pending_discovery():
    """The first of two members has registered with a token, and is killed while it waits."""
    place = new_folder()
    service = discovery_service(place, 2)
    early = FixedMember(EARLIER, place, "early", DISCOVERY, wait=False)
    assert until(lambda: "early=" in service.get(TOKEN_PATH)), early.tail()
    early.kill()
    registration, = json.loads(service.get(TOKEN_PATH))["node"]["nodes"]
    service.stop()
    pack(place, "-discovery")
    describe({"member": os.path.basename(registration["key"])}, "-discovery")


def pending_discovery(score):
    """Without `discovery.pending`, the member would exit because its ID is registered already."""
    for name, place, expected in unpacked(score, "-discovery"):
        service = FixedMember(OURS, place, "service")
        early, late = (FixedMember(OURS, place, member, DISCOVERY, wait=False) for member in ("early", "late"))
        early.wait_ready()
        score.equal(name + ": the member resumes its registration", "%x" % Client(early.endpoint).call("Maintenance/Status").header.member_id,
                    expected["member"])
        score.check(name + ": and removes the file", not os.path.exists(early.data + "/discovery.pending"))
        for member in (service, early, late):
            member.kill()


def write():
    write_proxy_sources()
    write_pending_discovery()


CASES = [proxy_sources, pending_discovery]
