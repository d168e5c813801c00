"""Proxies with `--join` stay with their cluster when another one takes over a member's address."""
import contextlib
import pathlib
import re
import shutil
import signal
import time

from support.fleet import KEY, NAME, PATIENCE_SECONDS, PLAIN_CLIENTS, Fleet, Host, Load, await_voters, enter
from support.lib import Client, Score, run, until

# A proxy looks the name up and surveys the peers once a second.
OBSERVED_SECONDS = 3


def read(host):
    """The name of the cluster that answers on a new connection, or None."""
    with contextlib.closing(Client(host.endpoint, options=[("grpc.enable_http_proxy", 0)])) as client:
        outcome = client.attempt("KV/Range", key=b"whose", timeout=1)
    return b"".join(pair.value for pair in outcome[1].kvs).decode() if outcome[0] == "ok" else None


def start_proxies(target=NAME):
    more = {"readonly": [], "shared": ["--refresh-interval=500ms"], "tcp": []}
    proxies = [Host(kind, ["etcd", *Load.PROXIES[kind], *flags, "--join", target]) for kind, flags in more.items()]
    for proxy in proxies:
        proxy.start()
    return proxies


def await_log(proxies, pattern):
    assert until(lambda: all(re.search(pattern, pathlib.Path(proxy.log).read_text()) for proxy in proxies)), pattern


def expect_service(score, title, proxies):
    """Twelve reads reach every endpoint of a proxy."""
    for proxy in proxies:
        score.check("%s: %s" % (proxy, title), until(lambda: all(read(proxy) == "original" for _ in range(12))))


def expect_isolation(score, title, proxies):
    misled, end = set(), time.monotonic() + OBSERVED_SECONDS
    while time.monotonic() < end:
        misled.update(proxy for proxy in proxies if read(proxy) not in ("original", None))
        time.sleep(0.1)
    score.equal(title, misled, set())


def second_cluster(hosts, copies_volumes):
    """Stops the hosts, and returns those of another cluster. The last one has the old address of the last host."""
    others = [Host(host.name, []) for host in hosts]
    others[-1].number = hosts[-1].number
    hosts[-1].new_address()
    urls = ",".join("http://%s:2380" % other.address for other in others)
    for host, other in zip(hosts, others):
        host.kill()
        other.command = ["etcd", "--join", urls, "--cluster-size", str(len(hosts)), KEY, PLAIN_CLIENTS]
        if copies_volumes:
            shutil.copytree(host.volume, other.volume, dirs_exist_ok=True)
    return others


def start_and_mark(hosts, name):
    for host in hosts:
        host.start()
    assert until(lambda: hosts[-1].ctl("put", "whose", name)[0] == 0, PATIENCE_SECONDS)


def one_address(score, copies_volumes=True):
    fleet = Fleet()
    hosts = fleet.form()
    hosts[0].must("put", "whose", "original")
    proxies = start_proxies()
    expect_service(score, "the first start", proxies)
    others = second_cluster(hosts, copies_volumes)
    fleet.publish(hosts[:2])
    start_and_mark(others, "other")
    await_voters(others)
    # Only the proxies are under test, so the members of the two clusters are kept apart.
    for host in hosts[:2]:
        for other in others:
            assert run(host.inside(["ip", "route", "add", "unreachable", other.address]))[0] == 0
    start_and_mark(hosts[:2], "original")
    proxies += start_proxies() + start_proxies("http://%s:2380" % hosts[0].address)
    expect_service(score, "it uses the remaining members", proxies)
    expect_isolation(score, "no proxy uses the lost address, which the member list still has", proxies)


def unrelated_cluster(score):
    one_address(score, copies_volumes=False)


def all_addresses(score):
    fleet = Fleet("--cluster-size=1")
    hosts = fleet.add("m0", starts=False)
    start_and_mark(hosts, "original")
    proxies = start_proxies()
    expect_service(score, "the first start", proxies)
    fleet.publish([])
    await_log(proxies, "no such host")
    expect_service(score, "a missing record does not drop a running member", proxies)
    others = second_cluster(hosts, copies_volumes=True)
    # A proxy that has not seen the address fail cannot tell the copy from the member.
    await_log(proxies, "(could not get the list|waiting for the cluster).*refused")
    start_and_mark(others, "copy")
    expect_isolation(score, "no proxy uses the copy while the name is empty", proxies)
    proxies[0].kill(signal.SIGTERM)
    fleet.publish()
    proxies[0].start()
    expect_isolation(score, "nor from saved state, while the named member is down", proxies)
    hosts[0].start()
    expect_service(score, "it follows the name", proxies)
    fleet.dns.kill()
    hosts[0].kill()
    hosts[0].start()
    expect_service(score, "the last answer stands while DNS is down", proxies)


if __name__ == "__main__":
    enter()
    Score("join_proxies").run([all_addresses, one_address], also={"unrelated_cluster": unrelated_cluster})
