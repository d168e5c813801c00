"""The console at `/`, in headless Chromium against clusters of ours and their proxies.

usage: console.py [case ...]

With PICTURES=DIRECTORY it takes screenshots, and keeps them there.
"""
import base64, threading, urllib.parse
from support.clusters import *
from support import pki
from support.browser import PICTURES, Browser
from support.fronts import FrontProcess, fetch, proxy
from support.proxies import Proxy

need(OURS, "our etcd")
need(GO, "Debian's etcd-server")
HTML = {"Accept": "text/html"}


def address(kind, key):
    return "#/%s/%s" % (kind, urllib.parse.quote(key, safe=""))


class Load:
    """Some requests a second, until it is closed."""

    def __init__(self, *members):
        self.going = True
        self.threads = [threading.Thread(target=self.run, args=[member, number], daemon=True) for number, member in enumerate(members)]
        for thread in self.threads:
            thread.start()

    def run(self, member, number):
        client, count = Client(member.endpoint), 0
        while self.going:
            count += 1
            client.attempt("KV/Put", key=b"/registry/pods/default/web-%d" % (count % 40), value=b"{\"count\":%d}" % count)
            client.attempt("KV/Range", key=b"/registry/services/default/%d" % (count % 7))
            time.sleep(0.03)
        client.close()

    def close(self):
        self.going = False
        for thread in self.threads:
            thread.join(5)


def filled(member):
    for number in range(30):
        member.call("KV/Put", key=b"/registry/services/default/%d" % number, value=b"x" * 2000)
        member.call("KV/Put", key=b"/config/app/%d" % number, value=b"y" * 50)
    lease = member.call("Lease/LeaseGrant", TTL=600).ID
    member.call("KV/Put", key=b"/services/web/10.0.0.7:8080", value=b"up", lease=lease)


def state(score):
    """A cluster that is well, and then one whose member is down."""
    cluster = Cluster([OURS] * 3, STEADY)
    filled(cluster.members[0])
    load = Load(*cluster.members)
    try:
        with Browser(cluster.members[0].url) as page:
            # On a slow disk, something needs attention.
            score.check("all is well", (page.shows("The cluster is healthy") or "The cluster works" in page.text) and page.shows("3 of 3 members reachable", "m0", "m1", "m2", "leader"), page.text)
            score.check("the busiest keys and clients are named", page.shows("/registry/pods/", "127.0.0.1", seconds=40), page.text)
            score.check("what fills the store is named", page.shows("/registry/services/", "Current keys"), page.text)
            score.check("the median and the slowest sync are named", page.shows("Median fsync", "p99 fsync"), page.text)
            score.check("the last events are there", page.shows("Recent events"), page.text)
            own = json.loads(cluster.members[0].get("/status"))
            score.check("the release and the phase are shown", page.shows("%s\netcd-swift %s" % (own["version"], own["release"]), "serving"), page.text)
            score.check("no proxy is mentioned", "through a proxy" not in page.text, page.text)
            page.keep("well")
            score.equal("the browser has no complaints", page.complaints(), [])
            down = next(member for member in cluster.members[1:] if member is not cluster.leader())
            down.kill()
            page.open("#/")
            score.check("a missing member is named, with what to do", page.shows("2 of 3 members reachable", "Unreachable"), page.text)
            page.keep("member-down")
        with Browser(cluster.members[0].url, dark=True) as page:
            page.shows("2 of 3 members reachable", "/registry/pods/")
            page.keep("dark")
        with Browser(cluster.members[0].url, width=360, height=800) as page:
            page.shows("2 of 3 members reachable", "/registry/pods/")
            score.check("it fits a phone", page.overflow() <= 0, page.overflow())
            page.keep("phone")
            for place, text in ((address("keys", "/registry/services/default/"), "xxx"), (address("key", "/config/app/1"), "yyy"), ("#/events", "leader"),
                                ("#/leases", "/services/web/10.0.0.7:8080")):
                page.open(place)
                score.check("%s fits a phone" % place, page.shows(text) and page.overflow() <= 0, page.overflow())
            score.equal("a lease needs no scrolling sideways", page.script(CUT_OFF), [])
            page.keep("phone-leases")
            page.open("#/")
            page.shows("2 of 3 members reachable")
            load.close()
            cluster.kill()
            page.open("#/")
            score.check("without the member that served it, the page names the last known ones", page.shows("Last known members"), page.text)
            rows = dict(row.split(" ", 1) for row in page.rows(".known tbody tr"))
            score.check("with their last errors", len(rows) == 3 and "This page was loaded from that server" in rows["m0"] and "refused" in rows[down.name], rows)
    finally:
        load.close()
        cluster.kill()


# Cells that end outside of the window.
CUT_OFF = "return [...document.querySelectorAll('td')].filter(each => each.getBoundingClientRect().right > innerWidth).map(each => each.innerText)"


def keyboard(score):
    """Everything is reached and read without a pointer."""
    from selenium.webdriver.common.keys import Keys
    member = Server(OURS)
    Client(member.endpoint).call("KV/Put", key=b"a", value=b"v")
    with Browser(member.url) as page:
        page.shows("1 of 1 member reachable", "Requests per second")
        seen = []
        for _ in range(14):
            page.driver.switch_to.active_element.send_keys(Keys.TAB)
            seen.append(page.script("const on = document.activeElement; return on.getAttribute('aria-label') || on.innerText.trim()"))
            if seen[-1].startswith("Requests per second at"):
                break
        score.equal("the order", seen[:6], ["Skip to the content", "Cluster", "Keys", "Leases", "Locks", "Events"])
        score.check("the plots are reached", seen[-1].startswith("Requests per second at"), seen)
        before = page.script("return document.activeElement.getAttribute('aria-label')")
        page.driver.switch_to.active_element.send_keys(Keys.ARROW_LEFT)
        score.check("the arrow keys read them", until(lambda: page.script("return document.activeElement.getAttribute('aria-label')") != before))
        score.equal("texts stand out from their ground", page.script(CONTRAST), [])
        page.darken()
        score.equal("also in the dark", page.script(CONTRAST), [])
        # The reply of a member that did not run for one step.
        columns = {name: [5, 5, None, 5] for name in "reads writes others requestTail syncMedian syncTail leaderChanges".split()}
        reply = {"members": [{"id": "1", "name": "a", "page": dict(columns, step=5, end=int(time.time()) + 3600)}]}
        page.script("const [body] = arguments, real = fetch; window.fetch = (path, rest) => path.includes('activity') ? Promise.resolve(new Response(body)) : real(path, rest)",
                    json.dumps(reply))
        page.open("#/")
        lines = "return [...document.querySelectorAll('.plot')].map(plot => plot.querySelector('path')?.getAttribute('d').split('M').length - 1)"
        score.check("each plot has a gap there, and no zero", until(lambda: page.script(lines) == [2] * 4), page.script(lines))


# Texts whose contrast is below that of WCAG's level AA.
CONTRAST = """
const light = color => {
  const [r, g, b] = color.match(/[\\d.]+/g).slice(0, 3).map(each => each / 255).map(c => c <= 0.03928 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4)
  return 0.2126 * r + 0.7152 * g + 0.0722 * b
}
const ground = element => {
  for (; element; element = element.parentElement) {
    const color = getComputedStyle(element).backgroundColor
    if (!/, 0\\)$/.test(color)) return color
  }
  return 'rgb(255, 255, 255)'
}
return [...document.querySelectorAll('body *')].filter(each => each.offsetParent && [...each.childNodes].some(node => node.nodeType === 3 && node.data.trim()))
  .map(each => {
    const [a, b] = [light(getComputedStyle(each).color), light(ground(each))].sort((x, y) => y - x)
    return [each.innerText, (a + 0.05) / (b + 0.05)]
  }).filter(([, ratio]) => ratio < 4.5)
"""


def full(score):
    """The store is nearly full, and then full."""
    member = Server(OURS, flags=["--quota-backend-bytes", str(16 << 20)])
    client = Client(member.endpoint)
    filled_part = "const bar = document.querySelector('.fill'); return 1 - bar.querySelector('.left').offsetWidth / bar.offsetWidth"
    client.call("KV/Put", key=b"/images/layers/000", value=b"v" * 400000)
    with Browser(member.url) as page:
        score.check("the bar is that of the quota", page.shows("of the quota of 16 MiB") and until(lambda: 0.01 < page.script(filled_part) < 0.1), page.text)
        for number in range(68):
            client.attempt("KV/Put", key=b"/images/layers/%03d" % (number % 40), value=b"v" * 200000)
        page.open("#/")
        score.check("the quota is warned of", page.shows("of the quota", "/images/layers/") and until(lambda: "quota" in "".join(page.rows(".findings"))), page.text)
        score.check("the bar has grown", until(lambda: page.script(filled_part) > 0.75), page.text)
        score.check("and the estimate is not that of before", until(lambda: json.loads(member.get("/console/space"))["keys"] == 40))
        page.keep("nearly-full")
        for number in range(70, 200):
            client.attempt("KV/Put", key=b"/images/layers/%03d" % number, value=b"v" * 200000)
        page.open("#/")
        score.check("the alarm is there", page.shows("NOSPACE"), page.text)
        page.keep("full")
    client.close()


def million(score):
    """A million keys cost no more than ten."""
    member = Server(OURS)
    client = Client(member.endpoint)
    put, operation, txn = message("PutRequest"), message("RequestOp"), message("TxnRequest")
    for first in range(0, 1000000, 100):
        request = txn()
        for number in range(first, first + 100):
            request.success.append(operation(request_put=put(key=b"/users/%02d/%06d" % (number % 100, number), value=b"v" * 100)))
        client.call("KV/Txn", request)
    with Browser(member.url) as page:
        score.check("they are counted", page.shows("1 000 000 keys", seconds=30), page.text)
        page.keep("million")
        began = time.time()
        page.open("#/keys/%2Fusers%2F")
        score.check("a folder of a million keys opens", page.shows("1 000 000 keys", "10 000 keys"), page.text)
        score.budget("within three seconds", time.time() - began < 3, time.time() - began)
        page.keep("million-keys")
    client.close()


def keys(score):
    """Browsing, editing, history, following and deletion."""
    member = Server(OURS)
    call = lambda method, **fields: Client(member.endpoint).call(method, **fields)
    for version in range(15):
        call("KV/Put", key=b"app/config", value=b"{\"version\":%d}" % version)
    for number in range(250):
        call("KV/Put", key=b"app/users/%d" % number, value=b"u")
    call("KV/Put", key=b"b", value=b"")
    with Browser(member.url) as page:
        page.click("Keys")
        score.check("folders are counted", page.shows("252 keys", "251 keys", "app/"), page.text)
        page.click("app/")
        score.check("a folder shows what is in it", page.shows("251 keys", "config", "users/", "250 keys"), page.text)
        page.click("users/")
        score.check("a long list comes in pages", page.shows("250 keys", "Show more"), page.text)
        page.click("Show more")
        assert until(lambda: len(page.rows(".entries li")) == 200), page.text
        page.click("Show more")
        score.check("to its end", until(lambda: page.script("return document.querySelectorAll('.entries li').length") == 250))
        page.open(address("key", "app/config"))
        score.check("a value with its history", page.shows('"version": 14', "Version", "History", '{"version":9}'), page.text)
        page.click("Older values")
        score.check("back to the first", page.shows('{"version":0}'), page.text)
        page.click('{"version":3}')
        score.check("an older value", page.shows("Value at revision 5", '"version": 3'), page.text)
        page.keep("history")
        page.click("Restore this value")
        score.check("is restored", until(lambda: call("KV/Range", key=b"app/config").kvs[0].value == b'{"version":3}'), page.text)
        score.check("and shown as the newest version", page.shows("Version\n16"), page.text)
        page.click("Follow changes")
        member.watched(1)
        call("KV/Put", key=b"app/config", value=b"by another")
        score.check("changes are shown as they come", page.shows("= by another"), page.text)
        page.click("Edit")
        page.fill("value", "mine")
        page.click("Save")
        score.check("nobody's change is overwritten", page.shows("Another client has modified this key"), page.text)
        page.click("Cancel")
        assert page.shows("by another", "History"), page.text
        page.click("Edit")
        page.fill("value", "mine\nünd zwei")
        page.click("Save")
        score.check("an edit", until(lambda: call("KV/Range", key=b"app/config").kvs[0].value == "mine\nünd zwei".encode()), page.text)
        assert page.shows("Version\n18"), page.text
        page.click("Delete")
        score.check("a deletion asks first", page.shows("Delete this key?") and call("KV/Range", key=b"app/config").count == 1, page.text)
        page.click("Delete it")
        score.check("and deletes", page.shows("This key does not exist") and call("KV/Range", key=b"app/config").count == 0, page.text)
        page.open("#/keys/")
        page.click("New key")
        page.fill("key", "new/key")
        page.fill("value", "1")
        page.click("Save")
        score.check("a new key", until(lambda: call("KV/Range", key=b"new/key").count == 1), page.text)
        pairs = ['"n": 1e3', '"n": 1.50', '"2": -0', '"1": 9007199254740993', '"far": 1e999', r'"\u0061\/": "{\"a\\\":  [1,2]}\\"', '"none": []']
        call("KV/Put", key=b"json", value=("{%s}" % ",".join(pairs)).encode())
        page.open(address("key", "json"))
        assert page.shows('"none"'), page.text
        score.equal("JSON is only indented", page.script("return document.querySelector('pre.value').textContent"), "{\n  %s\n}" % ",\n  ".join(pairs))
        score.equal("the browser has no complaints", page.complaints(), [])


def put_all(client, pairs):
    operation, put = message("RequestOp"), message("PutRequest")
    for first in range(0, len(pairs), 100):
        client.call("KV/Txn", success=[operation(request_put=put(key=key, value=value)) for key, value in pairs[first:first + 100]])


def lists(score):
    """8,000 folders, values and ages in the list, and the search."""
    member = Server(OURS)
    client = Client(member.endpoint)
    put_all(client, [(b"/hosts/%04d/state" % number, b"up since %d" % number) for number in range(8000)]
            + [(b"/hosts/0001/note", b"-" * 3000 + b" a Needle"), (b"/hosts/7999/needle", b"\xff")])
    for number in range(12):
        client.call("KV/Put", key=b"/large/%02d" % number, value=b"v" * (1 << 20))
    with Browser(member.url) as page:
        score.check("many small folders fill the store together", until(
            lambda: any(row.startswith("/hosts/ ") for row in page.rows("[aria-label=Store] tbody tr"))), page.text)
        page.open(address("keys", "/hosts/"))
        score.check("a folder with one key shows that key, its value, size and age", until(
            lambda: re.fullmatch(r"0000/state up since 0 10 bytes (just now|.* ago)", (page.rows(".entries li") + [""])[0])), page.text)
        score.equal("one with two stays a folder", page.rows(".entries li")[1], "0001/ 2 keys")
        page.click("0002/state")
        score.check("one click opens the key", page.shows("up since 2", "Created"), page.text)
        page.open(address("keys", "/large/"))
        score.check("large values have their sizes too", until(lambda: page.text.count("1.0 MiB") == 12), page.text)
        page.open(address("keys", "/hosts/"))
        assert page.shows("0000/state"), page.text
        page.fill("text", "needle")
        page.click("Search")
        score.check("keys and values are searched", page.shows("2 keys contain", "Searched all 8 002 keys", "a Needle", "7999/needle"), page.text)
        page.fill("text", "since")
        page.click("Search")
        score.check("a search ends at its limit, and says where", page.shows("100 keys contain", "Stopped after 101 of 8 002 keys", "/hosts/0099/state."), page.text)
        page.click("Continue search")
        score.check("and goes on from there", page.shows("200 keys contain", "/hosts/0199/state."), page.text)
        member.process.send_signal(signal.SIGSTOP)
        page.click("Continue search")
        page.click("Stop")
        score.check("it can be stopped", page.shows("Stopped after 201 of", "Continue search"), page.text)
        member.process.send_signal(signal.SIGCONT)
        score.equal("the browser has no complaints", page.complaints(), [])
    client.close()


def deleted(score):
    """Where keys do not exist, the page says when they were deleted, and brings them back."""
    member = Server(OURS)
    client = Client(member.endpoint)
    lives, ends = (client.call("Lease/LeaseGrant", TTL=600).ID for _ in range(2))
    put_all(client, [(b"/it's/%03d" % number, b"%d" % number) for number in range(150)] + [(b"one", b"1")])
    client.call("KV/Put", key=b"/it's/lives", lease=lives)
    client.call("KV/Put", key=b"/it's/ends", lease=ends)
    client.call("KV/Put", key=b"/it's/lock/%x" % lives, lease=lives)
    folder = {"key": b"/it's/", "range_end": b"/it's0"}
    revision = client.call("KV/DeleteRange", **folder).header.revision
    client.call("KV/DeleteRange", key=b"one")
    client.call("Lease/LeaseRevoke", ID=ends)
    stored = lambda: {pair.key[6:]: (pair.value, pair.lease) for pair in client.call("KV/Range", **folder).kvs}
    with Browser(member.url) as page:
        page.open(address("key", "one"))
        score.check("a key", page.shows("This key does not exist", "Deleted at revision %d" % (revision + 1)), page.text)
        page.click("Restore")
        score.check("is restored", page.shows("Created") and client.call("KV/Range", key=b"one").kvs[0].value == b"1", page.text)
        page.open(address("keys", "/it's/"))
        score.check("a folder", page.shows("153 keys deleted at revision %d" % revision), page.text)
        client.call("KV/Put", key=b"/it's/007", value=b"anew")
        page.click("Restore")
        score.check("what was not restored is named", page.shows("150 keys restored", "1 key was recreated", "1 key had a lease that no longer exists", "1 key of locks"), page.text)
        found = stored()
        score.equal("a new value and a living lease stay", [len(found), found[b"007"], found[b"149"], found[b"lives"]], [151, (b"anew", 0), (b"149", 0), (b"", lives)])
        page.click("Restore without a lease")
        score.check("a second click drops a lease that has ended", page.shows("151 keys restored") and stored().get(b"ends") == (b"", 0), page.text)
        revision = client.call("KV/DeleteRange", **folder).header.revision
        page.open("#/events")
        score.check("the events have the deletion", page.shows("152 keys", "--deletion %d" % revision), page.text)
        code, out, err = run(["bash", "-c", page.rows("code.command")[0].replace("etcdctl", OURCTL, 1)])
        score.check("its command works as printed", code == 0 and len(stored()) == 152, out + err)
        revision = client.call("KV/DeleteRange", **folder).header.revision
        client.call("KV/Compact", revision=client.call("KV/Put", key=b"one").header.revision, physical=True)
        page.open(address("keys", "/it's/"))
        score.check("after a compaction it names the command for a backup", page.shows("--deletion %d --from BACKUP" % revision), page.text)
        score.check("and offers no button", "Restore" not in page.text, page.text)
        page.open(address("key", "/it's/001"))
        score.check("also for one of its keys", page.shows("--single-key --deletion %d --from BACKUP" % revision), page.text)
        score.equal("the browser has no complaints", page.complaints(), [])
    client.close()


def locks(score):
    """Holders and waiters have names and addresses, whichever member or proxy they use. So has a client that floods a key."""
    import grpc
    place = certificates()
    if not place:
        return
    path = lambda name: os.path.join(place, name + ".pem")
    cluster = Cluster([OURS] * 3, STEADY)
    secure = "127.0.0.1:%d" % free_port()
    last = cluster.members[2]
    last.flags = ["--listen-client-urls", "%s,https://%s" % (last.url, secure), "--cert-file", path("peer"), "--key-file", path("peer-key"),
                  "--client-cert-auth", "--trusted-ca-file", path("ca")]
    cluster.restart(last, OURS)
    front = proxy(OURS, cluster.members[1].endpoint)
    client = Client(secure, grpc.ssl_channel_credentials(*(open(path(name), "rb").read() for name in ("ca", "client-key", "client"))))
    first = cluster.members[0]
    count = lambda prefix: first.call("KV/Range", key=prefix + b"/", range_end=prefix + b"0", count_only=True).count
    programs = []

    def begin(endpoint, *arguments):
        before = count(arguments[1].encode())
        programs.append(subprocess.Popen([GOCTL, "--endpoints", endpoint, *arguments], stdout=subprocess.DEVNULL, env=dict(os.environ, ETCDCTL_API="3")))
        assert until(lambda: count(arguments[1].encode()) > before), arguments

    try:
        # As a client library does it.
        lease = client.call("Lease/LeaseGrant", TTL=600).ID
        client.call("KV/Put", key=b"/locks/deploy/%x" % lease, lease=lease)
        begin(cluster.members[1].endpoint, "lock", "/locks/deploy", "--ttl=600")
        begin(front.endpoint, "lock", "/locks/deploy", "--ttl=600")
        begin(first.endpoint, "elect", "/scheduler", "web-1")
        first.call("KV/Put", key=b"/stuck/stray")
        begin(first.endpoint, "lock", "/stuck", "--ttl=600")
        # More leases than a member remembers.
        kind, stub = client.stubs["Lease/LeaseGrant"]
        for _ in range(9):
            for reply in [stub.future(kind(TTL=600), timeout=30) for _ in range(500)]:
                reply.result()
        with Browser(first.url) as page:
            # The member grants a lease of a minute for this call.
            urllib.request.urlopen(first.url + "/v3/lock/lock", json.dumps({"name": base64.b64encode(b"/service").decode()}).encode(), timeout=60).close()
            page.open("#/locks")
            score.check("locks and elections are found", page.shows("4 locks and elections", "2 waiting"), page.text)
            wanted = [r"holds client at 127.0.0.1:\d+ connected to m2", r"waits, no. 1 127.0.0.1:\d+ connected to m1", r"waits, no. 2 127.0.0.1 through the proxy",
                      r"leads 127.0.0.1:\d+ connected to m0 proclaims web-1", r"holds 127.0.0.1:\d+ connected to m0", r"waits, no. 1 127.0.0.1:\d+"]
            rows = page.rows(".queue tbody tr")
            score.check("each with its client, in their order", len(rows) == len(wanted) and all(map(re.match, wanted, rows)), rows)
            score.check("a stray key that blocks a lock is named", "Blocked by an older key under this prefix: /stuck/stray" in page.text, page.text)
            page.keep("locks")
            client.call("Lease/LeaseRevoke", ID=lease)
            page.fill("prefix", "/locks/")
            page.click("Show locks")
            score.check("the next one holds it", page.shows("1 lock or election", "1 waiting") and "to m1" in page.rows(".queue tbody tr")[0], page.text)
            page.open("#/")
            page.shows("Busiest clients")

            def is_first():
                for _ in range(20):
                    client.call("KV/Put", key=b"/hot/key/1", value=b"v" * 10000)
                return [row.split()[:words] for name, words in (("keys", 1), ("clients", 3)) for row in page.rows("[aria-label='Busiest %s'] tbody tr" % name)[:1]] == [
                    ["/hot/key/"], ["client", "at", "127.0.0.1"]]
            score.check("a flood is on top, by certificate and address", until(is_first, 30), page.text)
            score.equal("the browser has no complaints", page.complaints(), [])
    finally:
        for program in programs:
            program.kill()
            program.wait()
        client.close()
        cluster.kill()


# Names that try to be markup, or to look like others.
HOSTILE = [b"<script>alert(1)</script>", b"<img src=x onerror=alert(1)>", b"\"'><b>bold", b"a\x00b", b"\xff\xfe\x80", "\u202etxt.exe".encode(), b"back\\x00slash",
           "\u00a0space".encode(), b"x" * 3000, b"line\nbreak", b"%2F&amp;#/keys", b"/", b"//", b"/a", "ключ/日本".encode(), b"..", b"__proto__"]


def hostile(score):
    """Keys and values of any bytes are shown harmlessly, and each can be opened."""
    member = Server(OURS)
    client = Client(member.endpoint)
    for key in HOSTILE:
        client.call("KV/Put", key=key, value=b"value of " + key)
    with Browser(member.url) as page:
        page.shows("Busiest keys", "Storage usage")
        page.open("#/keys/")
        score.check("all are counted", page.shows("%d keys" % len(HOSTILE)), page.text)
        score.check("as text", page.shows("<script>alert(1)</script>", "<img src=x onerror=alert(1)>", "a\\x00b", "\\xff\\xfe\\x80", "\\u{202e}txt.exe", "back\\\\x00slash", "line\\x0abreak"), page.text)
        page.keep("hostile")
        score.equal("no markup of a key is in the page", page.script("return document.querySelectorAll('main script, main img, .entries b').length"), 0)
        score.check("nothing overflows", page.overflow() <= 0, page.overflow())
        links = page.script("return [...document.querySelectorAll('.entries a')].map(each => each.getAttribute('href'))")
        opened = set()
        while links:
            link = links.pop()
            page.open(link)
            if link.startswith("#/key/"):
                until(lambda: "Revision" in page.text or "does not exist" in page.text)
                opened.add(page.script("return document.querySelector('.value')?.innerText ?? document.body.innerText"))
            else:
                until(lambda: page.script("return document.querySelectorAll('.entries li').length > 0 && decodeURIComponent(location.hash).endsWith(document.querySelector('input.key').value)"))
                links += [each for each in page.script("return [...document.querySelectorAll('.entries a')].map(each => each.getAttribute('href'))") if each != link]
        score.check("each can be opened", len(opened) == len(HOSTILE) and not any("does not exist" in text for text in opened), sorted(opened))
        score.equal("the browser has no complaints", page.complaints(), [])
    client.close()


def rights(score):
    """With users, the page shows what their roles allow, and nothing of other keys."""
    member = Server(OURS)
    client = Client(member.endpoint)
    for key in (b"app/a", b"secret/plan", b"app/gone"):
        client.call("KV/Put", key=key, value=b"v")
    client.call("KV/DeleteRange", key=b"app/gone")
    client.call("Auth/UserAdd", name="root", password="r00t")
    client.call("Auth/UserGrantRole", user="root", role="root")
    for name, kind in (("writer", 2), ("reader", 0)):
        client.call("Auth/UserAdd", name=name, password="pass")
        client.call("Auth/RoleAdd", name=name)
        client.call("Auth/RoleGrantPermission", name=name, perm=message("Permission")(permType=kind, key=b"app/", range_end=b"app0"))
        client.call("Auth/UserGrantRole", user=name, role=name)
    client.call("Auth/AuthEnable")
    for path in ("/console/activity", "/console/load", "/console/space", "/diagnosis/cluster", "/console/locks", "/console/clients", "/console/deleted"):
        score.equal("%s needs a user" % path, fetch(member.url + path)[0], 401)
    for path in ("/console/load", "/console/clients"):
        score.equal("also where other members ask", fetch("http://127.0.0.1:%d%s" % (member.peer, path))[0], 401)
    token = client.call("Auth/Authenticate", name="writer", password="pass").token
    score.equal("deletions are told only to who may read the keys", [
        http_status(member.url + "/console/deleted?key=" + base64.b64encode(key).decode(), {"Authorization": token}) for key in (b"app/gone", b"secret")], [200, 403])
    lease = client.call("Lease/LeaseGrant", TTL=600, metadata=[("token", token)]).ID
    client.call("KV/Put", key=b"app/lock/%x" % lease, lease=lease, metadata=[("token", token)])
    for name, password in (("reader", "pass"), ("writer", "pass"), ("root", "r00t")):
        with Browser(member.url) as page:
            score.check("it asks for a name", page.shows("Your roles determine"), page.text)
            score.check("and tells nothing before", "secret" not in page.text and "app/" not in page.text, page.text)
            if name == "reader":
                page.keep("sign-in")
            page.fill("user", name)
            page.fill("password", "wrong")
            page.click("Sign in", "dialog button")
            score.check("a wrong password", page.shows("Incorrect user name or password"), page.text)
            page.fill("password", password)
            page.click("Sign in", "dialog button")
            score.check("%s sees the members" % name, page.shows("1 of 1 member reachable" if name == "root" else "1 member, default leads"), page.text)
            score.check("a late refusal of an anonymous request does not end the session", page.driver.execute_async_script("""
                import(performance.getEntriesByType('resource').find(each => each.name.includes('api.js')).name).then(async ({ session, page }) => {
                  const token = session.token
                  session.token = ''
                  const refusal = page('console/activity').catch(error => error)
                  session.token = token
                  arguments[0]((await refusal).needsSignIn && session.token === token)
                })"""))
            is_root = name == "root"
            score.check("the names of keys are for root", page.shows("secret/" if is_root else "Only users with the root role"), page.text)
            score.check("and for nobody else", is_root or "secret" not in page.text and "app/" not in page.text, page.text)
            page.open("#/keys/")
            score.check("%s: all keys" % name, page.shows("3 keys" if is_root else "You do not have permission to read these keys", "app/"), page.text)
            page.open(address("key", "app/a"))
            score.check("%s: an own key" % name, page.shows("Revision", "Created"), page.text)
            score.equal("%s may write" % name, "Edit" in page.text, name != "reader")
            page.open(address("key", "secret/plan"))
            score.check("%s: another's key" % name, page.shows("Revision" if is_root else "You do not have permission to read these keys"), page.text)
            page.keep("rights-" + name)
            page.open(address("key", "app/gone"))
            score.check("%s: a deleted key" % name, page.shows("Deleted at revision 5"), page.text)
            score.equal("%s may restore" % name, "Restore" in page.text, name != "reader")
            page.open("#/locks")
            score.check("%s: locks" % name, page.shows("writer at 127.0.0.1:" if is_root else "Only users with the root role"), page.text)
            score.equal("the browser has no complaints", page.complaints(), [])
    client.close()


def fronts(score):
    """Proxies have the page too, with the members behind them."""
    cluster = Cluster([OURS] * 3, STEADY)
    filled(cluster.members[0])
    try:
        peers = [member.peer_url for member in cluster.members]
        endpoints = [member.endpoint for member in cluster.members]
        http, readonly = Proxy(OURS, "on", peers), Proxy(OURS, "readonly", peers)
        grpc = proxy(OURS, endpoints)
        cluster.members[0].call("KV/DeleteRange", key=b"/config/app/2")
        for name, front in (("HTTP proxy", http), ("readonly proxy", readonly), ("gRPC proxy", grpc)):
            with Browser("http://" + front.endpoint) as page:
                score.check("%s: the members" % name, page.shows("3 of 3 members reachable", "m0", "m2", "through a proxy"), page.text)
                score.check("%s: what fills the store" % name, page.shows("/registry/services/"), page.text)
                page.open(address("key", "/config/app/2"))
                score.check("%s: a deleted key, with its age" % name, until(lambda: re.search(r"Deleted at revision \d+, (just now|.* ago)", page.text)), page.text)
                score.equal("%s: its restore" % name, ["Restore" in page.text, "etcdctl undelete" in page.text], [front is not readonly, front is readonly])
                page.open(address("key", "/config/app/1"))
                score.check("%s: a key" % name, page.shows("yyyyy", "Revision"), page.text)
                if front is readonly:
                    score.check("it offers no change", not {"Edit", "Delete"} & set(page.rows("button")), page.text)
                else:
                    page.click("Edit")
                    page.fill("value", "by " + name)
                    page.click("Save")
                    score.check("%s: a change" % name, until(lambda: cluster.members[0].call("KV/Range", key=b"/config/app/1").kvs[0].value == b"by " + name.encode()), page.text)
                score.equal("the browser has no complaints", page.complaints(), [])
        theirs = Server(GO)
        for method, key in (("Put", b"of/gone"), ("Put", b"of/go"), ("Put", b"of/go"), ("DeleteRange", b"of/gone"), ("Put", b"of/go")):
            Client(theirs.endpoint).call("KV/" + method, key=key)
        for front in (Proxy(OURS, "on", ["http://127.0.0.1:%d" % theirs.peer]), proxy(OURS, theirs.endpoint)):
            with Browser("http://" + front.endpoint) as page:
                score.check("a member of Go etcd behind it", page.shows("1 member, default leads", release(GO)), page.text)
                page.open(address("key", "of/go"))
                score.check("and its keys", page.shows("Revision", "Created"), page.text)
                page.open(address("key", "of/gone"))
                score.check("and their deletions", page.shows("Deleted at revision 5", "Restore"), page.text)
                score.equal("the browser has no complaints", page.complaints(), [])
        spaced = proxy(OURS, endpoints, "--namespace", "/config/")
        for path in ("/console/locks", "/console/%6cocks", "/console/clients", "/console/deleted", "/diagnosis/events"):
            score.equal("a name space hides " + path, fetch("http://" + spaced.endpoint + path)[0], 403)
        for member in cluster.members:
            member.kill()
        for front in (http, grpc):
            with Browser("http://" + front.endpoint) as page:
                score.check("the page comes without any member, and says so", page.shows("The state of the cluster cannot be read"), page.text)
                score.check("with the proxy's members and their errors", until(lambda: sum("refused" in row for row in page.rows(".known tbody tr")) == 3), page.text)
                page.keep("no-member")
    finally:
        cluster.kill()


def cost(score):
    """An open page costs a member less than one percent of a core."""
    member = Server(OURS)
    filled(ClusterCalls(member))

    with Browser(member.url) as page:
        score.check("the page is open", page.shows("1 of 1 member reachable", "/registry/services/"), page.text)
        if not IS_BENCHMARK:
            return
        began, before = time.time(), member.cpu()
        time.sleep(30)
        part = (member.cpu() - before) / (time.time() - began)
        score.budget("less than one percent", part < 0.01, part)


class ClusterCalls:
    """What `filled` needs of a lone member."""

    def __init__(self, member):
        self.client = Client(member.endpoint)

    def call(self, method, **fields):
        return self.client.call(method, **fields)


def off(score):
    """`--enable-console=false`: everything is as without the page."""
    member, other = Server(OURS, flags=["--enable-console=false"]), Server(OURS)
    ask = lambda server, path, headers={}: http_status(server.url + path, headers)
    score.equal("off", [ask(member, path, HTML) for path in ("/", "/console/api.js", "/console/activity")], [404] * 3)
    score.equal("on, for programs", [ask(other, "/"), ask(other, "/", {"Accept": "*/*"})], [404] * 2)
    score.equal("on, for browsers", ask(other, "/", HTML), 200)


def http_status(url, headers):
    return fetch(urllib.request.Request(url, headers=headers), 60)[0]


def certificate(score):
    """The member requires client certificates, and the one that it sees has a common name. A proxy shows it in the browser's place."""
    ca = pki.root()
    made, pair, trusted = pki.make("/CN=root", ca), scratch("pair"), scratch("ca")
    for path, content in ((pair, made.pem + made.key_pem()), (trusted, ca.pem)):
        with open(path, "wb") as f:
            f.write(content)
    files = ["--cert-file", pair, "--key-file", pair, "--trusted-ca-file", trusted]

    class Secure(Server):
        url = property(lambda self: "https://" + self.endpoint)

    member, port = Secure(OURS, flags=files + ["--client-cert-auth", "--bcrypt-cost=4"], wait=False), free_port()
    for words in ("put secret plan", "user add root:r00t", "user grant-role root root", "auth enable"):
        assert until(lambda: run([OURCTL, "--endpoints", member.url, "--cacert", trusted, "--cert", pair, "--key", pair] + words.split())[0] == 0), words
    url = "http://127.0.0.1:%d" % port
    FrontProcess([OURS, "--proxy=on", "--data-dir", scratch("proxy"), "--listen-client-urls", url,
                  "--initial-cluster", "default=http://127.0.0.1:%d" % member.peer] + files, port)
    assert until(lambda: fetch(url + "/version")[0] == 200)
    with Browser(url) as page:
        page.open("#/keys/")
        score.check("it asks for a name", page.shows("Your roles determine"), page.text)
        score.check("and shows neither keys nor the gateway's error", "secret" not in page.text and "CommonName" not in page.text, page.text)
        page.fill("user", "root")
        page.fill("password", "r00t")
        page.click("Sign in", "dialog button")
        score.check("a password works", page.shows("secret"), page.text)


if __name__ == "__main__":
    os.environ.update(PATIENT_ETCDCTL)
    Score("console").run([state, keyboard, full, keys, lists, deleted, locks, hostile, rights, certificate, fronts, off], also={"million": million, "cost": cost})
