"""Front ends as processes: what the scripts about proxies share."""
import queue, threading
from support.lib import *
import urllib.error

ENV = {"ETCDCTL_API": "3"}
# Keeps a client's flow-control window small, so that a stream that is not read stays unfinished.
SMALL_WINDOW = [("grpc.http2.bdp_probe", 0)]


class FrontProcess(Process):
    """A front end of either kind, started and waited for."""

    def __init__(self, arguments, port, env=None, wait=True):
        self.port, self.log = port, scratch("log")
        out = open(self.log, "ab")
        self.process = subprocess.Popen(arguments, stdout=out, stderr=out, env=env)
        started(self)
        if wait:
            self.wait_open()

    @property
    def endpoint(self):
        return "127.0.0.1:%d" % self.port

    def wait_open(self, seconds=60):
        # The port for metrics is opened after the one for clients.
        metrics = re.findall(r"--metrics-addr (?:http://|https://)?127\.0\.0\.1:(\d+)", " ".join(self.process.args))
        for port in [self.port, *map(int, metrics)]:
            self.wait_port(port, seconds)


def fetch(url, timeout=30):
    """(status, body) of a page."""
    try:
        with urllib.request.urlopen(url, timeout=timeout) as reply:
            return reply.status, reply.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def etcd_proxy(endpoints, *flags, binary=OURS, wait=True, port=None):
    """`etcd proxy`, which uses only these endpoints. `flags` may name another --data-dir."""
    port = port or free_port()
    if isinstance(endpoints, str):
        endpoints = [endpoints]
    return FrontProcess([binary, "proxy", "--listen-addr", "127.0.0.1:%d" % port, "--endpoints", ",".join(endpoints), "--refresh-interval=0s",
                         "--data-dir", scratch("proxy"), *flags], port, wait=wait)


def proxy(binary, endpoints, *flags, wait=True, port=None):
    """`etcd grpc-proxy start`, which has only Go's flags."""
    port = port or free_port()
    if isinstance(endpoints, str):
        endpoints = [endpoints]
    return FrontProcess([binary, "grpc-proxy", "start", "--listen-addr", "127.0.0.1:%d" % port,
                         "--endpoints", ",".join(endpoints)] + list(flags), port, wait=wait)


def gateway(binary, endpoints, *flags):
    port = free_port()
    return FrontProcess([binary, "gateway", "start", "--listen-addr", "127.0.0.1:%d" % port, "--endpoints", ",".join(endpoints)]
                        + list(flags), port)


def wait_connected(front):
    """Waits until a proxy reaches a member. After an outage it dials with a backoff."""
    client = Client(front.endpoint)
    assert until(lambda: client.attempt("Maintenance/Status")[0] == "ok", 60), front.tail()
    client.close()


def label(binary):
    return "ours" if binary == OURS else "Go"


def ctl(endpoint, *arguments, timeout=60, input=None):
    return run([GOCTL, "--endpoints", endpoint, "--dial-timeout=20s", "--command-timeout=20s"] + list(arguments), timeout=timeout, input=input, env=ENV)


class Watch:
    """A watch stream, its replies in a queue."""

    def __init__(self, endpoint, metadata=None):
        self.client = Client(endpoint)
        self.requests = queue.Queue()
        self.replies = queue.Queue()
        self.call = self.client.stream("Watch/Watch", iter(self.requests.get, None), metadata=metadata)
        threading.Thread(target=self.read, daemon=True).start()

    def read(self):
        try:
            for reply in self.call:
                self.replies.put(reply)
            self.replies.put(None)
        except self.client.grpc.RpcError as error:
            self.replies.put(error)

    def create(self, key, **fields):
        request = message("WatchRequest")()
        request.create_request.key = key
        for name, content in fields.items():
            if name == "filters":
                request.create_request.filters.extend(content)
            else:
                setattr(request.create_request, name, content)
        self.requests.put(request)

    def cancel(self, number):
        request = message("WatchRequest")()
        request.cancel_request.watch_id = number
        self.requests.put(request)

    def progress(self):
        request = message("WatchRequest")()
        request.progress_request.SetInParent()
        self.requests.put(request)

    def next(self, timeout=30):
        try:
            return self.replies.get(timeout=timeout)
        except queue.Empty:
            return None

    def events(self, count, timeout=60):
        """So many events, and their watch numbers."""
        found = []
        end = time.time() + timeout
        while len(found) < count and time.time() < end:
            reply = self.next(max(0.01, end - time.time()))
            if reply is None or not hasattr(reply, "events"):
                break
            found += [(reply.watch_id, event.type, event.kv.key, event.kv.value, event.prev_kv.value) for event in reply.events]
        return found

    def close(self):
        self.requests.put(None)
        self.call.cancel()
        self.client.close()
