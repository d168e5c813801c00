"""`grpc-proxy --metrics-addr` serves a member's metrics along with its own.

usage: member_metrics.py [part ...]
"""
import re
import subprocess

from support.fronts import fetch, proxy
from support.lib import GO, OURS, Score, Server, free_port, need, value
from support.pki_files import certificate_files

need(GO, "Debian's etcd-server")
score = Score("member_metrics")
START = "process_start_time_seconds"


def check_page(page):
    families = re.findall(r"^# TYPE (\S+)", page, re.M)
    score.equal("no family is there twice", len(families), len(set(families)))
    score.equal("the member's metrics are there", [value(page, "etcd_server_has_leader"), value(page, "etcd_grpc_proxy_member_scrape_success")], [1, 1])
    score.check("and the proxy's", "etcd_grpc_proxy_watchers" in families)


def client_port():
    for binary in (OURS, GO):
        member, metrics_port = Server(binary), free_port()
        url = "http://127.0.0.1:%d" % metrics_port
        proxy(OURS, member.endpoint, "--metrics-addr", url)
        page, own = fetch(url + "/metrics", 20)[1], fetch(url + "/proxy/metrics")[1]
        check_page(page)
        score.check("/proxy/metrics has only the proxy's", "etcd_server_" not in own)
        score.equal("the process is the proxy's", value(page, START), value(own, START))
        member.kill()
        status, page = fetch(url + "/metrics", 20)
        score.check("without a member the proxy's remain", status == 200 and "etcd_grpc_proxy_member_scrape_success 0" in page, page[-300:])


def as_in_openshift():
    """The endpoint is a metrics port with TLS, and the proxy's certificate has a common name."""
    files = certificate_files("/CN=system:etcd-peer")
    serving = ["--cert-file", files["cert"], "--key-file", files["key"], "--trusted-ca-file", files["ca"]]
    calling = ["--cacert", files["ca"], "--cert", files["cert"], "--key", files["key"]]
    for binary in (OURS, GO):
        inner, outer = ("https://127.0.0.1:%d" % free_port() for _ in range(2))
        member = Server(binary, flags=["--listen-metrics-urls", inner, *serving])
        proxy(OURS, inner, "--metrics-addr", outer, "--advertise-client-url", "", *serving, *calling)

        def scrape(url):
            return subprocess.run(["curl", "-sf", "-m", "20", *calling, url + "/metrics"], stdout=subprocess.PIPE, text=True).stdout
        page = scrape(outer)
        check_page(page)
        score.equal("the process is the member's", value(page, START), value(scrape(inner), START))
        member.kill()
        score.equal("the scrape fails while the member is down", scrape(outer), "")


score.run([client_port, as_in_openshift])
