"""Bootstrap by DNS: Debian's dnsmasq as the name server, members of ours and of Go, in a network namespace of their own.

Members and tools are here, front ends in srv_proxy_cases.py.

usage: srv_records.py [part ...]
"""
import re
from support.clusters import check_shared_write, listed_members
from support.fronts import FrontProcess, etcd_proxy
from support.secured import etcdctl, fetch, new_secret
from support.zones import *
from srv_proxy_cases import FRONT_PARTS

score = Score("srv_records")
# Longer than any deadline here, for starts that must not wait for it.
ENDLESS = ["--discovery-timeout", "10m"]


def together(title, members):
    """All are healthy, know each other by their own names, and share what is written."""
    for member in members:
        member.wait_ready(60)
    end, lists = time.time() + 20, []
    while time.time() < end:
        lists = [listed_members(member) for member in members]
        if all(each == lists[0] and [m[0] for m in each] == sorted(m.name for m in members) for each in lists):
            break
        time.sleep(0.1)
    score.check(title + ": all know all by name", [m[0] for m in lists[0]] == sorted(m.name for m in members)
                and all(each == lists[0] for each in lists), str(lists))
    check_shared_write(score, title, members)


def stop(members):
    for member in members:
        member.kill()


def peer_files(place, with_ca=True):
    files = ["--peer-cert-file", place + "/peer.pem", "--peer-key-file", place + "/peer-key.pem"]
    return files + (["--peer-trusted-ca-file", place + "/ca.pem", "--peer-client-cert-auth"] if with_ca else [])


def part_http():
    names = Names(*hosts("http.test"), *services("etcd-server", "http.test"))
    members = [Member(OURS, host, "http.test") for host in ("n1", "n2", "n3")]
    together("DSC-14, 15 http alone", members)
    # A proxy need not stand in DNS.
    proxy = Member(OURS, "n4", "http.test", flags=["--proxy", "on"], advertise="http://10.77.0.4:2380")
    proxy.wait_ready(30)
    score.check("a proxy by DNS", len(listed_members(proxy)) == 3, proxy.tail())
    proxy.kill()
    score.check("names and numbers are logged", "N | embed: got bootstrap from DNS for etcd-server at s-n1=http://n1.http.test:2380"
                in members[0].text() and "at 0=http://n2.http.test:2380" in members[0].text(), members[0].tail())
    # The records are for the first start only.
    names.set(*hosts("http.test"))
    members[1].stop()
    members[1].start()
    score.check("a restart asks for no records", names.asked("_etcd-server._tcp.http.test") == 0
                and "restarting member" in members[1].text())
    stop(members)
    names.kill()


def part_secret():
    """The secret alone is enough for both kinds of records."""
    secret, two = new_secret(), ("n1", "n2")
    for service, scheme in (("etcd-server", "http"), ("etcd-server-ssl", "https")):
        names = Names(*hosts("secret.test", two), *services(service, "secret.test", two))
        client_urls = {host: "%s://%s.secret.test:2379" % (scheme, host) for host in two}
        members = [Member(OURS, host, "secret.test", scheme, ["--join-secret-file", secret, "--advertise-client-urls", url,
                                                             "--listen-client-urls", "%s://%s:2379" % (scheme, HOSTS[host][0])])
                   for host, url in client_urls.items()]
        for member, url in zip(members, client_urls.values()):
            score.check(scheme + ": root writes by the secret", until(lambda url=url: etcdctl(url, "put", "k", "v", secret=secret)[0] == 0, 60), member.tail())
            score.equal(scheme + ": whether anonymous clients are served", fetch(url, "POST /v3/kv/range", {"key": "aw=="})[0] == 200, scheme == "http")
            score.equal(scheme + ": the peer port is closed", fetch(member.advertise, "GET /status")[0], 426)
        stop(members)
        names.kill()


def part_https():
    place = certificates([HOSTS[h][0] for h in ("n1", "n2", "n3")] + ["%s.ssl.test" % h for h in ("n1", "n2", "n3")])
    names = Names(*hosts("ssl.test"), *services("etcd-server-ssl", "ssl.test"))
    members = [Member(binary, host, "ssl.test", "https", peer_files(place))
               for binary, host in ((OURS, "n1"), (GO, "n2"), (OURS, "n3"))]
    together("https alone, one of Go's", members)
    stop(members)
    # RSA, and clients that must show a certificate too.
    place = certificates([HOSTS[h][0] for h in ("n1", "n2", "n3")] + ["%s.ssl.test" % h for h in ("n1", "n2", "n3")], "rsa", 2048)
    members = [Member(OURS, host, "ssl.test", "https", peer_files(place)) for host in ("n1", "n2", "n3")]
    together("https with RSA", members)
    stop(members)
    # Without a CA of its own the domain must stand in the certificate; members of 3.4 and ours alike.
    place = certificates([HOSTS[h][0] for h in ("n1", "n2", "n3")] + ["ssl.test"])
    trust = {"SSL_CERT_FILE": place + "/ca.pem"}
    members = [Member(binary, host, "ssl.test", "https", peer_files(place, with_ca=False), env=trust)
               for binary, host in ((OURS, "n1"), (GO, "n2"), (OURS, "n3"))]
    together("DSC-17 https without a CA: the domain's name", members)
    stop(members)
    names.kill()


def part_outside():
    """A member whose certificate is for another place is refused by name and address, and DNS is left in peace."""
    names = Names(*hosts("ssl.test", ("n1", "n2", "n3", "n4")), *services("etcd-server-ssl", "ssl.test"))
    inside = certificates([HOSTS[h][0] for h in ("n1", "n2")] + ["n1.ssl.test", "n2.ssl.test"])
    # The same authority, so that the name is all that is wrong: n3 shows what belongs to n4.
    place = sibling(inside, ["n4.ssl.test"])
    first = time.time()
    members = [Member(OURS, host, "ssl.test", "https", peer_files(files))
               for host, files in (("n1", inside), ("n2", inside), ("n3", place))]
    for member in members[:2]:
        member.wait_ready(60)
    began, before = time.time(), names.questions()
    time.sleep(5)
    asked, took = names.questions() - before, time.time() - began
    # Each member dials the two others by name, of which two are refused, and asks for A and AAAA: at most once a second.
    score.check("refused members do not hammer DNS", asked < 20 * took, "%d questions in %.0f s" % (asked, took))
    said = until(lambda: re.search(r'rejected connection from "10\.77\.0\.\d:\d+".*\["n4\.ssl\.test"\] \(certificate "', members[0].text()))
    score.check("the log names certificate and address", said, members[0].tail())
    with open(names.log) as f:
        asked = sum("query[" in line and "n4.ssl.test" in line for line in f)
    # Where the certificate's name leads is remembered; 3.4 asks at each of some twenty attempts a second and member.
    score.check("the certificate's names are not looked up again and again", asked < 35 + time.time() - first, "%d questions" % asked)
    stop(members)
    names.kill()


def part_refused():
    """A name server without an upstream refuses what it has no records for, as the encrypted service: that is an answer."""
    names = Names(*hosts("plain.example"), *services("etcd-server", "plain.example"))
    members = [Member(OURS, host, "plain.example", flags=ENDLESS) for host in ("n1", "n2", "n3")]
    together("http alone, without waiting for https, which is refused", members)
    stop(members)
    names.kill()


def part_mixed():
    place = certificates([HOSTS[h][0] for h in ("n1", "n2", "n3")] + ["%s.mix.test" % h for h in ("n1", "n2", "n3")])
    names = Names(*hosts("mix.test"), *services("etcd-server-ssl", "mix.test", ["n1"]),
                  *services("etcd-server", "mix.test", ["n2", "n3"]))
    member = Member(OURS, "n1", "mix.test", "https", peer_files(place))
    score.check("a member with TLS neither calls plain peers nor bootstraps without them",
                member.process.wait(60) == 1 and "DNS lists http://" in member.text(), member.text())
    member.kill()
    names.set(*hosts("mix.test"), *services("etcd-server-ssl", "mix.test"), *services("etcd-server", "mix.test", port=2390))
    members = [Member(OURS, host, "mix.test", "https", peer_files(place)) for host in ("n1", "n2", "n3")]
    together("plain records of the same hosts are ignored", members)
    stop(members)
    names.kill()


def part_name():
    names = Names(*hosts("name.test", ("n1", "n2", "n3")), *services("etcd-server", "name.test", ["n3"]),
                  *services("etcd-server-blue", "name.test", ["n1", "n2"]))
    members = [Member(OURS, host, "name.test", flags=["--discovery-srv-name", "blue"]) for host in ("n1", "n2")]
    together("--discovery-srv-name", members)
    score.check("both names are asked for", names.asked("_etcd-server-ssl-blue._tcp.name.test") >= 1
                and names.asked("_etcd-server-blue._tcp.name.test") >= 1)
    stop(members)
    names.kill()


def part_six():
    names = Names(*hosts("six.test", six=True), *services("etcd-server", "six.test"))
    members = [Member(OURS, host, "six.test", six=True) for host in ("n1", "n2", "n3")]
    together("IPv6", members)
    stop(members)
    # Advertised by address, found by name: both lead to the same place.
    names.set(*hosts("alone.test", ["n1"], six=True), *services("etcd-server", "alone.test", ["n1"]))
    member = Member(OURS, "n1", "alone.test", six=True, advertise="http://[fd77::1]:2380")
    together("an address is advertised, a name stands in DNS", [member])
    stop([member])
    names.kill()


def part_unresolvable():
    names = Names(*hosts("gone.test", ["n1", "n2"]), *services("etcd-server", "gone.test"))
    began = time.time()
    member = Member(OURS, "n1", "gone.test", flags=["--discovery-timeout", "3s"])
    code = member.ending()
    score.check("a target that does not resolve ends the start", code == 1 and "n3.gone.test:2380" in member.text()
                and "cannot be resolved" in member.text(), member.tail())
    score.check("not before the time that it is given", time.time() - began > 2)
    score.check("nothing was founded", not os.path.exists(member.data + "/member"))
    # What is corrected in time is taken.
    member = Member(OURS, "n1", "gone.test", flags=ENDLESS)
    until(lambda: "n3.gone.test:2380" in member.text(), 20)
    names.set(*hosts("gone.test"), *services("etcd-server", "gone.test"))
    members = [member] + [Member(OURS, host, "gone.test") for host in ("n2", "n3")]
    together("corrected in time", members)
    stop(members)
    names.kill()


def part_missing():
    names = Names(*hosts("ssl.test", ["n1", "n2", "n3", "n4"]), *services("etcd-server-ssl", "ssl.test"))
    place = certificates(["n4.ssl.test"])
    said = []
    for binary in (OURS, GO):
        member = Member(binary, "n4", "ssl.test", "https", peer_files(place))
        code = member.ending()
        words = [line.split(" | ", 1)[-1] for line in member.text().splitlines() if "local etcd member" in line]
        said.append((code, [word[word.index("cannot find"):] for word in words[-1:]]))
    score.equal("DSC-16 own URL missing", [said[0][0], said[0][1][0].rstrip(")")], [said[1][0], said[1][1][0].rstrip(")")])
    zap = ["--logger", "zap", "--log-outputs", "stderr"]

    def told(binary, host, domain, flags):
        """Level, message and fields of what the JSON log says of the failure."""
        member = Member(binary, host, domain, flags=zap + flags, advertise="http://%s:2380" % HOSTS[host][0])
        member.ending()
        lines = [json.loads(line) for line in member.text().splitlines() if line.startswith("{")]
        return [(line["level"], line["msg"], re.sub(r" on 127.0.0.1:53| and for _etcd-server .*", "", line["error"])) for line in lines
                if re.match("failed to (start|resolve)|discovery failed", line["msg"])]
    for title, host, domain, count in (("own URL missing", "n4", "ssl.test", 2), ("no records", "n1", "nothing.test", 3)):
        ours, theirs = (told(binary, host, domain, []) for binary in (OURS, GO))
        score.equal("zap: " + title, ours, theirs)
        score.equal("zap: %s: lines" % title, len(theirs), count)
    member = Member(OURS, "n1", "ssl.test", "http")
    score.check("own record under the other scheme", member.ending() == 1
                and "bootstrap at https://n1.ssl.test:2380 from DNS for etcd-server-ssl has scheme mismatch with expected peer"
                " http://n1.ssl.test:2380" in member.text(), member.tail())
    member = Member(OURS, "n1", "nothing.test", flags=["--initial-advertise-peer-urls", "http://10.77.0.1:2380", *ENDLESS])
    code = member.ending()
    score.check("VAL-33 no records at all, without a wait", code == 1 and "lookup _etcd-server-ssl._tcp.nothing.test: no such host" in member.text()
                and "lookup _etcd-server._tcp.nothing.test: no such host" in member.text(), member.tail())
    names.kill()


def ctl(binary, words, **more):
    code, out, err = run([binary, "--command-timeout=20s"] + words, env={"ETCDCTL_API": "3"}, **more)
    return code, out, err


def part_etcdctl():
    """DSC-18 what clients ask for, in every command."""
    names = Names(*hosts("c.test"), *services("etcd-server", "c.test"), *services("etcd-client", "c.test", port=2379))
    members = [Member(OURS, host, "c.test") for host in ("n1", "n2", "n3")]
    together("members for etcdctl", members)
    for words, input in ((["put", "x", "1"], None), (["get", "x"], None), (["del", "x"], None), (["member", "list", "-w", "fields"], None),
                         (["txn"], 'value("x") = "1"\n\nget x\n\n\n\n'), (["user", "list"], None)):
        ours, theirs = (ctl(binary, ["-d", "c.test"] + words, input=input) for binary in (OURCTL, GOCTL))
        blank = [re.sub(r'"(MemberID|ClusterID|RaftTerm|Revision)" :.*', "", each[1]) for each in (ours, theirs)]
        score.equal("etcdctl -d: " + words[0], (ours[0], blank[0]) if words[0] != "del" else ours[0],
                    (theirs[0], blank[1]) if words[0] != "del" else theirs[0])
        score.check("etcdctl -d: %s ends well" % words[0], ours[0] == 0, str(ours))
    code, out, err = ctl(OURCTL, ["--discovery-srv", "c.test", "endpoint", "status"])
    score.check("endpoint status asks DNS too", code == 0 and [line.split(",")[0] for line in out.splitlines()]
                == ["http://n%d.c.test:2379" % n for n in (1, 2, 3)], out + err)
    code, out, err = run([OURCTL, "endpoint", "health"], env={"ETCDCTL_DISCOVERY_SRV": "c.test"})
    score.check("endpoint health, by variable", code == 0 and (out + err).count("is healthy") == 3, out + err)
    code, out, err = ctl(OURCTL, ["-d", "c.test", "endpoint", "hashkv"])
    score.check("endpoint hashkv", code == 0 and out.count("c.test:2379") == 3, out + err)
    code, out, err = ctl(OURCTL, ["-d", "nothing.test", "get", "x"])
    score.check("no records", code == 1 and err == "Error: dns lookup errors: lookup _etcd-client-ssl._tcp.nothing.test: no such host"
                " and lookup _etcd-client._tcp.nothing.test: no such host\n", err)
    score.equal("no records: the code", code, ctl(GOCTL, ["-d", "nothing.test", "get", "x"])[0])
    code, out, err = ctl(OURCTL, ["-d", "c.test", "--insecure-discovery=false", "get", "x"])
    score.check("plain http is left out, and nothing takes its place", code == 1
                and err.count("ignoring discovered insecure endpoint") == 3 and "no encrypted endpoint" in err, err)
    names.set(*hosts("c.test"), *services("etcd-client-blue", "c.test", port=2379))
    code, out, err = ctl(OURCTL, ["-d", "c.test", "--discovery-srv-name", "blue", "put", "x", "2"])
    score.check("a name behind the service", code == 0 and out == "OK\n", out + err)
    # The v2 mode has the flags as well. Its members are asked for their own addresses first, which only v2 pages answer: here
    # Go's member answers both tools.
    names.set(*hosts("c.test"), *hosts("v.test", ["n4"]), *services("etcd-client", "v.test", ["n4"], port=2379))
    v2 = Member(GO, "n4", "v.test", flags=["--enable-v2", "--initial-cluster", "s-n4=http://n4.v.test:2380"])
    v2.wait_ready()
    for words in (["-D", "v.test", "--insecure-discovery", "set", "x", "1"], ["-D", "nothing.test", "ls"]):
        ours, theirs = (run([binary, "--timeout", "20s", "--total-timeout", "25s"] + words, env={"ETCDCTL_API": "2"}) for binary in (OURCTL, GOCTL))
        score.equal("etcdctl v2 -D: " + words[-1], *[(each[0], each[1]) for each in (ours, theirs)])
    v2.kill()
    # An answer that is too large for a datagram comes by TCP; an alias leads on, inside the answer and out of it.
    many = ["srv-host=_etcd-client._tcp.many.test,n1.c.test,2379,%d,0" % n for n in range(1, 80)]
    names.set(*hosts("c.test"), *many)
    code, out, err = ctl(OURCTL, ["-d", "many.test", "endpoint", "status"], timeout=60)
    score.check("an answer of 79 records", code == 0 and len(out.splitlines()) == 79, str(code) + err)
    stop(members)
    names.kill()


def part_etcdctl_tls():
    place = certificates([HOSTS["n1"][0], "n1.t.test"])
    names = Names(*hosts("t.test"), *services("etcd-client-ssl", "t.test", ["n1"], port=2379))
    files = ["--cert-file", place + "/peer.pem", "--key-file", place + "/peer-key.pem"]

    class Alone(Member):
        @property
        def url(self):
            return "https://%s:2379" % self.address

    alone = ["--initial-cluster", "s-n1=http://n1.t.test:2380"]
    member = Alone(OURS, "n1", "t.test", flags=files + alone)
    asked = ["-d", "t.test", "--cacert", place + "/ca.pem"]
    until(lambda: ctl(OURCTL, asked + ["get", "x"])[0] == 0, 30)
    for binary in (OURCTL, GOCTL):
        code, out, err = ctl(binary, asked + ["put", "x", "1"])
        score.check("https: the host's name counts", (code, out) == (0, "OK\n"), err)
        code, out, err = ctl(binary, asked + ["--insecure-discovery=false", "--command-timeout=2s", "put", "x", "1"])
        score.check("https, DNS not trusted: the domain must stand in the certificate", code != 0, out + err)
    member.kill()
    place = certificates([HOSTS["n1"][0], "t.test"])
    member = Alone(OURS, "n1", "t.test", flags=["--cert-file", place + "/peer.pem", "--key-file", place + "/peer-key.pem"] + alone)
    asked = ["-d", "t.test", "--cacert", place + "/ca.pem", "--insecure-discovery=false"]
    until(lambda: ctl(OURCTL, asked + ["get", "x"])[0] == 0, 30)
    for binary in (OURCTL, GOCTL):
        code, out, err = ctl(binary, asked + ["put", "x", "1"])
        score.check("the domain stands in the certificate", (code, out) == (0, "OK\n"), err)
    member.kill()
    member = Member(OURS, "n1", "t.test", flags=alone)
    member.wait_ready()
    names.set(*hosts("t.test"), *services("etcd-client", "t.test", ["n1"], port=2379))
    score.equal("a plain record serves without TLS settings", ctl(OURCTL, ["-d", "t.test", "put", "x", "1"])[0], 0)
    code, _, err = ctl(OURCTL, ["-d", "t.test", "--cacert", place + "/ca.pem", "put", "x", "1"])
    score.check("and not with them", code != 0 and "no encrypted endpoint" in err, err)
    code, _, err = run([OURCTL, "-D", "t.test", "--insecure-discovery", "--ca-file", place + "/ca.pem", "set", "x", "1"], env={"ETCDCTL_API": "2"})
    score.check("nor in the v2 mode", code != 0 and "ignoring discovered insecure endpoint" in err, err)
    member.kill()
    names.kill()


def part_search_list():
    """As in a Kubernetes pod whose search domain has a wildcard record."""
    names = Names(*hosts("abs.test"), *services("etcd-server", "abs.test"), *services("etcd-client", "abs.test", port=2379),
                  "address=/corp.test/127.0.0.9")
    pod = {"LOCALDOMAIN": "corp.test", "RES_OPTIONS": "ndots:5"}
    members = [Member(OURS, host, "abs.test", env=pod) for host in ("n1", "n2", "n3")]
    together("targets bypass the search list", members)
    stop(members)
    for member in members:
        member.start(wait=False)
    together("also after a restart", members)
    code, _, err = run([OURCTL, "--discovery-srv", "abs.test", "--command-timeout", "30s", "get", "k"], env=dict(os.environ, **pod))
    score.check("etcdctl reaches the targets", code == 0, err)
    stop(members)
    names.kill()


def part_long_lived():
    """`follow` starts before the name server, and `watch` after it. Both follow the records from one proxy to another."""
    member, path = Server(OURS), scratch("followed")
    first, second = etcd_proxy(member.endpoint), etcd_proxy(member.endpoint)

    def records(front):
        return ["local-ttl=3600", "host-record=front.long.test,127.0.0.1", *services("etcd-client", "long.test", ["front"], front.port)]

    def start(*words):
        return FrontProcess([OURCTL, "--discovery-srv", "long.test", *words], 0, wait=False)

    def both_see(event, text):
        Client(member.endpoint).call("KV/Put", key=b"k", value=text.encode())
        score.check(event, until(lambda: text in watcher.text() and os.path.exists(path) and open(path).read() == text), watcher.tail() + follower.tail())

    score.check("--once fails without DNS", "dns lookup errors" in run([OURCTL, "--discovery-srv", "long.test", "follow", "--once", "k", path])[2])
    follower = start("--command-timeout=1s", "follow", "k", path)
    score.check("follow names the reason", until(lambda: "dns lookup errors" in follower.text()), follower.tail())
    names = Names(*records(first))
    watcher = start("watch", "k", "--rev=1")
    both_see("the records are found", "first")
    names.set(*records(second))
    first.kill()
    both_see("a failure causes a lookup before the TTL has ended", "second")
    names.kill()
    second.kill()
    etcd_proxy(member.endpoint, port=second.port)
    both_see("the endpoints stay while DNS is down", "third")


PARTS = {"long_lived": part_long_lived,
         "etcdctl": part_etcdctl, "etcdctl_tls": part_etcdctl_tls, "http": part_http, "https": part_https, "outside": part_outside, "refused": part_refused, "mixed": part_mixed, "name": part_name, "six": part_six,
         "unresolvable": part_unresolvable, "missing": part_missing, "search_list": part_search_list, "secret": part_secret}
PARTS.update(FRONT_PARTS)


if __name__ == "__main__":
    if not os.environ.get("INSIDE") and "--list" not in sys.argv:
        sys.exit(within())
    score.run(PARTS)
