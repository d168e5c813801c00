"""Clients of a proxy from `failovers.py`. Each is a thread that records the waits and errors that an application would see."""
import collections
import http.client
import itertools
import threading
import time

import grpc

from support.lib import message, until

LEASE_SECONDS = 3
# As etcd 3.5: client/v3/lease.go, retryConnWait.
LEASE_RETRY_SECONDS = 0.5
Request = collections.namedtuple("Request", "number began ended error")
_numbers = itertools.count()


def prefixed(prefix):
    """The range of a prefix that ends with a slash."""
    return {"key": prefix, "range_end": prefix[:-1] + b"0"}


def describe(error):
    return f"{error.code().name}: {error.details()}" if isinstance(error, grpc.RpcError) else repr(error)


def errors(requesters):
    return collections.Counter(request.error for requester in requesters for request in requester.requests if request.error)


def longest_wait(requesters, since=0):
    return max((request.ended - request.began for requester in requesters for request in requester.requests if request.ended >= since), default=0)


def await_progress(workers, seconds=40):
    """Whether each worker succeeds at something after this call."""
    now = time.monotonic()
    return until(lambda: all(worker.last_success > now for worker in workers), seconds)


def stop(workers):
    """Cancels the streams, and waits for the requests in flight."""
    for worker in workers:
        worker.ending.set()
    for worker in workers:
        while worker.is_alive():
            if worker.stream:
                worker.stream.cancel()
            worker.join(0.05)


class Worker(threading.Thread):
    def __init__(self):
        super().__init__(daemon=True)
        self.ending, self.stream, self.last_success = threading.Event(), None, 0
        self.start()


class Requester(Worker):
    """Calls `send` with a new number each time, and never retries."""

    def __init__(self, send, pause_seconds=0.01):
        self.send, self.pause_seconds, self.requests = send, pause_seconds, []
        super().__init__()

    def run(self):
        while not self.ending.wait(self.pause_seconds):
            number, began, failure = next(_numbers), time.monotonic(), None
            try:
                self.send(number)
                self.last_success = began
            except (grpc.RpcError, OSError, http.client.HTTPException) as error:
                failure = describe(error)
            self.requests.append(Request(number, began, time.monotonic(), failure))


class Watcher(Worker):
    """Watches a prefix, and resumes a broken watch at the next revision. `events` holds each key with the time of its arrival."""

    def __init__(self, client, prefix, metadata=None):
        self.client, self.prefix, self.metadata = client, prefix, metadata
        self.events, self.breaks, self.next_revision = [], [], 0
        super().__init__()
        assert until(lambda: self.next_revision), self.breaks[:3]

    def run(self):
        # clientv3 also waits a millisecond before its first retry.
        while not self.ending.wait(0.001):
            closed = threading.Event()
            try:
                reason = self.follow(closed)
            except grpc.RpcError as error:
                reason = describe(error)
            closed.set()
            if not self.ending.is_set():
                self.breaks.append(reason)

    def follow(self, closed):
        def requests():
            yield message("WatchRequest")(create_request=dict(prefixed(self.prefix), start_revision=self.next_revision))
            # Go's proxy ends a half-closed stream.
            closed.wait()
        self.stream = self.client.stream("Watch/Watch", requests(), metadata=self.metadata)
        for response in self.stream:
            if response.canceled:
                return "canceled: " + response.cancel_reason
            self.next_revision = self.next_revision or response.header.revision + 1
            for event in response.events:
                self.last_success, self.next_revision = time.monotonic(), event.kv.mod_revision + 1
                self.events.append((event.kv.key, self.last_success))
        return "end of stream"

    def agrees_with(self, stored):
        """Whether the events so far have no gap and no repetition. Each of the `stored` keys must have been written once."""
        keys = [key for key, _ in self.events]
        return len(set(keys)) == len(keys) and all(key == pair.key for key, pair in zip(keys, sorted(stored, key=lambda pair: pair.mod_revision)))


class LeaseHolder(Worker):
    """Renews a lease as clientv3 does: every 500 ms once a third of the TTL has passed, and on a new stream 500 ms after an error."""

    def __init__(self, client, metadata=None):
        self.client, self.metadata = client, metadata
        self.lease = client.call("Lease/LeaseGrant", TTL=LEASE_SECONDS, metadata=metadata).ID
        self.has_expired, self.longest_gap = False, 0
        super().__init__()
        assert until(lambda: self.last_success), "the first renewal has no response"

    @property
    def has_survived(self):
        """clientv3 also gives up a lease that still exists, if it has had no response for a whole TTL."""
        return not self.has_expired and max(self.longest_gap, time.monotonic() - self.last_success) < LEASE_SECONDS

    def renewals(self, closed):
        while not closed.is_set():
            if time.monotonic() >= self.last_success + LEASE_SECONDS / 3:
                yield message("LeaseKeepAliveRequest")(ID=self.lease)
            closed.wait(LEASE_RETRY_SECONDS)

    def run(self):
        while not self.ending.is_set():
            closed = threading.Event()
            self.stream = self.client.stream("Lease/LeaseKeepAlive", self.renewals(closed), metadata=self.metadata)
            try:
                for response in self.stream:
                    now = time.monotonic()
                    self.has_expired |= response.TTL <= 0
                    self.longest_gap = max(self.longest_gap, now - (self.last_success or now))
                    self.last_success = now
            except grpc.RpcError:
                pass
            closed.set()
            self.ending.wait(LEASE_RETRY_SECONDS)
