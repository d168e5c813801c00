"""The console's Tenants view, in headless Chromium.

usage: console_tenants.py [CASE ...]
"""
import os
import pathlib

from support import fronts
from support.browser import Browser, start_chromium
from support.certified import EDGE, User, etcd_proxy, presenting, ready, start_members
from support.clusters import PATIENT_ETCDCTL
from support.lib import OURS, Score, Server, scratch, until
from support.tenant_pages import BLUE, TenantPage, proxy_with_users, tenant

ROWS, NAMES, LINKS = ".tenants tbody tr", ".tenants tbody b", "nav a:not([hidden])"


def usage(score):
    odd = tenant("<i>odd", prefix="/" + "long" * 30, sameKeysAs="blue", isReadOnly=True, users=list("abcde"), isMeasured=False, maxKeys=5)
    server = TenantPage(*(tenant(f"t{number}") for number in range(997)), odd, BLUE, tenant("full", keys=11, maxKeys=10))
    with Browser(server.url) as page:
        score.check("the console starts with the tenants", page.shows("000 tenants", "compacted up to 70"), page.text)
        score.equal("the views of the whole cluster are hidden", page.rows(LINKS), ["Tenants", "Keys", "Leases"])
        score.equal("the fullest come first", page.rows(NAMES), ["full", "blue", "<i>odd", *(f"t{number}" for number in range(47))])
        score.equal("usage against limits, and unmeasured usage", page.rows(ROWS)[1:3], [
            "blue /blue/ blue-user 1.8 GiB 88 % of 2.0 GiB 1 200 0 % of 500 000 7 no limit 40 40 % of 100 5.0 MiB/s 80 900 3 rejected",
            f"<i>odd readonly {odd['prefix']} of blue a, b, c and 2 more unknown no limit unknown of 5 unknown no limit 0 no limit none unknown 0"])
        page.click("Show more")
        score.equal("more are shown on request", len(page.rows(NAMES)), 100)
        page.fill("filter", "T996-")
        score.equal("the filter searches all tenants", page.rows(NAMES), ["t996"])
        server.list(BLUE, odd, tenant("t996"), problem="no leader")
        score.check("a poll reports outdated usage", page.shows("out of date: no leader"), page.text)
        score.equal("and keeps the filter and the focus", (page.rows(NAMES), page.script("return document.activeElement.name")), (["t996"], "filter"))
        page.fill("filter", "/")
        page.keep("tenants")
        score.equal("the browser has no complaints", page.complaints(), [])
    server.may_reply.clear()
    with Browser(server.url, width=360, height=800) as page:
        score.equal("a slow check for tenants does not hold up the console", until(lambda: page.rows("nav [aria-current]")), ["Cluster"])
        server.may_reply.set()
        score.check("it fits a phone", page.shows("3 tenants") and page.overflow() <= 0, page.overflow())
        page.keep("phone-tenants")
        server.kill()
        score.check("without the proxy, no old figures remain", page.shows("not responding") and "blue" not in page.text, page.text)


def callers(score):
    front = proxy_with_users()
    for user, names, keys in (("root", ["blue", "green"], "belongs to no tenant"), ("ann", ["blue"], "navy")):
        with Browser("http://" + front.endpoint) as page:
            score.check("an unknown caller is told to sign in", page.shows("Sign in as an admin") and "blue" not in page.text, page.text)
            page.click("Sign in", "#session button")
            page.fill("user", user)
            page.fill("password", "pass")
            page.click("Sign in", "dialog button")
            score.check(user + " sees the usage", page.shows("15 bytes", "25 % of 4") and page.rows(NAMES) == names, page.text)
            page.open("#/keys/")
            score.check(user + " opens the keys, and stays signed in", page.shows(keys, "Sign out"), page.text)
            if user == "ann":
                edit(page)
                score.check("a tenant's user edits a key", until(lambda: "teal" in page.rows(".value")), page.text)
            score.equal("the browser has no complaints", page.complaints(), [])


def edit(page):
    page.open("#/key/color")
    page.click("Edit")
    page.fill("value", "teal")
    page.click("Save")


def certificates(score):
    """Only the proxy knows these callers, because the members have no users."""
    members, tenants = start_members([OURS, f"--identity-proxies={EDGE}"]), pathlib.Path(scratch("tenants"))
    User(members[0], "").call("KV/Put", key=b"/blue/color", value=b"navy")
    tenants.write_text("tenants:\n- {name: blue, users: [ann], prefix: /blue/}\n- {name: readers, users: [bob], same-keys-as: blue, readonly: true}\n")
    front = ready(etcd_proxy(members, f"--tenants-file={tenants}"))
    Browser.shared = Browser.shared or start_chromium()
    Browser.shared.execute_cdp_cmd("Security.setIgnoreCertificateErrors", {"ignore": True})
    with Browser(presenting("root", front)) as page:
        assert score.check("an admin needs no sign-in", page.shows("2 tenants"), page.text)
    with Browser(presenting("bob", front)) as page:
        score.equal("a tenant sees itself", until(lambda: page.rows(NAMES)), ["readers"])
        edit(page)
        score.check("a readonly tenant is told why it cannot write", page.shows("Your tenant is readonly"), page.text)


def without_tenants(score):
    member = Server(OURS)
    for server in (member, fronts.etcd_proxy(member.endpoint, "--namespace=a/", "--readonly")):
        with Browser("http://" + server.endpoint) as page:
            score.equal("the console starts with the cluster", until(lambda: page.rows("nav [aria-current]")), ["Cluster"])
            score.equal("there is no link", page.rows(LINKS), ["Cluster", "Keys", "Leases", "Locks", "Events"])
            page.open("#/tenants")
            score.check("the view says why it is empty", page.shows("Only a proxy with a tenants file"), page.text)


if __name__ == "__main__":
    os.environ.update(PATIENT_ETCDCTL)
    Score("console_tenants").run([usage, callers, certificates, without_tenants])
