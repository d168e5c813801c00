"""Users with only a certificate, at members and through proxies with --forward-identity.

usage: forwarded_identity.py [part ...]
"""
import json
import os
import pathlib

from support.certified import EDGE, ENCODINGS, METHODS, User, etcd_proxy, files, http_proxy, presenting, ready, shown, start_members
from support.clusters import PATIENT_ETCDCTL
from support.lib import GO, OURCTL, OURS, Score, free_port, message, run, scratch, until, value

os.environ.update(PATIENT_ETCDCTL)
LISTING = [OURS, f"--identity-proxies=other,{EDGE}"]
FORWARD = "--forward-identity"
ALLOWED, DENIED = (0, ""), (7, "etcdserver: permission denied")
ODD_NAME = " Zoë, 100%41\r\nx: y "
RANGE = {"key": b"a/", "range_end": b"a0"}
CLAIM = ("proxy-authorization", "Etcd-User alice")


def enable_users(member):
    """Alice may use a/, and Bob nothing. The proxy's own name is a root user, so that a fallback to it would show."""
    root = User(member, "root")
    root.call("KV/Put", key=b"a/1", value=b"1")
    for role in ("root", "app", "reader"):
        root.call("Auth/RoleAdd", name=role)
    root.call("Auth/RoleGrantPermission", name="app", perm={"permType": 2, **RANGE})
    root.call("Auth/RoleGrantPermission", name="app", perm={"permType": 2, "key": b"lz/", "range_end": b"lz0"})
    root.call("Auth/RoleGrantPermission", name="reader", perm={"key": b"\0", "range_end": b"\0"})
    for name, role in (("root", "root"), (EDGE, "root"), ("alice", "app"), (ODD_NAME, "app"), ("bob", None), ("mirror", "reader")):
        root.call("Auth/UserAdd", name=name, **({"password": "secret"} if name == "mirror" else {"options": {"no_password": True}}))
        if role:
            root.call("Auth/UserGrantRole", user=name, role=role)
    root.call("Auth/AuthEnable")
    return root


def metric(front, name):
    return value(User(front, "").page("/metrics")[1], name)


def both_proxies(members):
    return {"plain proxy": ready(etcd_proxy(members, FORWARD, "--threads=2")), "sharing proxy": ready(etcd_proxy(members, FORWARD, "--share"))}


def all_proxies(members):
    fronts = both_proxies(members) | {
        "readonly proxy": ready(etcd_proxy(members, FORWARD, "--readonly")),
        "mirror": ready(etcd_proxy(members, FORWARD, "--mirror=all", "--mirror-user=mirror:secret")),
        "leasing proxy": ready(etcd_proxy(members, FORWARD, "--leasing-prefix=lz/"))}
    assert until(lambda: metric(fronts["mirror"], "etcd_proxy_mirror_following")), fronts["mirror"].tail()
    return fronts


def request_of(method):
    """Fields that reach the permission check, and give the same result every time."""
    name = method.rsplit("/", 1)[1]
    leader = {"name": b"a/none", "key": b"a/none/1", "rev": 1}
    special = {"Txn": {"success": [{"request_range": RANGE}]}, "Watch": {"create_request": RANGE}, "LeaseGrant": {"TTL": 600},
               "Lock": {"name": b"a/lock", "lease": 7}, "Campaign": {"name": b"a/vote", "lease": 7}, "Leader": {"name": b"a/vote"},
               "Observe": {"name": b"a/vote"}, "Proclaim": {"leader": leader}, "Resign": {"leader": leader}, "UserGet": {"name": "alice"},
               "RoleGet": {"role": "app"}, "Compact": {"revision": 1 << 40}, "LeaseKeepAlive": {"ID": 7}, "LeaseTimeToLive": {"ID": 7, "keys": True}}
    return special.get(name, {"key": b"a/2"} if "key" in message(METHODS[method][0]).DESCRIPTOR.fields_by_name else {})


def verdicts(score):
    members = start_members(LISTING)
    enable_users(members[0]).call("Lease/LeaseGrant", ID=7, TTL=3600)
    fronts = all_proxies(members)
    calls = [(method, encoding) for method, (_, path) in METHODS.items() if "health" not in method for encoding in ENCODINGS[:3 if path else 1]]
    score.check("every service is covered", len(calls) > 140, len(calls))
    for name, put in (("alice", ALLOWED), ("bob", DENIED)):
        # Each WebSocket costs a TLS handshake.
        calls = [call for call in calls if name == "alice" or call[1] != "WebSocket" or ".KV/" in call[0]]
        direct = User(members[0], name)
        wanted = {call: direct.verdict(*call, **request_of(call[0])) for call in calls}
        score.equal(f"{name}'s puts at the member", {wanted["/etcdserverpb.KV/Put", encoding] for encoding in ENCODINGS}, {put})
        for title, front in fronts.items():
            user = User(front, name)
            found = {call: user.verdict(*call, **request_of(call[0])) for call in calls}
            if title == "readonly proxy":
                writes = {method for (method, _), (_, text) in found.items() if text.startswith("etcdproxy: ")}
                score.check("it refuses writes, and no reads", "/etcdserverpb.KV/Put" in writes and "/etcdserverpb.KV/Range" not in writes, writes)
                found = {call: verdict for call, verdict in found.items() if call[0] not in writes}
            score.equal(f"{name} gets the member's verdicts at the {title}", {c: (v, wanted[c]) for c, v in found.items() if v != wanted[c]}, {})


def check_forgeries(score, title, server, names=("bob", "")):
    for name in names:
        user = User(server, name)
        for encoding in ENCODINGS:
            for prefix in ("", "grpc-metadata-", "grpc-metadata-grpc-metadata-"):
                found = user.verdict("KV/Range", encoding, [(prefix + CLAIM[0], CLAIM[1])], **RANGE)
                score.check(f"{title}: {name!r} cannot claim a user in {prefix}{CLAIM[0]} over {encoding}", found[0] in (3, 7), found)


def callers(score):
    members = start_members(LISTING)
    enable_users(members[0])
    fronts = all_proxies(members)
    for title, server in {"member": members[0], **fronts}.items():
        check_forgeries(score, title, server)
        alice = User(server, "alice")
        token = alice.call("Auth/Authenticate", name="mirror", password="secret").token
        for encoding in ENCODINGS:
            score.equal(f"{title}, {encoding}: any name passes", User(server, ODD_NAME).verdict("KV/Range", encoding, **RANGE), ALLOWED)
            score.equal("a token takes precedence", alice.verdict("KV/Range", encoding, [("authorization", token)], key=b"z"), ALLOWED)
            score.check("the proxy's name is no user", User(server, EDGE).verdict("KV/Range", encoding, **RANGE)[0] in (3, 7))
            found = User(server, "root").verdict("KV/Range", encoding, **RANGE)
            score.check("only a proxy needs a setting for root", found == ALLOWED if title == "member" else "allow-root" in found[1], found)
        for header in (("user-agent", "Mozilla/5.0"), ("sec-fetch-site", "cross-site"), ("via", "1.1 other"), ("x-forwarded-for", "127.0.0.2")):
            score.check(f"{title}: no certificate counts with {header}", all(alice.verdict("KV/Range", e, [header], **RANGE)[0] for e in ENCODINGS[1:]))
        score.check("an anonymous watch is refused", User(server, "").verdict("Watch/Watch", create_request=RANGE) != ALLOWED)
    for encoding in ENCODINGS:
        score.check("a member says why it refuses a claim", "not listed" in User(members[0], "root").verdict("KV/Range", encoding, [CLAIM], **RANGE)[1])
    score.equal("also on an HTTP endpoint", User(members[0], "root").page("/diagnosis", headers=[CLAIM])[0], 403)
    score.check("events says why root is refused", "allow-root" in User(fronts["sharing proxy"], "root").ctl("events")[2])
    check_forgeries(score, "a listed proxy without the flag", ready(http_proxy(members)), ["alice"])
    check_refusal(score, "another proxy", ready(etcd_proxy([fronts["sharing proxy"]], FORWARD, "--share", name="alice")), "does not support")


def revocation(score):
    members = start_members(LISTING)
    root = enable_users(members[0])
    fronts = all_proxies(members)
    users = {title: User(front, "alice") for title, front in fronts.items()}

    def becomes(user, text):
        return until(lambda: (user.verdict("KV/Range", serializable=True, **RANGE)[1] or "allowed").endswith(text))

    def mirror_answers():
        """A new mirror passes serializable reads on until a member has confirmed its age."""
        before = metric(fronts["mirror"], "etcd_proxy_mirror_reads_total")
        return becomes(users["mirror"], "allowed") and metric(fronts["mirror"], "etcd_proxy_mirror_reads_total") > before

    changes = {"permission denied": ("Auth/UserRevokeRole", {"name": "alice", "role": "app"}),
               "allow-root": ("Auth/UserGrantRole", {"user": "alice", "role": "root"})}
    for text, (method, fields) in changes.items():
        root.call("Auth/UserGrantRole", user="alice", role="app")
        score.check("the mirror itself answers alice", until(mirror_answers))
        for title, user in users.items():
            score.check(f"alice reads at the {title}", all(becomes(user, "allowed") for _ in range(3)))
            score.equal("and bob does not get her reply", User(user.server, "bob").verdict("KV/Range", serializable=True, **RANGE), DENIED)
        watches = {title: user.watch(b"a/1") for title, user in users.items()}
        root.call(method, **fields)
        root.call("KV/Put", key=b"a/1", value=b"2")
        for title, user in users.items():
            last = next(watches[title])
            score.check(f"{method} ends her watch at the {title}", last.canceled and text in last.cancel_reason and not last.events, last)
            score.check("and her reads", becomes(user, text))


def v2(score):
    members = start_members(LISTING)
    fronts = both_proxies(members) | {"mirror": ready(etcd_proxy(members, FORWARD, "--mirror=all"))}
    root = User(members[0], "root")

    def put(path, **body):
        assert root.page("/v2/auth/" + path, "PUT", json.dumps(body), {"content-type": "application/json"})[0] in (200, 201), path

    put("roles/app", role="app", permissions={"kv": {"read": ["/a*"], "write": ["/a*"]}})
    put("roles/guest", role="guest", permissions={"kv": {"read": ["/open"], "write": []}})
    for name, roles in (("root", []), ("alice", ["app"]), (EDGE, ["app"])):
        put("users/" + name, user=name, password="secret", roles=roles)
    put("enable")
    root.page("/v2/keys/a?value=1", "PUT")
    for title, server in {"member": members[0], **fronts}.items():
        score.check(f"{title}: an unknown user cannot read", until(lambda server=server: User(server, "bob").page("/v2/keys/a")[0] == 401))
        found = [User(server, name).page("/v2/keys/a?value=2", "PUT")[0] for name in ("alice", "", "root")]
        score.equal("the writes of a user, a guest and root", found, [200, 401, 200 if title == "member" else 403])
        score.equal("a guest keeps its permissions", User(server, "").page("/v2/keys/open")[0], 404)
        score.equal("a claim is refused", User(server, "bob").page("/v2/keys/a", headers=[CLAIM])[0], 403 if title == "member" else 401)
    watch = User(fronts["plain proxy"], "alice").send("GET", "/v2/keys/a?wait=true")
    put("users/alice", user="alice", grant=["root"])
    score.equal("the root role ends a watch", (watch.status, watch.read()), (200, b""))


def records(score):
    log = pathlib.Path(scratch("access"))
    members = start_members([*LISTING, "--identity-proxies-allow-root", f"--access-log={log}"])
    fronts = both_proxies(members)
    User(fronts["plain proxy"], "carol").call("Auth/RoleAdd", name="early")
    enable_users(members[0])
    User(fronts["sharing proxy"], "root").call("Auth/RoleAdd", name="late")
    User(fronts["sharing proxy"], "alice").call("KV/Put", key=b"a/1")
    User(fronts["plain proxy"], "bob").verdict("KV/Put", "JSON", key=b"a/1")
    score.check("the access log names the users", until(lambda: all(name in log.read_text() for name in ("carol", "alice", "bob"))), log.read_text()[-900:])
    for title, server in {"member": members[0], **fronts}.items():
        events = User(server, "root").ctl("events")
        for role, name in (("early", "carol"), ("late", "root")):
            score.check(f"events at the {title} name {name}", any(role in line and "by " + name in line for line in events[1].splitlines()), events)
        score.check("but only to root", User(server, "alice").ctl("events")[0])
        reports = {name: "".join(User(server, name).ctl("doctor")[1:]) for name in ("root", "alice")}
        complete = {name for name, report in reports.items() if "1 member" in report and "disks, clocks" not in report}
        score.check("the doctor checks the machine, only for root", complete == {"root"}, reports)


def check_refusal(score, title, front, text):
    alice = User(front, "alice")
    for encoding in ENCODINGS:
        found = alice.verdict("KV/Put", encoding, key=b"a/refused")
        score.check(f"in front of {title}, {encoding} is refused", text in found[1] or found == (502, "handshake"), found)
    score.equal("clients do not retry", alice.verdict("Watch/Watch", create_request=RANGE)[0], 9)
    score.check("v2 is refused", text in alice.page("/v2/keys/a?value=1", "PUT")[1])
    score.equal("health checks work", [alice.page(path)[0] for path in ("/health", "/readyz", "/version")], [200] * 3)
    score.equal("a password works, and nothing was written", alice.ctl("--user=mirror:secret", "get", "a/refused")[:2], (0, ""))
    anonymous = User(front, "")
    for method, fields in (("KV/Range", {"serializable": True, **RANGE}), ("Watch/Watch", {"create_request": RANGE})):
        found = anonymous.verdict(method, **fields)
        score.check(f"{method} does not run as the proxy's user", "user name is empty" in found[1] or "permission denied" in found[1], found)


def check_member(score, binary, text):
    members = start_members([binary, "--enable-v2"])
    enable_users(members[0])
    for front in (*both_proxies(members).values(), ready(etcd_proxy(members, FORWARD, "--leasing-prefix=lz/"))):
        check_refusal(score, binary, front, text)


def refusals(score):
    check_member(score, OURS, "does not list")
    check_member(score, GO, "does not support")
    code, out, err = run([OURS, "proxy", "--check-config", f"--endpoints=127.0.0.1:{free_port()}", f"--listen-addr=127.0.0.1:{free_port()}",
                          FORWARD, *files(""), *shown("")])
    score.check("a proxy needs a common name", code and "with a common name" in out + err, out + err)


def mixed(score):
    members = start_members([GO], LISTING, [OURS])
    enable_users(members[1])
    for title, front in both_proxies(members).items():
        alice = User(front, "alice")
        found = {alice.verdict("KV/Put", encoding, key=b"a/1") for encoding in ENCODINGS * 8}
        score.equal(f"the {title} chooses the member that lists it", found, {ALLOWED})
    pages = json.loads(User(members[1], "root").page("/console/load")[1])["members"]
    score.equal("root's certificate opens the console data of other members", sorted(each["name"] for each in pages if "page" in each), ["m1", "m2"])
    report = run([OURCTL, "doctor", f"--endpoints=https://{members[1].endpoint}", *shown("root")], timeout=120)[1]
    score.check("the doctor names the member that does not list the proxy", f"restart m2 with --identity-proxies={EDGE},other" in report, report)


def grpc_only_port(score):
    members = start_members([*LISTING, f"--listen-client-http-urls=https://127.0.0.1:{free_port()}"])
    enable_users(members[0])
    for title, front in both_proxies(members).items():
        score.equal(f"the {title} learns that it is listed", User(front, "alice").verdict("KV/Range", **RANGE), ALLOWED)


def console(score):
    from support.browser import Browser, start_chromium
    (plain,), listing = start_members([OURS, "--cors=*"]), start_members([*LISTING, "--identity-proxies-allow-root"])
    root = enable_users(plain)
    enable_users(listing[0])
    score.check("by default, JSON ignores a certificate", "CommonName" in root.verdict("KV/Range", "JSON", **RANGE)[1])
    Browser.shared = start_chromium()
    Browser.shared.execute_cdp_cmd("Security.setIgnoreCertificateErrors", {"ignore": True})
    direct = presenting("root", plain)
    for title, url in (("a member", direct), ("a proxy", presenting("root", ready(etcd_proxy(listing, FORWARD, "--share"))))):
        with Browser(url) as page:
            page.open("#/keys/")
            score.check(f"root sees keys at {title}", page.shows("a/", "root"), page.text)
            page.open("#/events")
            score.check("and events, without a sign-in", page.shows("alice") and not page.rows("dialog[open]"), page.text)
    with Browser(presenting("stranger", plain)) as page:
        page.open("#/keys/")
        score.check("a name that is no user must sign in", page.shows("Your roles determine"), page.text)
        # Unlike the console, this page has no content security policy.
        page.driver.get(page.url + "/version")
        script = "const [url, headers, done] = arguments; fetch(url, { headers }).then(reply => done(reply.status), () => done('blocked'))"
        found = [page.driver.execute_async_script(script, direct + "/diagnosis", headers) for headers in ({}, {"x-etcd-use-certificate": "true"})]
        score.equal("another origin cannot use root's certificate, even with --cors", found, [401, "blocked"])


Score("forwarded_identity").run([verdicts, callers, revocation, v2, records, refusals, mixed, grpc_only_port, console])
