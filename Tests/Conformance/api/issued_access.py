"""The table of docs/security.md holds for the certificates that `etcdctl cert` issues, at a member and through an issued proxy.

usage: issued_access.py [part ...]
"""
import re

from access_table import PREFIX, SECRET, ask_call, ask_page, documented, is_expected
from support.issued import GRPC, JSON, front_of
from support.lib import Score, until
from support.secured import SecuredCluster
from support.tenancy import PASSWORD, json_paths


class Site:
    """A member with a certificate for each caller. The deleted user had the root role, and so has the new user of that name."""

    def __init__(self) -> None:
        self.cluster = cluster = SecuredCluster(size=1, join=True, flags=["--bcrypt-cost=4", "--unsafe-no-fsync", "--serve-discovery", "--debug"])
        self.member, self.peer = front_of("member", cluster.members[0], "direct"), cluster.members[0].peer_url
        self.certs = {"certificate": cluster.cert("stranger", "--read", "/other/"), "limited": cluster.cert("limited", "--read", PREFIX, "--write", PREFIX),
                      "deleted": cluster.cert("deleted", "--role", "root"), "root": cluster.cert("admin", "--role", "root")}
        cluster.must("user", "delete", "deleted")
        cluster.cert("deleted", "--role", "root")
        # No caller has a token.
        self.tokens = {"limited": None}
        self.call = GRPC(self.member, self.certs["root"]).client.call
        self.call("Auth/UserAdd", name="spare", password=PASSWORD)
        self.call("Auth/RoleAdd", name="limited")
        self.call("KV/Put", key=b"/secret", value=SECRET.encode())
        root = JSON(self.member, self.certs["root"])
        assert root.page("/v2/keys/secret?value=" + SECRET, "PUT")[0] == 201
        self.discovery_token = root.page("/new")[1].rsplit("/", 1)[1]

    def enable(self) -> None:
        self.call("Auth/AuthEnable")

    def caller(self, kind, front, who: str):
        return kind(front, self.certs.get(who, self.certs["root"]), anonymous=who == "nobody")


def is_admitted(route: str, row, who: str, traits: list[str]) -> bool:
    """A revoked certificate is no identity, and neither is root's behind a proxy."""
    is_forwarded_root = who == "root" and "direct" not in traits
    if is_forwarded_root and route == "Auth/AuthStatus":
        return False
    return is_expected(route, row, "nobody" if who == "deleted" or is_forwarded_root else who, traits)


def check(score: Score, site: Site, front) -> None:
    front.owner = site.caller(GRPC, front, "limited")
    callers = {who: [site.caller(kind, front, who) for kind in (GRPC, JSON)] for who in ("nobody", *site.certs)}
    for route, row in documented().items():
        if route == "GET /kv/*" and "kv" not in front.traits:
            continue
        for who, pair in callers.items():
            for caller in pair[1:] if " " in route else pair[:1 + (route in json_paths())]:
                was_admitted, reply = ask_page(site, caller, "", route) if " " in route else ask_call(site, caller, route)
                title = f"{front.name}: {route} ({type(caller).__name__}) as {who}"
                score.check(title, was_admitted == is_admitted(route, row, who, front.traits),
                            f"is {'admitted' if was_admitted else 'refused'}: {reply[:200]!r}")
                if who != "root" or "direct" not in front.traits:
                    score.check(title + " shows no other key", not re.search(f"/secret(?!-)|{SECRET}", reply), reply[:300])


def member(score: Score) -> None:
    site = Site()
    check(score, site, site.member)


def proxies(score: Score) -> None:
    site = Site()
    for flags, traits in [([], ""), (["--share"], ""), (["--readonly", "--mirror=all"], "readonly")]:
        proxy = site.cluster.proxy(*flags)
        front = front_of(" ".join(["proxy", *flags]), proxy, traits + " kv")
        assert until(lambda: ask_call(site, site.caller(GRPC, front, "limited"), "KV/Range")[0]), proxy.tail()
        check(score, site, front)


Score("issued_access").run([member, proxies])
