"""The console at `/`, in headless Chromium against clusters of ours and their proxies.

usage: console.py [case ...]

With PICTURES=DIRECTORY the screenshots are kept there.
"""
import base64, threading, urllib.parse
from support.clusters import *
from support.fronts import fetch, proxy
from support.proxies import Proxy

need(OURS, "our etcd")
need(GO, "Debian's etcd-server")
need("/usr/bin/chromium", "Debian's chromium")
need("/usr/bin/chromedriver", "Debian's chromium-driver")
PICTURES = os.environ.get("PICTURES") or scratch("pictures")
HTML = {"Accept": "text/html"}


def start_chromium():
    from selenium import webdriver
    from selenium.webdriver.chrome.service import Service
    options = webdriver.ChromeOptions()
    for flag in ("--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--hide-scrollbars", "--disable-background-networking",
                 "--user-data-dir=" + scratch("chromium")):
        options.add_argument(flag)
    options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
    driver = webdriver.Chrome(service=Service("/usr/bin/chromedriver"), options=options)
    atexit.register(driver.quit)
    return driver


class Browser:
    """A page, read as a person would: by its texts."""

    # One process for all pages: its start costs more than a page.
    shared = None

    def __init__(self, url, width=1280, height=1500, dark=False):
        if not Browser.shared:
            Browser.shared = start_chromium()
        self.driver = Browser.shared
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 600})
        self.darken(dark)
        self.url = url
        self.driver.get(url + "/")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.script("sessionStorage.clear()")
        self.driver.get("about:blank")
        self.driver.get_log("browser")

    def darken(self, dark=True):
        self.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [{"name": "prefers-color-scheme", "value": "dark" if dark else "light"}]})

    def script(self, text, *arguments):
        return self.driver.execute_script(text, *arguments)

    @property
    def text(self):
        return self.script("return document.body.innerText")

    def shows(self, *texts, seconds=15):
        return until(lambda: all(text in self.text for text in texts), seconds)

    def open(self, place):
        self.script("location.hash = arguments[0]", place)

    def click(self, text, kind="button, a, summary"):
        """The first element that says this. It may just be drawn anew."""
        from selenium.common.exceptions import WebDriverException
        find = "return [...document.querySelectorAll(arguments[1])].find(each => each.offsetParent && each.innerText.trim().startsWith(arguments[0]))"

        def clicked():
            try:
                found = self.script(find, text, kind)
                return found and (found.click() or True)
            except WebDriverException:
                return False
        assert until(clicked), "nothing to click says %r in:\n%s" % (text, self.text)

    def fill(self, name, text):
        field = until(lambda: self.script("return [...document.getElementsByName(arguments[0])].find(each => each.offsetParent)", name))
        assert field, "no field is named " + name
        field.clear()
        field.send_keys(text)

    def keep(self, name):
        """A picture of the whole page."""
        os.makedirs(PICTURES, exist_ok=True)
        size = self.driver.execute_cdp_cmd("Page.getLayoutMetrics", {})["cssContentSize"]
        shot = self.driver.execute_cdp_cmd("Page.captureScreenshot", {"captureBeyondViewport": True, "clip": dict(size, scale=1)})
        with open(os.path.join(PICTURES, name + ".png"), "wb") as f:
            f.write(base64.b64decode(shot["data"]))

    def complaints(self):
        """What the browser holds against the page: errors, and whatever the content policy forbade."""
        return [line["message"] for line in self.driver.get_log("browser") if line["level"] == "SEVERE" and "Failed to load resource" not in line["message"]]

    def overflow(self):
        """How many pixels the page is wider than its window."""
        return self.script("return document.documentElement.scrollWidth - document.documentElement.clientWidth")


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
            time.sleep(0.01)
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
    cluster = Cluster([OURS] * 3)
    filled(cluster.members[0])
    load = Load(*cluster.members)
    try:
        with Browser(cluster.members[0].url) as page:
            # On a slow disk, something needs attention.
            score.check("all is well", (page.shows("All is well") or "The cluster works" in page.text) and page.shows("3 of 3 members answer", "m0", "m1", "m2", "leader"), page.text)
            score.check("the busiest keys and clients are named", page.shows("/registry/pods/", "127.0.0.1", seconds=40), page.text)
            score.check("what fills the store is named", page.shows("/registry/services/", "Current keys"), page.text)
            time.sleep(12)
            page.keep("well")
            score.equal("the browser has no complaints", page.complaints(), [])
            down = next(member for member in cluster.members[1:] if member is not cluster.leader())
            down.kill()
            score.check("a missing member is named, with what to do", page.shows("2 of 3 members answer", "Does not answer"), page.text)
            page.keep("member-down")
        with Browser(cluster.members[0].url, dark=True) as page:
            page.shows("2 of 3 members answer", "/registry/pods/")
            time.sleep(1)
            page.keep("dark")
        with Browser(cluster.members[0].url, width=360, height=800) as page:
            page.shows("2 of 3 members answer", "/registry/pods/")
            score.check("it fits a phone", page.overflow() <= 0, page.overflow())
            page.keep("phone")
            for place in ("#/keys/", address("key", "/config/app/1"), "#/leases"):
                page.open(place)
                time.sleep(0.5)
                score.check("%s fits a phone" % place, page.overflow() <= 0, page.overflow())
            page.keep("phone-leases")
    finally:
        load.close()
        cluster.kill()


def keyboard(score):
    """Everything is reached and read without a pointer."""
    from selenium.webdriver.common.keys import Keys
    member = Server(OURS)
    Client(member.endpoint).call("KV/Put", key=b"a", value=b"v")
    with Browser(member.url) as page:
        page.shows("1 of 1 member answers", "Requests per second", seconds=20)
        seen = []
        for _ in range(12):
            page.driver.switch_to.active_element.send_keys(Keys.TAB)
            seen.append(page.script("const on = document.activeElement; return on.getAttribute('aria-label') || on.innerText.trim()"))
            if seen[-1].startswith("Requests per second at"):
                break
        score.equal("the order", seen[:4], ["Skip to the content", "Cluster", "Keys", "Leases"])
        score.check("the plots are reached", seen[-1].startswith("Requests per second at"), seen)
        before = page.script("return document.activeElement.getAttribute('aria-label')")
        page.driver.switch_to.active_element.send_keys(Keys.ARROW_LEFT)
        score.check("the arrow keys read them", until(lambda: page.script("return document.activeElement.getAttribute('aria-label')") != before))
        score.equal("texts stand out from their ground", page.script(CONTRAST), [])
        page.darken()
        score.equal("also in the dark", page.script(CONTRAST), [])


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
    for number in range(70):
        client.attempt("KV/Put", key=b"/images/layers/%03d" % (number % 40), value=b"v" * 200000)
    with Browser(member.url) as page:
        score.check("the quota is warned of", page.shows("of the quota", "/images/layers/"), page.text)
        page.keep("nearly-full")
        for number in range(70, 200):
            client.attempt("KV/Put", key=b"/images/layers/%03d" % number, value=b"v" * 200000)
        score.check("the alarm is there", page.shows("NOSPACE", seconds=30), page.text)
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
        score.check("a folder of a million keys opens in a moment", page.shows("1 000 000 keys", "10 000 keys"), page.text)
        score.check("within three seconds", time.time() - began < 3, time.time() - began)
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
        page.click("Follow changes")
        page.shows("Waiting for changes")
        time.sleep(0.5)
        call("KV/Put", key=b"app/config", value=b"by another")
        score.check("changes are shown as they come", page.shows("= by another"), page.text)
        page.click("Edit")
        page.fill("value", "mine")
        page.click("Save")
        score.check("nobody's change is overwritten", page.shows("Somebody else changed this key"), page.text)
        page.click("Cancel")
        page.shows("by another")
        page.click("Edit")
        page.fill("value", "mine\nünd zwei")
        page.click("Save")
        score.check("an edit", until(lambda: call("KV/Range", key=b"app/config").kvs[0].value == "mine\nünd zwei".encode()), page.text)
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
        score.equal("the browser has no complaints", page.complaints(), [])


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
        page.shows("/users/", "Busiest keys", seconds=3)
        page.open("#/keys/")
        score.check("all are counted", page.shows("%d keys" % len(HOSTILE)), page.text)
        score.check("as text", page.shows("<script>alert(1)</", "<img src=x onerror=alert(1)>", "a\\x00b", "\\xff\\xfe\\x80", "\\u{202e}txt.exe", "back\\\\x00slash", "line\\x0abreak"), page.text)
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
    for key in (b"app/a", b"secret/plan"):
        client.call("KV/Put", key=key, value=b"v")
    client.call("Auth/UserAdd", name="root", password="r00t")
    client.call("Auth/UserGrantRole", user="root", role="root")
    for name, kind in (("writer", 2), ("reader", 0)):
        client.call("Auth/UserAdd", name=name, password="pass")
        client.call("Auth/RoleAdd", name=name)
        client.call("Auth/RoleGrantPermission", name=name, perm=message("Permission")(permType=kind, key=b"app/", range_end=b"app0"))
        client.call("Auth/UserGrantRole", user=name, role=name)
    client.call("Auth/AuthEnable")
    for path in ("/console/activity", "/console/load", "/console/space", "/diagnosis/cluster"):
        score.equal("%s needs a user" % path, fetch(member.url + path)[0], 401)
    score.equal("also where other members ask", fetch("http://127.0.0.1:%d/console/load" % member.peer)[0], 401)
    for name, password in (("reader", "pass"), ("writer", "pass"), ("root", "r00t")):
        with Browser(member.url) as page:
            score.check("it asks for a name", page.shows("This cluster has users and roles"), page.text)
            score.check("and tells nothing before", "secret" not in page.text and "app/" not in page.text, page.text)
            if name == "reader":
                page.keep("sign-in")
            page.fill("user", name)
            page.fill("password", "wrong")
            page.click("Sign in", "dialog button")
            score.check("a wrong password", page.shows("do not fit together"), page.text)
            page.fill("password", password)
            page.click("Sign in", "dialog button")
            score.check("%s sees the members" % name, page.shows("1 of 1 member answers" if name == "root" else "1 member, default leads"), page.text)
            is_root = name == "root"
            score.check("the names of keys are for root", page.shows("secret/" if is_root else "Only users with the role root"), page.text)
            score.check("and for nobody else", is_root or "secret" not in page.text and "app/" not in page.text, page.text)
            page.open("#/keys/")
            score.check("%s: all keys" % name, page.shows("2 keys" if is_root else "You may not read these keys", "app/"), page.text)
            page.open(address("key", "app/a"))
            score.check("%s: an own key" % name, page.shows("Revision", "Created"), page.text)
            time.sleep(0.5)
            score.equal("%s may write" % name, "Edit" in page.text, name != "reader")
            page.open(address("key", "secret/plan"))
            score.check("%s: another's key" % name, page.shows("Revision" if is_root else "You may not read these keys"), page.text)
            page.keep("rights-" + name)
            score.equal("the browser has no complaints", page.complaints(), [])
    client.close()


def fronts(score):
    """Proxies have the page too, with the members behind them."""
    cluster = Cluster([OURS] * 3)
    filled(cluster.members[0])
    try:
        peers = [member.peer_url for member in cluster.members]
        endpoints = [member.endpoint for member in cluster.members]
        http, readonly = Proxy(OURS, "on", peers), Proxy(OURS, "readonly", peers)
        grpc = proxy(OURS, endpoints)
        for name, front in (("HTTP proxy", http), ("readonly proxy", readonly), ("gRPC proxy", grpc)):
            with Browser("http://" + front.endpoint) as page:
                score.check("%s: the members" % name, page.shows("3 of 3 members answer", "m0", "m2"), page.text)
                score.check("%s: what fills the store" % name, page.shows("/registry/services/"), page.text)
                page.open(address("key", "/config/app/1"))
                score.check("%s: a key" % name, page.shows("yyyyy", "Revision"), page.text)
                page.click("Edit")
                page.fill("value", "by " + name)
                page.click("Save")
                if name == "readonly proxy":
                    score.check("it refuses a change", page.shows("readonly"), page.text)
                else:
                    score.check("%s: a change" % name, until(lambda: cluster.members[0].call("KV/Range", key=b"/config/app/1").kvs[0].value == b"by " + name.encode()), page.text)
                score.equal("the browser has no complaints", page.complaints(), [])
        theirs = Server(GO)
        Client(theirs.endpoint).call("KV/Put", key=b"of/go", value=b"v")
        for front in (Proxy(OURS, "on", ["http://127.0.0.1:%d" % theirs.peer]), proxy(OURS, theirs.endpoint)):
            with Browser("http://" + front.endpoint) as page:
                score.check("a member of Go etcd behind it", page.shows("1 member, default leads", release(GO)), page.text)
                page.open(address("key", "of/go"))
                score.check("and its keys", page.shows("Revision", "Created"), page.text)
                score.equal("the browser has no complaints", page.complaints(), [])
        for member in cluster.members:
            member.kill()
        with Browser(http.url) as page:
            score.check("the page comes without any member, and says so", page.shows("The state of the cluster cannot be read"), page.text)
            page.keep("no-member")
    finally:
        cluster.kill()


def cost(score):
    """An open page costs a member less than one percent of a core."""
    member = Server(OURS)
    filled(ClusterCalls(member))

    def used():
        with open("/proc/%d/stat" % member.process.pid) as f:
            fields = f.read().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    with Browser(member.url) as page:
        page.shows("1 of 1 member answers", "/registry/services/")
        began, before = time.time(), used()
        time.sleep(30)
        part = (used() - before) / (time.time() - began)
        score.check("less than one percent", part < 0.01, part)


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
    try:
        with urllib.request.urlopen(urllib.request.Request(url, headers=headers), timeout=5) as reply:
            return reply.status
    except urllib.error.HTTPError as error:
        return error.code


if __name__ == "__main__":
    Score("console").run([state, keyboard, full, keys, hostile, rights, fronts, off], also={"million": million, "cost": cost})
