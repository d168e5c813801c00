"""A watch that catches up in several responses never gets a header revision ahead of events that are still to come.

usage: watch_history.py [part ...]

APISIX resumes a broken watch from the last header revision plus one, so such a header would make it skip events.
"""
from support import bulk
from support.fronts import Watch, etcd_proxy
from support.lib import OURS, Client, Score, Server, until

WATCHED: dict = dict(key=b"w/", range_end=b"w0")


def write_history(member: Server) -> list[int]:
    """Writes more than one response can hold, both in bytes and in events, with other keys in between. Returns the revision of each event."""
    client: Client = Client(member.endpoint)
    revisions: list[int] = []
    for number in range(12):
        revisions.append(client.call("KV/Put", key=b"w/large", value=bytes([number]) * 300_000).header.revision)
        client.call("KV/Put", key=b"other")
    for _ in range(6):
        puts: list[dict] = [dict(request_put=dict(key=b"w/%d" % number)) for number in range(400)]
        revisions += [client.call("KV/Txn", success=puts).header.revision] * len(puts)
    client.call("KV/Put", key=b"other")
    return revisions


def check_headers(score: Score, where: str, address: str, revisions: list[int]) -> None:
    for options in ({}, dict(prev_kv=True)):
        watch: Watch = Watch(address)
        watch.create(start_revision=revisions[0], **WATCHED, **options)
        assert watch.next(30).created
        received: list[int] = []
        wrong: list[str] = []
        responses: int = 0
        while len(received) < len(revisions):
            reply = watch.next(30)
            assert reply.events, reply
            responses += 1
            received += [event.kv.mod_revision for event in reply.events]
            pending: list[int] = revisions[len(received):]
            if reply.header.revision < received[-1] or pending and reply.header.revision >= pending[0]:
                wrong.append(f"header {reply.header.revision} with events through {received[-1]}")
        watch.close()
        score.check(f"{where} {options}: all events, in several responses", received == revisions and responses > 2, responses)
        score.equal(f"{where} {options}: each header is between its last event and the next one", wrong, [])


def member(score: Score) -> None:
    server: Server = Server(OURS, flags=bulk.FLAGS)
    check_headers(score, "member", server.endpoint, write_history(server))


def mirror(score: Score) -> None:
    server: Server = Server(OURS, flags=bulk.FLAGS)
    front = etcd_proxy(server.endpoint, "--mirror", "all")
    assert until(lambda: server.metric("etcd_debugging_mvcc_watcher_total") > 0)
    revisions: list[int] = write_history(server)
    assert until(lambda: Client(front.endpoint).call("KV/Range", key=b"other").header.revision > revisions[-1])
    check_headers(score, "mirror", front.endpoint, revisions)


if __name__ == "__main__":
    Score("watch_history").run([member, mirror])
