"""How requests just past the documented limits are refused."""
import contextlib
import json
import resource

from features.clients import KV, Web, b64, end_of, put
from features.lab import Lab


def limits(programs):
    """Each request is just past a limit of docs/limits.md. The member has 1 GiB for its heap."""
    def span(folder, **more): return {"key": b64(folder), "range_end": b64(end_of(folder)), **more}
    def gets(count): return [{"request_range": {"key": b64("a")}}] * count
    def v3(path, **request): return "POST", "/v3/kv/" + path, json.dumps(request), {}
    small, form = {"request_put": {"key": b64("a")}}, {"Content-Type": "application/x-www-form-urlencoded"}
    cases = {
        "headers of 65 KiB": ("GET", "/version", None, {"x-filler": "x" * 66_600}),
        "a value of 1.5 MiB and 1 byte": v3("put", key=b64("a"), value=b64(b"x" * (3 << 19 | 1))),
        "a message of 2 MiB and 1 byte": v3("put", key=b64("a"), value=b64(b"x" * (2 << 20 | 1))),
        "129 operations": v3("txn", success=gets(129)),
        "over 10,000 nested operations": v3("txn", success=[{"request_txn": {"success": [{"request_txn": {"success": gets(30)}}] * 20}}] * 17),
        "100,001 keys compared": v3("txn", compare=[span("/k/", target="VERSION", result="GREATER", version=0)], success=[small]),
        "over 6,250 values compared": v3("txn", compare=[span("/k/000", target="VALUE", result="EQUAL", value=b64("v"))] * 7, success=[small]),
        "over 10,000 rows read by a write": v3("txn", success=[small, {"request_range": span("/k/0", limit=10_001)}]),
        "65 MiB returned by a write": v3("txn", success=[small, {"request_range": span("/big/")}]),
        "65 MiB kept with ignore_value": v3("txn", success=[{"request_put": {"key": b64(f"/big/{i}"), "ignore_value": True}} for i in range(65)]),
        "65 MiB sorted by value": v3("range", **span("/big/", sort_target="VALUE", sort_order="ASCEND")),
        "a v2 form of 4.6 MiB": ("PUT", "/v2/keys/a", "value=" + "x" * (3 * (3 << 19) + 65_537), form),
        "a v2 key at depth 401": ("PUT", "/v2/keys" + "/a" * 401, "value=1", form),
    }
    with Lab(programs) as lab:
        member = lab.member("--enable-v2")
        resource.prlimit(member.pid, resource.RLIMIT_DATA, (1 << 30, 1 << 30))
        client = member.client()
        client.fill(100_001, value="v")
        client.calls(KV + "Put", [put(f"/big/{i}", b"x" * (1 << 20)) for i in range(65)], 4)
        member.settle()
        print("\n| Past a limit | CPU ms | Stall ms | Memory MiB | Response |\n|---|--:|--:|--:|---|")
        for name, (method, path, body, headers) in cases.items():
            web, answer = Web(member.port), ""
            with lab.row(name, member):
                text = web(path, method, body, headers, expect=None)[:400].decode()
                with contextlib.suppress(ValueError, KeyError):
                    text = json.loads(text)["message"] + " " + json.loads(text).get("cause", "")
                answer = f"{web.reply.status} {text.strip()[:110]}"
            result = lab.last
            print(f"| {name} | {result['cpu'] * 1000:.0f} | {result['stall'] * 1000:.0f} | {result['memory']:.0f} | {result['failure'] or answer} |")
