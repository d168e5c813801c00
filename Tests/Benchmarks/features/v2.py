"""The rows of the v2 API."""
import time

from features.clients import Web, connect, raw_request, read_replies, requests_at_once
from features.lab import group


def v2_set(path, form="value=0123456789"): return raw_request("PUT", "/v2/keys" + path, form)


@group(3_000, go="v2")
def v2(lab, n):
    member = lab.member("--enable-v2")
    web = Web(member.port)
    with lab.row("v2: set N keys in one directory", member):
        requests_at_once(member.port, [v2_set(f"/wide/{i * 7919 % 1000003}") for i in range(n)])
    for query in ("", "?sorted=true&recursive=true"):
        with lab.row(f"v2: list N keys{query}, 3 times", member):
            for _ in range(3):
                web("/v2/keys/wide" + query)
    with lab.row("v2: a listing of N keys and a write, 10 times", member):
        for i in range(10):
            web("/v2/keys/wide")
            requests_at_once(member.port, [v2_set(f"/wide/{i}")], 1)
    lab.tool("v2: etcdctl ls", "etcdctl", "--endpoints", "http://" + member.address, "ls", "-r", "/wide", environment={"ETCDCTL_API": "2"})
    with lab.row("v2: 100 keys at a depth of N / 100", member):
        requests_at_once(member.port, [v2_set(f"/deep{i}" + "/folder" * (n // 100)) for i in range(100)])
    with lab.row("v2: list that deep tree", member):
        web("/v2/keys/deep0?recursive=true")
    with lab.row("v2: N / 10 watchers wait", member, settles=True):
        links = [connect(member.port, raw_request("GET", f"/v2/keys/w/{i}?wait=true")) for i in range(n // 10)]
    with lab.row("v2: 200 writes beside N / 10 watchers", member):
        requests_at_once(member.port, [v2_set(f"/w/{i}") for i in range(200)])
    with lab.row("v2: delete a directory of N keys beside watchers", member, settles=True):
        web("/v2/keys/wide?recursive=true", "DELETE")
    for link in links:
        link.close()
    requests_at_once(member.port, [v2_set(f"/brief/{i}", "value=1&ttl=3") for i in range(n // 3)])
    with lab.row("v2: N / 3 keys expire", member):
        time.sleep(4)


@group(100, go="v2")
def v2_crowds(lab, n):
    """Service discovery with v2: many clients watch one directory, and list it after each change."""
    member = lab.member("--enable-v2")
    requests_at_once(member.port, [v2_set(f"/services/{i}", "value=10.0.0.1:8080&ttl=600") for i in range(900)])
    links = [connect(member.port, raw_request("GET", "/v2/keys/services?wait=true&recursive=true")) for _ in range(n)]
    member.settle()
    with lab.row("v2: one change wakes N watchers", member):
        requests_at_once(member.port, [v2_set("/services/new")], 1)
        read_replies(links)
    with lab.row("v2: N clients list 900 keys with a TTL at once", member):
        for link in links:
            link.sendall(raw_request("GET", "/v2/keys/services?recursive=true"))
        read_replies(links)
