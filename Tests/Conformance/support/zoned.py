"""A cluster with one member in each zone. Connections between zones pass a relay that delays their bytes, so no privileges are needed."""
import asyncio
import json
import os
import queue
import selectors
import sys
from collections.abc import Callable, Iterable

from support.clusters import Cluster, ClusterMember
from support.fronts import FrontProcess
from support.lib import HERE, Client, free_port, message, scratch, start_all, until

# The port that the relay listens on, the port that it connects to, and the round trip in seconds.
Route = tuple[int, int, float]


def start_relay(routes: list[Route]) -> FrontProcess:
    """A separate process, because the clients' threads would add delays of their own."""
    return FrontProcess([sys.executable, "-m", __name__, json.dumps(routes)], routes[-1][0], env=dict(os.environ, PYTHONPATH=os.path.dirname(HERE)))


class ZonedCluster(Cluster):
    """`distances` has the round trip from any other zone to each member. Peers use the connection that the receiver has opened, so a round trip
    between two members takes the mean of their distances."""

    def __init__(self, binaries: list[str], distances: list[float], flags: Iterable[str] = ()) -> None:
        self.flags, self.peer_scheme, self.pair, self.proxies = list(flags), "http", None, []
        self.members = [ClusterMember(self, f"m{number}", binary) for number, binary in enumerate(binaries)]
        routes: list[Route] = []
        for member, distance in zip(self.members, distances, strict=True):
            hidden, member.far_port = free_port(), free_port()
            routes += [(member.peer, hidden, distance), (member.far_port, member.client, distance)]
            member.flags = ["--listen-peer-urls", f"http://127.0.0.1:{hidden}"]
        self.relay = start_relay(routes)
        start_all(self.members)

    def addresses(self, near: list[ClusterMember]) -> list[str]:
        return [member.endpoint if member in near else f"127.0.0.1:{member.far_port}" for member in self.members]

    def start_proxy(self, near: list[ClusterMember], flags: Iterable[str] = (), command: str = "proxy --refresh-interval 0") -> FrontProcess:
        port = free_port()
        # Go's gRPC proxy exits if it cannot reach itself there.
        flags = [*flags, f"--advertise-client-url=127.0.0.1:{port}"] if command.startswith("grpc-proxy") else flags
        self.proxies.append(FrontProcess([self.members[0].binary, *command.split(), "--data-dir", scratch("proxy"), "--listen-addr", f"127.0.0.1:{port}",
                                          "--endpoints", ",".join(self.addresses(near)), *flags], port))
        client = Client(self.proxies[-1].endpoint)
        assert until(lambda: client.attempt("KV/Range", key=b"k")[0] == "ok"), self.proxies[-1].tail()
        client.close()
        return self.proxies[-1]

    def close(self) -> None:
        for process in [*self.proxies, *self.members, self.relay]:
            process.kill()


def renewer(client: Client, lease: int, timeout: float | None = None, metadata: Iterable[tuple[str, str]] = ()) -> Callable[[], object]:
    """Returns a function that renews the lease on one stream, and returns the response."""
    requests: queue.SimpleQueue = queue.SimpleQueue()
    responses = client.stream("Lease/LeaseKeepAlive", iter(requests.get, None), timeout=timeout, metadata=list(metadata))

    def renew() -> object:
        requests.put(message("LeaseKeepAliveRequest")(ID=lease))
        return next(responses)
    return renew


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter, delay: float) -> None:
    loop = asyncio.get_running_loop()
    try:
        while data := await reader.read(1 << 16):
            loop.call_later(delay, writer.write, data)
    except OSError:
        pass
    loop.call_later(delay, writer.close)


async def _serve(routes: list[Route]) -> None:
    async def listen(port: int, target: int, round_trip: float) -> asyncio.Server:
        async def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            try:
                far_reader, far_writer = await asyncio.open_connection("127.0.0.1", target)
            except OSError:
                writer.close()
                return
            await asyncio.gather(_copy(reader, far_writer, round_trip / 2), _copy(far_reader, writer, round_trip / 2))
        return await asyncio.start_server(accept, "127.0.0.1", port)
    servers = [await listen(*route) for route in routes]
    await asyncio.gather(*(server.serve_forever() for server in servers))


if __name__ == "__main__":
    # epoll rounds each timeout up to a millisecond, which would lengthen a short round trip by half.
    asyncio.SelectorEventLoop(selectors.SelectSelector()).run_until_complete(_serve(json.loads(sys.argv[1])))
