"""A real Kubernetes API server works with the files of `etcdctl cert --role root`."""
from support.issued import files
from support.kubernetes import Kubernetes, need_kubernetes
from support.lib import Score, until
from support.secured import SecuredCluster


def api_server(score: Score) -> None:
    cluster = SecuredCluster(size=1)
    member, certs = cluster.members[0], cluster.cert("kubernetes", "--role", "root")
    server = Kubernetes(member.url, *files(certs, "--etcd-cafile", "--etcd-certfile", "--etcd-keyfile"), "--etcd-compaction-interval=2s")
    server.api.call("POST", "/api/v1/namespaces", {"metadata": {"name": "shop"}})
    score.check("the API server stores an object", "/registry/namespaces/shop" in cluster.must("get", "/registry/namespaces/", "--prefix", "--keys-only"))
    score.check("and lists it", "shop" in [each["metadata"]["name"] for each in server.api.list("/api/v1/namespaces")[1]])
    score.check("and compacts", until(lambda: "has been compacted" in cluster.ctl("get", "key", "--rev=1")[1], 60))


need_kubernetes()
Score("issued_kubernetes").run([api_server])
