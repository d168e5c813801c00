"""The clients that run during the faults. Each is a thread that repeats its `step` and records what it sees."""
import contextlib
import itertools
import random
import threading
import time
import traceback

from harness.connection import Connection, Failed
from harness.history import PREFIX, Delete, Get, Hold, Lease, Operation, Owns, Put, Unchanged, Violation, Watch

_numbers = itertools.count()


def put(key, lease=0):
    return Put(key, "value-%d" % next(_numbers), lease)


class Client(threading.Thread):
    user, timeout = "app", 3
    # The mean time between steps, which keeps a cluster and its clients at a small part of one core.
    pause_seconds = 0.25
    backoff_seconds = 1.5

    def __init__(self, cluster, endpoint):
        super().__init__(name="%s at %s" % (type(self).__name__, endpoint), daemon=True)
        self.cluster, self.history, self.endpoint = cluster, cluster.history, endpoint
        self.random = random.Random("%s %s" % (cluster.plan.seed, self.name))
        self.connection, self.ending = Connection(endpoint, self.user, self.timeout), threading.Event()
        self.successes, self.last_error = 0, None
        self.crowding = max(1, len(cluster.endpoints) / 5)

    def run(self):
        failures = 0
        try:
            while not self.ending.wait(self.random.uniform(0, 2 * self.pause_seconds * self.crowding)):
                try:
                    self.step()
                    failures = 0
                except Failed as error:
                    self.last_error, failures = error, failures + 1
                    self.ending.wait(min(0.3 * failures, self.backoff_seconds))
        except Violation as violation:
            self.cluster.violations.append(violation.args)
        except Exception:
            self.cluster.violations.append(("harness", traceback.format_exc()))
        self.connection.close()

    def perform(self, *steps, as_json=False, **options):
        return self.connection.perform(self.history, Operation(list(steps), **options), as_json)

    def move_on(self, endpoints):
        """Connects to the next of these endpoints."""
        self.connection.close()
        self.endpoint = endpoints[(endpoints.index(self.endpoint) + 1) % len(endpoints) if self.endpoint in endpoints else 0]
        self.connection = Connection(self.endpoint, self.user, self.timeout)


class KeyClient(Client):
    def keys(self):
        """A folder and three of its keys. Leasing is linearizable only if all writers use it, so it has a folder of its own."""
        folder = PREFIX + ("leasing/" if self.endpoint.is_leasing else "keys/")
        return folder, *(folder + name for name in self.random.sample("abcde", 3))

    def send(self, *steps, **options):
        return self.perform(*steps, as_json=self.random.random() < 0.1 and not self.endpoint.is_leasing, **options)

    def acknowledged_revision(self):
        """A revision that some client has just received, and that this endpoint may not have applied yet."""
        return max([self.history.log.first_revision, *(operation.revision or 0 for operation in self.history.operations[-20:])])


class Reader(KeyClient):
    """Reads are apart from writes, so that they continue at an endpoint where writes block."""
    pause_seconds = 0.4

    def step(self):
        folder, key, other, _ = self.keys()
        log = self.history.log
        past = max(log.first_revision, log.revision - self.random.randrange(20))
        if self.endpoint.is_leasing:
            self.send(Get(key))
        else:
            steps = self.random.choice([[Get(key)], [Get(folder)], [Get(folder)], [Get(key), Get(other)], [Get(folder, past)],
                                        [Get(key, self.acknowledged_revision())]])
            self.send(*steps, is_serializable=self.random.random() < 0.25)
        self.successes += 1


class Writer(KeyClient):
    pause_seconds = 0.7

    def step(self):
        folder, key, second, third = self.keys()
        if self.endpoint.is_leasing:
            # The keys of a leasing proxy that crashed are blocked for a minute. Nobody reads, and therefore owns, the second key.
            self.send(put(self.random.choice([key, folder + "unread"])))
        elif self.random.random() < 0.3:
            found = self.send(Get(key)).results[0]
            self.send(put(key), put(second), condition=Unchanged(key, found[0].mod_revision if found else 0))
        elif self.random.random() < 0.25 and not self.endpoint.may_reach_go:
            # If the revision is compacted, a Go member that proposes this skips the put, and all other members apply it (etcd issue 18667).
            self.send(Get(folder, self.acknowledged_revision()), put(key))
        else:
            self.send(*self.random.choice([[put(key)], [put(key)], [Delete(key)], [Get(folder), put(key), put(second), Delete(third)]]))
        self.successes += 1


class Trespasser(Client):
    """Sends what must be refused: a write to a readonly proxy, and a read outside of the user's permissions."""
    pause_seconds = 2

    def step(self):
        if self.endpoint.is_readonly:
            self.expect_refusal("KV/Put", PREFIX + "refused")
        if self.cluster.plan.users and not self.endpoint.has_namespace:
            self.expect_refusal("KV/Range", "private", serializable=self.random.random() < 0.5)
        self.successes += 1

    def expect_refusal(self, method, key, **fields):
        try:
            self.connection.call(method, key=key.encode(), **fields)
        except Failed as error:
            if "PERMISSION_DENIED" not in str(error):
                raise
        else:
            raise Violation("permissions", "%s allowed %s of %s" % (self.endpoint, method, key))


class Watcher(Client):
    """Keeps one watch open, and resumes it only if it breaks. A watch that stalls silently therefore fails the recovery check."""
    next_revision, is_created = 0, False

    def step(self):
        self.watch(seconds=None)

    def watch(self, seconds):
        watch, self.is_created = Watch(self.endpoint.name, self.next_revision), False
        self.history.watches.append(watch)
        with self.connection.stream("Watch/Watch", seconds) as (send, responses):
            send(create_request=dict(self.connection.range(PREFIX), start_revision=self.next_revision))
            for response in responses:
                if response.canceled or response.compact_revision:
                    self.last_error = response
                    self.next_revision = 0 if response.compact_revision else self.next_revision
                    break
                self.record(watch, response)
                # Go etcd can send a progress notification ahead of events.
                if self.random.random() < 0.05 and not self.cluster.plan.go_member:
                    send(progress_request={})
        self.connection.close()

    def record(self, watch, response):
        if response.created:
            self.is_created = True
            if not watch.start_revision:
                watch.created = time.monotonic()
            self.next_revision = watch.start_revision = watch.start_revision or response.header.revision + 1
            return
        if not self.is_created:
            raise Violation("watches", "%s sent %s before it confirmed the watch" % (self.endpoint, " ".join(str(response).split())))
        pairs = [self.connection.pair(event.kv) for event in response.events]
        watch.responses.append((time.monotonic(), response.header.revision, pairs))
        if pairs:
            self.next_revision = pairs[-1].mod_revision + 1
            self.successes += 1


class RoamingWatcher(Watcher):
    """Opens short watches at one endpoint after another: resumed, from the past, and from the current revision."""

    def step(self):
        self.move_on(self.cluster.endpoints)
        log = self.history.log
        self.next_revision = self.random.choice([0, self.next_revision, max(log.first_revision + 1, log.revision - self.random.randrange(50))])
        self.watch(seconds=2)


class Auditor(Client):
    """Fills the history's log from a watch of all keys. It changes members regularly, because one that is cut off sends nothing."""
    user, pause_seconds, backoff_seconds = "root", 0, 0.3

    def step(self):
        self.move_on([member for member in self.cluster.data_members if not member.is_go])
        log = self.history.log
        with self.connection.stream("Watch/Watch", 3) as (send, responses):
            send(create_request=dict(self.connection.range(""), start_revision=log.revision + 1))
            for response in responses:
                for revision, events in itertools.groupby(response.events, lambda event: event.kv.mod_revision):
                    if revision != log.revision + 1:
                        raise Violation("watches", "a watch of all keys at %s received revision %d after %d" % (self.endpoint, revision, log.revision))
                    log.append(revision, [self.connection.pair(event.kv) for event in events])
                    self.successes += 1


class LeaseClient(Client):
    def grant(self, ttl):
        sent = time.monotonic()
        response = self.connection.call("Lease/LeaseGrant", TTL=ttl)
        lease = Lease(response.ID, [(sent, response.TTL)])
        self.history.leases.append(lease)
        return lease

    def attach_key(self, lease):
        try:
            self.perform(put(lease.key, lease.id))
        except Failed as error:
            if "requested lease not found" in str(error):
                lease.reported_missing = time.monotonic()
            raise

    def renew(self, lease):
        """Returns whether the lease still exists."""
        sent = time.monotonic()
        with self.connection.stream("Lease/LeaseKeepAlive", self.timeout) as (send, responses):
            send(ID=lease.id)
            response = next(responses, None)
        if response is None:
            raise Failed("%s closed a keep-alive stream" % self.endpoint)
        if response.TTL > 0:
            lease.renewals.append((sent, response.TTL))
        else:
            lease.reported_missing = time.monotonic()
        return response.TTL > 0


class LeaseHolder(LeaseClient):
    """Keeps one lease alive for the whole run, and fails over when its member stops serving reads."""
    timeout, pause_seconds, backoff_seconds = 1.5, 0.3, 0.2
    lease = None
    TTL = 15

    def step(self):
        try:
            if not self.lease:
                self.lease = self.grant(self.TTL)
                self.attach_key(self.lease)
            began = time.monotonic()
            self.perform(Get(PREFIX + "probe"))
        except Failed:
            self.move_on(self.cluster.data_members)
            raise
        # A prompt linearizable read shows that the member has a quorum, and that the machine is not overloaded.
        if time.monotonic() - began < 0.25:
            self.lease.attempts.append(began)
        if self.renew(self.lease):
            self.successes += 1
        else:
            self.lease = None


class Locker(LeaseClient):
    """Takes the lock that all endpoints compete for, by Lock or Campaign, and writes under it. It then revokes its short lease, or lets it expire."""
    timeout, pause_seconds = 10, 2
    lock_name, ttls, hold_seconds, retries = "lock", [2, 3, 5], 0.2, 2
    unfinished = None

    def step(self):
        # After a failure, the old lease must not block the lock, and the new one must be long enough for a slow machine.
        if self.unfinished:
            self.revoke(self.unfinished)
        lease = self.unfinished = self.grant(15 if self.unfinished else self.random.choice(self.ttls))
        self.attach_key(lease)
        with self.holding(lease) as key:
            self.perform(put(PREFIX + "guarded"), condition=Owns(key))
            self.ending.wait(self.hold_seconds)
            write = self.perform(put(PREFIX + "guarded"), condition=Owns(key))
        self.ending.wait(self.random.random())
        if self.renew(lease) and write.succeeded:
            self.successes, self.unfinished = self.successes + 1, None
        if self.random.random() < 0.5:
            self.revoke(lease)

    @contextlib.contextmanager
    def holding(self, lease):
        """Gives the key of the lock. After a failure, the key stays until the lease ends."""
        if self.random.random() < 0.5:
            response = self.acquire("Lock", lease)
            key, revision, method, fields = response.key, response.header.revision, "Unlock", {"key": response.key}
        else:
            leader = self.acquire("Campaign", lease).leader
            key, revision, method, fields = leader.key, leader.rev, "Resign", {"leader": leader}
        hold = Hold(self.connection.namespace + key.decode(), lease, revision)
        self.history.holds.append(hold)
        yield hold.key
        hold.released = time.monotonic()
        self.connection.call_lock(method, **fields)

    def acquire(self, method, lease):
        """Retries with the same lease. Short deadlines make the cleanup of an abandoned call race with the next call."""
        fields = {"name": self.connection.key(PREFIX + self.lock_name), "lease": lease.id}
        # In Go etcd, that cleanup can delete the key of the next call.
        for _ in range(0 if self.cluster.plan.go_member else self.retries):
            try:
                return self.connection.call_lock(method, timeout=self.random.choice([0.01, 0.1, 1]), **fields)
            except Failed:
                if self.ending.is_set():
                    raise
                self.fail_over()
        return self.connection.call_lock(method, **fields)

    def fail_over(self):
        """This client belongs to one endpoint."""

    def revoke(self, lease):
        lease.revoked = min(lease.revoked, time.monotonic())
        with contextlib.suppress(Failed):
            self.connection.call("Lease/LeaseRevoke", ID=lease.id)


class RoamingLocker(Locker):
    """Retries at the next member. Two of these compete for a lock of their own, and hold it long enough for late cleanup to arrive."""
    lock_name, ttls, hold_seconds, retries = "roaming-lock", [15], 1.5, 8
    pause_seconds = 0.5

    def step(self):
        self.fail_over()
        super().step()

    def fail_over(self):
        self.move_on(self.cluster.data_members)


def start_at(cluster, endpoint):
    """Starts every kind of client that the endpoint serves."""
    kinds = [Reader, Watcher]
    if not endpoint.is_readonly:
        kinds += [Writer] if endpoint.is_leasing else [Writer, Locker]
    if endpoint.is_readonly or cluster.plan.users and not endpoint.has_namespace:
        kinds.append(Trespasser)
    return start(cluster, endpoint, kinds)


def start(cluster, endpoint, kinds):
    clients = [kind(cluster, endpoint) for kind in kinds]
    for client in clients:
        client.start()
    return clients


def stop(clients):
    for client in clients:
        client.ending.set()
    # Every call ends with its timeout or with the interruption.
    for client in clients:
        while client.is_alive():
            client.connection.interrupt()
            client.join(0.05)
