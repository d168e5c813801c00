"""A proxy serves the cluster that its flags name, whatever its directory holds and whoever takes over an address that it remembers.

usage: proxy_saved_state.py [part ...]
"""
import pathlib
import shutil
import urllib.parse
import urllib.request

from support.fronts import FrontProcess, fetch
from support.lib import GO, OURS, Client, Score, Server, free_port, need, scratch, until

need(OURS, "our etcd")
need(GO, "Debian's etcd-server")
score = Score("proxy_saved_state")
FAST = ["--heartbeat-interval", "50", "--election-timeout", "500", "--enable-v2"]
PATIENCE_SECONDS = 60


class Proxy(FrontProcess):
    """`kind` is "http", "grpc" or "gateway" for one of Go's commands, or "shared" or "tcp" for a mode of `etcd proxy`."""

    def __init__(self, kind, data, *flags, wrapper=()):
        port = free_port()
        address = "127.0.0.1:%d" % port
        self.kind, self.pages = kind, "127.0.0.1:%d" % free_port() if kind == "tcp" else address
        words = {"http": ["--proxy", "on", "--data-dir", data, "--listen-client-urls", "http://" + address, "--proxy-failure-wait", "500"],
                 "grpc": ["grpc-proxy", "start", "--data-dir", data, "--listen-addr", address],
                 "gateway": ["gateway", "start", "--listen-addr", address, "--retry-delay", "500ms"],
                 "shared": ["proxy", "--share", "--data-dir", data, "--listen-addr", address],
                 "tcp": ["proxy", "--tcp", "--listen-addr", address, "--metrics-addr", self.pages, "--failure-wait", "500ms"]}
        super().__init__([*wrapper, OURS, *words[kind], *flags], port)

    def read(self, timeout=3):
        """The name of the cluster that answers, or None."""
        client = Client(self.endpoint, options=[("grpc.use_local_subchannel_pool", 1)])
        result = client.attempt("KV/Range", key=b"whose", serializable=True, timeout=timeout)
        client.close()
        return b"".join(pair.value for pair in result[1].kvs).decode() or "empty" if result[0] == "ok" else None

    def expect_first(self, title, name):
        found = until(lambda: self.read(20), PATIENCE_SECONDS)
        score.check("%s: %s" % (self.kind, title), found == name, (found, self.tail()))
        return self

    def expect_move(self, title, name):
        score.check("%s: %s" % (self.kind, title), until(lambda: self.read() == name, PATIENCE_SECONDS), self.tail())
        return self

    def expect_log(self, text):
        score.check("%s: the log says %r" % (self.kind, text), until(lambda: text in pathlib.Path(self.log).read_text(), PATIENCE_SECONDS), self.tail())
        return self

    def expect_refusal(self):
        says_why = until(lambda: "does not name" in fetch("http://%s/health" % self.pages)[1], PATIENCE_SECONDS)
        score.check(self.kind + ": the stranger is refused", says_why and self.read() is None, self.tail())

    def finish(self):
        self.process.terminate()
        self.process.wait(PATIENCE_SECONDS)


def mark(member, name):
    client = Client(member.endpoint)
    client.call("KV/Put", key=b"whose", value=name.encode(), wait=True)
    client.close()
    return member


def cluster(name, binary=OURS):
    return mark(Server(binary, flags=FAST), name)


def replace(member, name):
    """Another cluster takes over the member's addresses."""
    member.kill()
    member.data = scratch("data")
    member.start()
    mark(member, name)


def peers(member):
    return "--initial-cluster=m=http://127.0.0.1:%d" % member.peer


def with_alias(member):
    """A relay to the peer port. Once it is stopped, its address is like that of an original member that has been replaced."""
    relay = Proxy("gateway", "", "--endpoints", "127.0.0.1:%d" % member.peer)
    return relay, "--initial-cluster=m=http://" + relay.endpoint


def shared_directory():
    production, staging, data = cluster("production"), cluster("staging"), scratch("proxy")
    relay, original = with_alias(production)
    Proxy("http", data, original).expect_first("the first start", "production").finish()
    relay.kill()
    Proxy("http", data, peers(production)).expect_first("other flags for the same cluster", "production").finish()
    staging.kill()
    second = Proxy("http", data, peers(staging)).expect_log("saved for other flags")
    score.equal("the saved cluster does not stand in for one that is down", second.read(), None)
    staging.start()
    second.expect_first("flags for another cluster", "staging").finish()
    Proxy("http", data).expect_first("no flags", "staging").finish()
    first = Proxy("http", data, original).expect_first("the original members are gone", "production")
    replace(production, "stranger")
    first.expect_refusal()
    first.finish()
    Proxy("http", data, original).expect_refusal()


def earlier_directories():
    """Go etcd writes only `cluster`, and 0.3.0 also `history`."""
    production, staging, template = cluster("production"), cluster("staging"), scratch("proxy")
    Proxy("http", template, peers(production)).expect_first("the first start", "production").finish()
    for missing in (["sources"], ["sources", "history"]):
        copies = [shutil.copytree(template, scratch("proxy"), ignore=shutil.ignore_patterns(*missing)) for _ in range(3)]
        Proxy("http", copies[0], peers(staging)).expect_move("the flags win", "staging").finish()
        Proxy("http", copies[1], "--join=http://127.0.0.1:%d" % staging.peer).expect_move("--join wins", "staging").finish()
        staging.kill()
        Proxy("http", copies[2], peers(staging)).expect_first("the configured members may have been replaced", "production").finish()
        waiting = Proxy("http", copies[2], peers(staging)).expect_log("no configured peer answers")
        staging.start()
        waiting.expect_move("the flags win when their cluster answers", "staging").finish()


def tokens():
    service, data, flags = Server(OURS, flags=FAST), scratch("proxy"), {}
    for name in ("production", "staging"):
        url = "http://%s/v2/keys/%s" % (service.endpoint, name)
        for key, value in (("_config/size", "1"), ("1", "m=http://127.0.0.1:%d" % cluster(name).peer)):
            form = urllib.parse.urlencode({"value": value}).encode()
            urllib.request.urlopen(urllib.request.Request(url + "/" + key, form, method="PUT"), timeout=30).close()
        flags[name] = "--discovery=" + url
        Proxy("http", data, flags[name]).expect_first("the token of " + name, name).finish()
    earlier = shutil.copytree(data, scratch("proxy"), ignore=shutil.ignore_patterns("sources"))
    Proxy("http", earlier, flags["production"]).expect_move("a directory of an earlier release", "production").finish()
    service.kill()
    Proxy("http", data, flags["production"]).expect_first("a known token needs no service", "production").finish()


def mirrors():
    for binary in (OURS, GO):
        production, staging, data = cluster("production", binary), cluster("staging", binary), scratch("proxy")
        flags = ["--mirror=all", "--stale=always"]
        first = Proxy("shared", data, *flags, "--endpoints", production.endpoint)
        assert until(lambda: first.read() and "etcd_proxy_mirror_revision 2" in fetch("http://%s/metrics" % first.pages)[1], PATIENCE_SECONDS)
        first.expect_first("the first start", "production").finish()
        staging.kill()
        second = Proxy("shared", data, *flags, "--endpoints", staging.endpoint)
        score.equal("the copy of another cluster is not served in an outage", second.read(), None)
        staging.start()
        second.expect_first("nor afterwards", "staging").finish()


def auto_sync():
    member, other = cluster("production"), cluster("staging")
    relay = Proxy("gateway", "", "--endpoints", member.endpoint)
    proxy = Proxy("grpc", scratch("proxy"), "--endpoints", relay.endpoint, "--endpoints-auto-sync-interval=200ms")
    proxy.expect_first("the first start", "production").expect_log('"endpoints":["%s"]' % member.url)
    relay.kill()
    replace(member, "stranger")
    proxy.expect_refusal()
    FrontProcess([OURS, "gateway", "start", "--listen-addr", relay.endpoint, "--endpoints", other.endpoint], relay.port)
    proxy.expect_log("The proxy will follow")


def names():
    member, hosts, switch = cluster("production"), pathlib.Path(scratch("hosts")), pathlib.Path(scratch("nsswitch"))
    hosts.write_text("127.0.0.1 peers\n")
    switch.write_text("hosts: files\n")
    script = 'mount --bind "$0" /etc/hosts && mount --bind "$1" /etc/nsswitch.conf && shift && exec "$@"'
    wrapper = ["unshare", "-rm", "sh", "-c", script, str(hosts), str(switch)]
    proxies = [Proxy(kind, scratch("proxy"), "--join=peers:%d" % member.peer, wrapper=wrapper) for kind in ("http", "shared", "tcp")]
    for proxy in proxies:
        proxy.expect_first("the first start", "production")
        assert until(lambda: "etcd_proxy_history_info{" in fetch("http://%s/metrics" % proxy.pages)[1], PATIENCE_SECONDS)
    hosts.write_text("")
    replace(member, "stranger")
    for proxy in proxies:
        proxy.expect_refusal()
    hosts.write_text("127.0.0.1 peers\n")
    for proxy in proxies:
        proxy.expect_move("the name introduces the new cluster", "stranger")


def failed_write():
    member, data = cluster("production"), scratch("proxy")
    history = pathlib.Path(data, "proxy", "history")
    history.mkdir(parents=True)
    Proxy("http", data, peers(member)).expect_first("the first start", "production").expect_log("could not keep")
    history.rmdir()
    score.check("a failed write is repeated", until(history.is_file, PATIENCE_SECONDS))


score.run([shared_directory, earlier_directories, failed_write, tokens, mirrors, auto_sync, names])
