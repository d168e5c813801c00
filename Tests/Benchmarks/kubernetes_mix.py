"""The requests of Kubernetes API servers at a fixed rate: one workload of deployment.py.

Each member has one client, as it would have one API server. The clients update objects with guarded transactions, and each watches all
objects with `prev_kv`. They take turns to list the objects in pages and to compact, far more often than Kubernetes does, so that a short
run includes both. Responses are verified after the run, to keep that work out of the latencies.
"""
import random
import statistics
import time
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from support.lib import message

PREFIX, END = b"/registry/objects/", b"/registry/objects0"
# This many nodes renew their leases at this rate. With 5,000 nodes, Go etcd and this client would saturate two cores.
OBJECTS, UPDATES_PER_SECOND = 2000, 200
VALUE_BYTES = 2000
PAGE_KEYS = 500
SECONDS, LIST_INTERVAL_SECONDS = 8, 2
UPDATES = UPDATES_PER_SECOND * SECONDS
# Each writer has its own keys, so every guard must succeed.
WRITERS = 30
WATCH_TIMEOUT_SECONDS = 60


class Version(NamedTuple):
    revision: int
    key: bytes
    value: bytes

    @classmethod
    def of(cls, pair):
        return cls(pair.mod_revision, pair.key, pair.value)


def create(client, keys):
    """Puts a random value at each key, and returns their versions by key."""
    versions = {}
    for first in range(0, len(keys), 100):
        values = {key: random.randbytes(VALUE_BYTES) for key in keys[first:first + 100]}
        reply = client.call("KV/Txn", success=[{"request_put": {"key": key, "value": value}} for key, value in values.items()])
        versions |= {key: Version(reply.header.revision, key, value) for key, value in values.items()}
    return versions


def sleep_until(instant):
    time.sleep(max(0, instant - time.monotonic()))


class KubernetesMix:
    """Creates the objects and the watchers. Call `run` once, and then `verify`."""

    def __init__(self, clients):
        self.clients = clients
        self.initial = create(clients[0], [PREFIX + b"%05d" % number for number in range(OBJECTS)])
        self.first_revision = max(self.initial.values()).revision
        self.watches = [self.watch(client) for client in clients]
        # (new version, previous version) of each update, the events of each watcher, and the pages of each list.
        self.updates, self.events, self.lists = [], [[] for _ in clients], []
        self.latencies = []

    def run(self):
        """Returns the number of requests, which does not include watch events, and the p99 latency of the updates in milliseconds."""
        with ThreadPoolExecutor(WRITERS + 1 + len(self.watches)) as pool:
            # The threads need a moment to start.
            start = time.monotonic() + 0.05
            tasks = [*(pool.submit(self.write, writer, start) for writer in range(WRITERS)), pool.submit(self.list_and_compact, start),
                     *(pool.submit(self.receive, watch, events) for watch, events in zip(self.watches, self.events, strict=True))]
            try:
                for task in tasks:
                    task.result()
            finally:
                for watch in self.watches:
                    watch.cancel()
        took = time.monotonic() - start
        assert took < 1.1 * SECONDS, f"the rate was not sustained: the mix took {took:.1f} s instead of {SECONDS} s. Is the machine idle?"
        return UPDATES + sum(len(pages) + 1 for pages in self.lists), statistics.quantiles(self.latencies, n=100)[-1] * 1000

    def verify(self):
        updates = sorted(self.updates)
        assert [new.revision - self.first_revision for new, _ in updates] == list(range(1, UPDATES + 1)), "the revisions are not consecutive"
        for number, events in enumerate(self.events):
            received = [(Version.of(event.kv), Version.of(event.prev_kv)) for event in events]
            assert received == updates, f"the events at member {number} differ from the updates"
        for pages in self.lists:
            revision = pages[0].header.revision
            expected = self.initial | {new.key: new for new, _ in updates if new.revision <= revision}
            listed = [Version.of(pair) for page in pages for pair in page.kvs]
            assert listed == list(expected.values()), f"the list at revision {revision} differs from the objects at that revision"

    def write(self, writer, start):
        client, chance = self.clients[writer % len(self.clients)], random.Random(writer)
        versions = list(self.initial.values())[writer::WRITERS]
        for number in range(writer, UPDATES, WRITERS):
            index, value = chance.randrange(len(versions)), chance.randbytes(VALUE_BYTES)
            old = versions[index]
            request = message("TxnRequest")(compare=[{"key": old.key, "target": "MOD", "result": "EQUAL", "mod_revision": old.revision}],
                                            success=[{"request_put": {"key": old.key, "value": value}}],
                                            failure=[{"request_range": {"key": old.key}}])
            # Latency counts from the scheduled time, so that a stall also shows in the requests that it has held back.
            due = start + number / UPDATES_PER_SECOND
            sleep_until(due)
            reply = client.call("KV/Txn", request)
            self.latencies.append(time.monotonic() - due)
            assert reply.succeeded, f"the guard on revision {old.revision} of {old.key} failed"
            versions[index] = Version(reply.header.revision, old.key, value)
            self.updates.append((versions[index], old))

    def list_and_compact(self, start):
        """Like Kubernetes, compacts at the revision that was current one interval ago."""
        previous = self.first_revision
        for number in range(SECONDS // LIST_INTERVAL_SECONDS):
            sleep_until(start + (number + 0.5) * LIST_INTERVAL_SECONDS)
            client = self.clients[number % len(self.clients)]
            pages = [client.call("KV/Range", key=PREFIX, range_end=END, limit=PAGE_KEYS)]
            revision = pages[0].header.revision
            while pages[-1].more:
                assert len(pages) * PAGE_KEYS < OBJECTS, "the list has too many pages"
                pages.append(client.call("KV/Range", key=pages[-1].kvs[-1].key + b"\0", range_end=END, limit=PAGE_KEYS, revision=revision))
            self.lists.append(pages)
            client.call("KV/Compact", revision=previous)
            previous = revision

    def watch(self, client):
        request = message("WatchRequest")(create_request={"key": PREFIX, "range_end": END, "prev_kv": True, "start_revision": self.first_revision + 1})
        replies = client.stream("Watch/Watch", iter([request]), timeout=WATCH_TIMEOUT_SECONDS)
        created = next(replies)
        assert created.created and not created.canceled, created
        return replies

    def receive(self, watch, events):
        for reply in watch:
            assert not reply.canceled, reply
            events.extend(reply.events)
            if events and events[-1].kv.mod_revision >= self.first_revision + UPDATES:
                return
