"""What the console, in headless Chromium, and the doctor show about the proxy that they are pointed at.

usage: console_proxy.py [CASE ...]
"""
import json
import os
import pathlib
import re
import signal

from support.alerts import firing
from support.browser import Browser
from support.clusters import PATIENT_ETCDCTL, STEADY, Cluster
from support.fronts import FrontProcess, etcd_proxy, fetch, proxy, wait_connected
from support.lib import OURCTL, OURS, Client, Score, Server, free_port, run, scratch, until
from support.proxies import Proxy
from support.readonly_fronts import enable_users
from support.tenant_pages import proxy_with_users

ROWS, STATES = ".endpoints tbody tr", ".endpoints [data-label=State]"


def state(front):
    return json.loads(fetch(f"http://{front.endpoint}/console/proxy")[1])


def doctor(front, *flags):
    return run([OURCTL, "--endpoints", front.endpoint, "doctor", *flags])


def outage(score):
    cluster = Cluster([OURS] * 3, STEADY)
    cluster.members[0].call("KV/Put", key=b"mode", value=b"blue")
    front = etcd_proxy(cluster.endpoints, "--readonly", "--mirror=all", "--stale=1h")
    with Browser("http://" + front.endpoint, height=600) as page:
        page.click("Proxy", "nav a")
        score.check("the mode and the mirror", page.shows("The proxy is healthy", "readonly", "following", "at most"), page.text)
        score.check("each endpoint has a latency and a share",
                    until(lambda: sum(bool(re.search(r" healthy [\d.]+ [µm]?s \d+ %", row)) for row in page.rows(ROWS)) == 3), page.text)
        page.keep("proxy")
        page.open("#/keys/")
        score.check("a readonly proxy offers no new key", page.shows("blue") and "New key" not in page.text, page.text)
        page.open("#/key/missing")
        score.check("nor a missing one", page.shows("not exist") and "Create it" not in page.text, page.text)
        code, out, err = doctor(front)
        score.check("the doctor shows the proxy", code == 0 and f"proxy {front.endpoint}: readonly" in out
                    and all(member.endpoint in out for member in cluster.members), out + err)
        page.open("#/proxy")
        cluster.members[2].stop()
        score.check("one member is down", page.shows("failed over from " + cluster.members[2].url, "refused"), page.text)
        score.equal("the browser has no complaints", page.complaints(), [])
    cluster.kill()
    with Browser("http://" + front.endpoint, width=360, height=800) as page:
        page.click("Proxy", "nav a")
        score.check("the view opens during an outage", page.shows("has no healthy endpoint", "serves stale reads"), page.text)
        score.check("with each error", until(lambda: sum("unreachable" in row and "refused" in row for row in page.rows(ROWS)) == 3), page.text)
        score.check("it fits a phone", page.overflow() <= 0, page.overflow())
        page.keep("phone-proxy-outage")
        code, out, err = doctor(front)
        score.check("the doctor shows the same", code == 1 and len(re.findall("unreachable .* refused", out)) == 3
                    and "mirror: stale, at most" in out, out + err)
        score.equal("also as JSON", json.loads(doctor(front, "-w", "json")[1])["proxies"][0]["mirror"]["state"], "stale")
        for member in cluster.members:
            member.start(wait=False)
        score.check("the last errors outlast the outage",
                    until(lambda: page.rows(STATES) == ["healthy"] * 3, 120) and "–" not in page.rows(".endpoints .long"), page.text)
        front.kill()
        score.check("without the proxy, no old figures remain", page.shows("not responding") and "Latency" not in page.text, page.text)
        score.equal("the browser has no complaints", page.complaints(), [])


def threads(score):
    member = Server(OURS)
    front = Proxy(OURS, "on", [f"http://127.0.0.1:{member.peer}"], ["--threads=4"])
    front.wait_endpoints()
    # The threads take new connections in turn.
    for _ in range(200):
        assert fetch(front.url + "/version")[0] == 200

    def counts():
        return [state(front)["details"]["endpoints"][0]["requests"] for _ in range(8)]
    score.check("each thread reports the requests of all, once", until(lambda: all(200 <= count < 250 for count in counts())), counts())
    member.kill()
    score.check("the doctor needs no member", until(lambda: "has no healthy endpoint" in doctor(front)[1]), doctor(front))


def reloads(score):
    member, file, port = Server(OURS), pathlib.Path(scratch("proxy.yml")), free_port()
    settings = f"listen-addr: 127.0.0.1:{port}\nendpoints: {member.endpoint}\n"
    file.write_text(settings)
    front = FrontProcess([OURS, "proxy", "--share", f"--config-file={file}"], port)
    wait_connected(front)
    with Browser("http://" + front.endpoint) as page:
        page.open("#/keys/")
        score.check("a proxy that forwards writes offers a new key", page.shows("New key"), page.text)
        page.open("#/proxy")
        score.check("before the first reload", page.shows("read-write", "none"), page.text)
        file.write_text(settings + "readonly: secret\n")
        front.process.send_signal(signal.SIGHUP)
        score.check("a failed reload", page.shows("rejected a file", "failed"), page.text)
        score.check("nothing of the file is public", "secret" not in str(state(front)), state(front))
        code, out, err = doctor(front)
        score.check("the doctor warns", code == 0 and re.search("warning .* rejected a file", out) and "last reload: failed" in out, out + err)
        score.equal("an alert fires", firing(fetch(f"http://{front.endpoint}/metrics")[1]), {"etcdConfigReloadFailed"})
        file.write_text(settings + "readonly: true\n")
        front.process.send_signal(signal.SIGHUP)
        score.check("a successful reload", page.shows("The proxy is healthy", "readonly", "succeeded"), page.text)


def unprepared_clients(score):
    member = Server(OURS, flags=["--bcrypt-cost=4"])
    client = Client(member.endpoint)
    client.call("Auth/UserAdd", name="billing", password="secret")
    client.call("Auth/UserGrantRole", user="billing", role="root")
    enable_users(client)

    def mirror(*flags):
        front = etcd_proxy(member.endpoint, "--mirror=all", "--mirror-user=root:secret", *flags)
        assert until(lambda: "\netcd_proxy_mirror_following 1" in fetch(f"http://{front.endpoint}/metrics")[1]), front.tail()
        return front

    def used_mirror(*flags):
        front = mirror(*flags)
        assert run([OURCTL, "--endpoints", front.endpoint, "--user=billing:secret", "get", "k"])[0] == 0
        return front

    def report(front):
        return "".join(doctor(front, "--user=root:secret")[1:])

    front = mirror("--stale=1h")
    reports = [report(front) for _ in range(2)]
    score.check("the doctor does not count itself", all("mirror: following" in each and "could not read" not in each for each in reports), reports)
    front = used_mirror("--stale=1h")
    score.check("the doctor warns, with advice",
                until(lambda: re.search(r"(?s)warning .* 1 recently active client that could not read.*log.*--cache-credentials", report(front))),
                report(front))
    with Browser("http://" + front.endpoint) as page:
        page.open("#/proxy")
        score.check("the console shows the count", page.shows("recently active client"), page.text)
    score.check("only the log has the name", until(lambda: "billing" in front.text()) and "billing" not in str(state(front)), (state(front), front.tail()))
    front = used_mirror("--stale=1h", "--namespace=a/")
    score.check("an isolated namespace hides the count, but not the warning", until(lambda: "has recently active clients" in report(front)), report(front))
    for name, flags in (("saved users", ["--stale=1h", "--cache-credentials"]), ("no --stale", [])):
        front = used_mirror(*flags)
        score.check(name + ": no warning", until(lambda: "mirror: following" in (said := report(front)) and "could not read" not in said), report(front))


def confined(score):
    member = Server(OURS)
    chained = etcd_proxy(proxy(OURS, member.endpoint).endpoint, "--namespace=a/", "--enable-console=false")
    for name, front in (("tenants", proxy_with_users()), ("isolation", etcd_proxy(member.endpoint, "--namespace=a/")), ("two proxies", chained)):
        until(lambda front=front: state(front).get("endpoints"))
        shown = state(front)
        score.equal(name + ": no details", [*shown, *shown["endpoints"][0]], ["isReadOnly", "endpoints", "name", "url", "error"])
    score.check("a member is no proxy", "proxies" not in json.loads(doctor(member, "-w", "json")[1]))


if __name__ == "__main__":
    os.environ.update(PATIENT_ETCDCTL)
    Score("console_proxy").run([outage, threads, reloads, unprepared_clients, confined])
