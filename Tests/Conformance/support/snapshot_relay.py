"""A relay that turns Raft snapshots into those of Go etcd 3.8, which have no v2 tree."""
import contextlib
import re
import socket
from collections.abc import Callable
from typing import BinaryIO

from support.clusters import ClusterMember
from support.lib import free_port, message
from support.relays import Relay


def read_head(source: BinaryIO) -> bytes:
    """The head of an HTTP request without its final empty line. Empty at the end of the connection."""
    head: bytes = b""
    while (line := source.readline()).strip():
        head += line
    return head


def read_body(head: bytes, source: BinaryIO) -> bytes:
    if length := re.search(rb"(?i)content-length: (\d+)", head):
        return source.read(int(length[1]))
    if b"chunked" not in head.lower():
        return b""
    pieces: list[bytes] = []
    while size := int(source.readline(), 16):
        pieces.append(source.read(size))
        source.readline()
    source.readline()
    return b"".join(pieces)


class SnapshotRelay(Relay):
    """Listens at the peer port of a stopped member, which uses another port from its next start on."""

    def __init__(self, member: ClusterMember) -> None:
        self.snapshots: int = 0
        # Gets the store that follows the Raft message, and returns what to send instead.
        self.change_store: Callable[[bytes], bytes] = lambda store: store
        hidden: int = free_port()
        member.flags += ["--listen-peer-urls", f"http://127.0.0.1:{hidden}"]
        super().__init__(member.peer, hidden)

    def pump(self, one: socket.socket, other: socket.socket, connection: int, is_reply: bool) -> None:
        if not is_reply:
            # Go etcd may send a snapshot on a connection that it has used for other requests.
            with contextlib.suppress(OSError, ValueError), one.makefile("rb") as source:
                while head := read_head(source):
                    body: bytes = read_body(head, source)
                    # After a 404 for the direct state transfer, our leader sends a bbolt image, as Go etcd does.
                    head = head.replace(b"POST /raft/snapshot/part", b"POST /unknown")
                    if head.startswith(b"POST /raft/snapshot"):
                        body = self.without_tree(body)
                    head = re.sub(rb"(?i)(content-length|transfer-encoding):.*\n", b"", head)
                    other.sendall(head + b"Content-Length: %d\r\n\r\n" % len(body) + body)
        super().pump(one, other, connection, is_reply)

    def without_tree(self, body: bytes) -> bytes:
        end: int = 8 + int.from_bytes(body[:8], "big")
        sent = message("Message").FromString(body[8:end])
        sent.snapshot.ClearField("data")
        self.snapshots += 1
        # Go etcd sends no checksums in the meta pages.
        store: bytes = body[end:].replace(b"transfer-crc32c/1", bytes(17), 2)
        return sent.ByteSize().to_bytes(8, "big") + sent.SerializeToString() + self.change_store(store)
