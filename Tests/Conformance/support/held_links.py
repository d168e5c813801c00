"""A cluster whose peer links hold their bytes on command, so that a test decides in which order messages arrive."""
import contextlib
import itertools
import re
import socket
import threading
from collections.abc import Iterable, Iterator

import grpc

from support.clusters import STEADY, ClusterMember
from support.lib import OURS, Client
from support.relays import Relay, RelayedCluster

# The sender and the receiver.
Link = tuple[ClusterMember, ClusterMember]


class Gate(Relay):
    """The relay at one member's peer port. Members are identified by their IDs."""

    def __init__(self, port: int, target: int) -> None:
        self.owner: int = 0
        # These three are by the number of the connection.
        self.callers: dict[int, int] = {}
        self.sockets: dict[int, tuple[socket.socket, socket.socket]] = {}
        self.streams: set[int] = set()
        self.held: set[tuple[int, int]] = set()
        self.changed: threading.Condition = threading.Condition()
        super().__init__(port, target)

    def pump(self, one: socket.socket, other: socket.socket, connection: int, is_reply: bool) -> None:
        self.sockets[connection] = one, other
        super().pump(one, other, connection, is_reply)

    def swallows(self, piece: bytes, connection: int, is_reply: bool) -> bool:
        if not is_reply and (header := re.search(rb"(?i)x-server-from: ([0-9a-f]+)", piece)):
            self.callers[connection] = int(header[1], 16)
            if piece.startswith(b"GET /raft/stream"):
                self.streams.add(connection)
        caller: int = self.callers.get(connection, 0)
        with self.changed:
            self.changed.wait_for(lambda: ((self.owner, caller) if is_reply else (caller, self.owner)) not in self.held)
        return False

    def hold(self, links: set[tuple[int, int]]) -> None:
        with self.changed:
            self.held = links
            self.changed.notify_all()

    def disconnect(self, connections: Iterable[int]) -> None:
        """Bytes that are being held are lost."""
        for connection in list(connections):
            for end in self.sockets[connection]:
                with contextlib.suppress(OSError):
                    end.shutdown(socket.SHUT_RDWR)

    def refuse_connections(self) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)


class GatedCluster(RelayedCluster):
    """Three members, of which the first is the leader at the start."""
    kind = Gate

    def __init__(self, flags: Iterable[str] = STEADY) -> None:
        super().__init__([OURS] * 3, flags)
        self.gates: dict[ClusterMember, Gate] = dict(zip(self.members, self.relays))
        for member, gate in self.gates.items():
            gate.owner = member.member_id
        self.lead(self.members[0])
        self.await_links()
        self.catch_up()

    @contextlib.contextmanager
    def holding(self, *links: Link) -> Iterator[None]:
        """The bytes on these links arrive after the block."""
        before: set[tuple[int, int]] = self.relays[0].held
        for gate in self.relays:
            gate.hold(before | {(self.gates[sender].owner, self.gates[receiver].owner) for sender, receiver in links})
        try:
            yield
        finally:
            for gate in self.relays:
                gate.hold(before)

    def links_to(self, member: ClusterMember) -> list[Link]:
        return [(other, member) for other in self.members if other is not member]

    def links_from(self, member: ClusterMember) -> list[Link]:
        return [(member, other) for other in self.members if other is not member]

    def all_links(self) -> list[Link]:
        return list(itertools.permutations(self.members, 2))

    def disconnect(self, member: ClusterMember) -> None:
        """Closes every connection between this member and its peers."""
        own: Gate = self.gates[member]
        for gate in self.relays:
            gate.disconnect(connection for connection in list(gate.sockets) if gate is own or gate.callers.get(connection) == own.owner)


def await_delivery(client: Client) -> None:
    """Returns when the member has received the client's earlier calls and cancellations, because those of one connection arrive in order.
    The refusal of an unknown method needs neither a user nor a quorum."""
    error: grpc.RpcError = client.channel.unary_unary("/etcdserverpb.KV/Unknown").future(b"", timeout=30).exception()
    assert error.code() == grpc.StatusCode.UNIMPLEMENTED, error


def connected(member: ClusterMember) -> Client:
    """Calls that wait for their connection could overtake each other."""
    client: Client = Client(member.endpoint)
    await_delivery(client)
    return client


def begin(client: Client, method: str, metadata: list[tuple[str, str]] | None = None, /, **fields: object) -> grpc.Future:
    """Sends a unary call without waiting for its response."""
    request, response = client.types(method)
    stub = client.channel.unary_unary("/etcdserverpb." + method, response_deserializer=response.FromString)
    return stub.future(request(**fields).SerializeToString(), timeout=60, metadata=metadata)


def failure(call: grpc.Future) -> str | None:
    """Waits for a call. Returns its error message, or None if it has succeeded."""
    error: grpc.RpcError | None = call.exception()
    return error.details() if error else None
