"""`etcdctl tenant list`. config_examples.py also runs it with certificates.

usage: tenant_list.py [CASE ...]
"""
import json
import os
import pathlib

from support.clusters import PATIENT_ETCDCTL
from support.fronts import etcd_proxy, proxy
from support.lib import OURCTL, OURS, ROOT, Score, Server, run, until
from support.proxies import Proxy
from support.tenant_pages import BLUE, TenantPage, proxy_with_users, tenant


def listing(endpoints, *flags):
    return run([OURCTL, "--endpoints", endpoints, "tenant", "list", *flags])


def fails(score, name, result, *reasons):
    code, out, err = result
    score.check(name, code != 0 and not out and all(reason in err for reason in reasons), result)


def formats(score):
    page = TenantPage(BLUE)
    code, out, _ = listing(page.url)
    score.check("the output is the manual's", code == 0 and f"```text\n{out}```" in pathlib.Path(ROOT, "docs/etcdctl.md").read_text(), out)
    table = listing(page.url, "-w", "table")[1].splitlines()
    score.equal("the table has the same cells", [cell.strip() for cell in table[3].split("|")[1:-1]], out.splitlines()[1].split(", "))
    page.list(*(tenant(f"t{number}", laterField=1) for number in range(1000)))
    score.equal("JSON keeps every field of 1,000 tenants", json.loads(listing(page.url, "-w", "json")[1]), page.reply[1])
    largest = 2 ** 63 - 1
    page.list(tenant("odd", prefix="\x1b\n", sameKeysAs="blue", isReadOnly=True, keys=largest, maxKeys=1, leases=999, maxLeases=1000))
    score.equal("control characters and extreme numbers", listing(page.url)[1].splitlines()[1:],
                [rf"odd, \x1b\n (of blue), readonly, 0 B, {largest} of 1 ({largest}00%), 999 of 1000 (99%), 0, none, 0, 0"])
    fails(score, "another format", listing(page.url, "-w", "fields"), "not supported")
    fails(score, "an argument", listing(page.url, "blue"), "accepts no arguments")
    score.equal("`t` still abbreviates txn", run([OURCTL, "t", "--help"]), run([OURCTL, "txn", "--help"]))


def unmeasured(score):
    page = TenantPage(BLUE, tenant("new", isMeasured=False, maxKeys=5, watches=2))
    code, out, err = listing(page.url)
    score.equal("unmeasured usage is unknown", out.splitlines()[2], "new, /new/, readwrite, unknown, unknown of 5, unknown, 2, none, 0, 0")
    score.equal("and is an error", (code, err), (1, "Error: usage is unknown for 1 of 2 tenants\n"))
    listed = json.loads(listing(page.url, "-w", "json")[1])["tenants"][1]
    score.equal("in JSON, it is null", [listed[field] for field in ("bytes", "keys", "leases", "watches")], [None, None, None, 2])
    page.list(BLUE, problem="no leader")
    code, out, err = listing(page.url)
    score.check("outdated usage comes with the reason", code == 1 and "1.9 GB" in out and "out of date: no leader" in err, (out, err))


def without_tenants(score):
    member, page = Server(OURS), TenantPage(BLUE)
    peers = ["http://127.0.0.1:%d" % member.peer]
    servers = {"a member": member, "a gRPC proxy": proxy(OURS, member.endpoint), "an HTTP proxy": Proxy(OURS, "on", peers),
               "a readonly proxy": Proxy(OURS, "readonly", peers),
               "an isolated namespace": etcd_proxy(member.endpoint, "--namespace=a/")}
    for name, server in servers.items():
        fails(score, name, listing(server.endpoint), server.endpoint + ": no list of tenants", "--tenants-file")
    stopped = servers["a gRPC proxy"]
    stopped.kill()
    endpoints = ",".join(["http://" + stopped.endpoint, member.url, page.url])
    score.equal("a later endpoint answers", listing(endpoints), listing(page.url))
    page.reply = 503, {"message": "no member"}
    fails(score, "each endpoint has its reason", listing(endpoints), "refused", "no list of tenants", page.url + ": no member")
    for body in ({}, {"tenants": [1]}):
        page.reply = 200, body
        fails(score, "an invalid response is not an empty list", listing(page.url), "cannot be read")


def users(score):
    front = proxy_with_users()
    score.check("the usage is measured", until(lambda: listing(front.endpoint, "--user=root:pass")[0] == 0))
    rows = ["blue, /blue/, readwrite, 15 B, 1 of 4 (25%), 0 of 10000 (0%), 0 of 10000 (0%), none, 0, 0",
            "green, /green/, readwrite, 0 B, 0, 0 of 10000 (0%), 0 of 10000 (0%), none, 0, 0"]
    score.equal("an admin sees all tenants", listing(front.endpoint, "--user=root:pass")[1].splitlines()[1:], rows)
    score.equal("a tenant sees itself", listing(front.endpoint, "--user=ann:pass")[1].splitlines()[1:], rows[:1])
    listed = json.loads(listing(front.endpoint, "--user=ann:pass", "-w", "json")[1])["tenants"][0]
    score.equal("TenantPage has the fields of a real proxy", {field: type(listed.get(field)) for field in BLUE}, {field: type(BLUE[field]) for field in BLUE})
    for flags in ([], ["--user=stranger:pass"], ["--auth-jwt-token=invalid"]):
        fails(score, f"{flags} is refused", listing(front.endpoint, *flags), "use --user or --cert")
    fails(score, "a wrong password", listing(front.endpoint, "--user=root:wrong"), "authentication failed")


if __name__ == "__main__":
    os.environ.update(PATIENT_ETCDCTL)
    Score("tenant_list").run([formats, unmeasured, without_tenants, users])
