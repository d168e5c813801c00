"""`etcd proxy --certs-dir` finds the members of a secured cluster by every kind of SRV record, and accepts only members."""
import os
import sys

from support.fronts import FrontProcess
from support.lib import OURS, Score, free_port, scratch, until
from support.secured import SecuredCluster, etcdctl, fetch
from support.zones import Names, services, within

DOMAIN = "secured.test"
ADDRESS = f"host-record=n1.{DOMAIN},127.0.0.1"
FLAGS = ("--readonly", "--discovery-srv", DOMAIN, "--mirror", "all", "--stale", "1h")


def records(score):
    cluster, names = SecuredCluster(size=1), Names()
    member, shop, edge = cluster.members[0], cluster.cert("shop", "--read", "/shop/"), cluster.cert("edge", "--proxy", "--host", "127.0.0.1")
    cluster.must("put", "/shop/hours", "9-17")
    for service, port in [("etcd-server", member.peer), ("etcd-server-ssl", member.peer), ("etcd-client", member.client),
                          ("etcd-client-ssl", member.client)]:
        names.set(ADDRESS, *services(service, DOMAIN, ["n1"], port))
        front = cluster.proxy(*FLAGS, certs=edge)
        score.check(f"_{service}: the mirror is loaded", until(lambda: "the mirror has 1 key" in front.text()), front.tail())
        score.equal(f"_{service}: it serves", etcdctl(front.endpoint, "get", "/shop/hours", "--print-value-only", certs=shop), (0, "9-17\n"))
        front.stop()


def another_proxy(score):
    cluster = SecuredCluster(size=1)
    other = cluster.proxy(certs=cluster.cert("other", "--proxy", "--host", f"n1.{DOMAIN}", "--host", DOMAIN))
    Names(ADDRESS, *services("etcd-client-ssl", DOMAIN, ["n1"], other.port))
    front = cluster.proxy(*FLAGS)
    score.check("a certificate for the host and the domain is no member's", until(lambda: "the server is no member" in front.text()), front.tail())
    score.check("it gets no request", fetch("https://" + front.endpoint, "GET /version")[0] in (502, 503))


def without_certificates(score):
    cluster, port = SecuredCluster(size=1), free_port()
    Names(ADDRESS, *services("etcd-client-ssl", DOMAIN, ["n1"], cluster.members[0].client))
    front = FrontProcess([OURS, "proxy", "--listen-addr", f"127.0.0.1:{port}", "--data-dir", scratch("proxy"), "--discovery-srv", DOMAIN], port)
    score.check("the proxy advises --certs-dir", until(lambda: "--certs-dir NAME" in front.text()), front.tail())
    code, text = etcdctl(f"https://n1.{DOMAIN}:{cluster.members[0].client}", "get", "a")
    score.check("and so does etcdctl", code != 0 and "--certs-dir" in text, text)


if __name__ == "__main__":
    if not os.environ.get("INSIDE") and "--list" not in sys.argv:
        sys.exit(within())
    Score("issued_proxy_srv").run([records, another_proxy, without_certificates])
