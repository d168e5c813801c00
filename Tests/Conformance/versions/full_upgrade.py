"""A whole deployment is upgraded from the last release and rolled back, one process at a time, while every process has a client.

The members go first in both directions, so the proxies of each release also run in front of the members of the other.

usage: full_upgrade.py [with_users|without_users]    after `upgrades.py build_tools`
"""
import contextlib
import itertools
import json
import pathlib
import threading
import time

import grpc

from support.full_deployment import LAST, PREFIX, THIS, Deployment, connect, need_last_release
from support.lib import Client, Score, Server, message, run, scratch, until
from support.release_data import signed_in, succeed
from support.repairs import SUSPICION
from support.witnesses import log_of

PAUSE_SECONDS = 0.25
LEASE_SECONDS = 60
RENEWAL_SECONDS = 3
# What a client may see while a process restarts. A member also loses its tokens then.
TRANSIENT = ("UNAVAILABLE", "DEADLINE_EXCEEDED", "CANCELLED", "UNAUTHENTICATED")


def load_range(prefix=PREFIX):
    return dict(key=prefix + b"load/", range_end=prefix + b"load0")


def rows(pairs, prefix=PREFIX):
    return [(pair.mod_revision, pair.key.removeprefix(prefix), pair.value) for pair in pairs]


class Session:
    """The connection of one user to one process. Like etcd's clients, it authenticates again if its token is rejected."""

    def __init__(self, deployment, node, user):
        self.client, self.user, self.token = connect(node.url), deployment.has_users and user, None

    def metadata(self):
        token = self.token = self.token or (signed_in(self.client, self.user, self.user) if self.user else None)
        return token

    def call(self, method, **fields):
        try:
            return self.client.call(method, metadata=self.metadata(), wait=True, **fields)
        except grpc.RpcError as error:
            if error.code().name != "UNAUTHENTICATED":
                raise
        self.token = None
        return self.client.call(method, metadata=self.metadata(), **fields)


class Application(Session):
    """Writes keys and renews a lease at one process, and watches the keys of all applications there.

    No key is written twice, so a later write cannot hide a lost one, and the final keys are also the list of events.
    """

    def __init__(self, deployment, node):
        super().__init__(deployment, node, "app")
        self.node, self.writes = node, node.name != "readonly"
        self.acknowledged, self.events, self.errors = [], [], []
        self.numbers, self.is_stopped, self.is_closed = itertools.count(), threading.Event(), threading.Event()
        self.leased_key = node.prefix + b"leased/" + node.name.encode()
        if self.writes:
            self.renewed_at = time.monotonic()
            self.lease = self.call("Lease/LeaseGrant", TTL=LEASE_SECONDS).ID
            self.call("KV/Put", key=self.leased_key, value=b"first", lease=self.lease)
            self.leased_value = b"first"
            self.writer = self.repeat(self.write, self.is_stopped)
            self.repeat(self.renew, self.is_stopped)
        self.repeat(self.watch, self.is_closed)

    def repeat(self, step, end):
        def loop():
            while not end.wait(PAUSE_SECONDS):
                try:
                    step()
                except grpc.RpcError as error:
                    if error.code().name not in TRANSIENT:
                        self.errors.append((step.__name__, error.code().name, error.details()))
        thread = threading.Thread(target=loop, daemon=True)
        thread.start()
        return thread

    def write(self):
        number = next(self.numbers)
        key = b"load/%s/%d" % (self.node.name.encode(), number)
        self.acknowledged.append((self.call("KV/Put", key=self.node.prefix + key, value=key).header.revision, key, key))

    def renew(self):
        """Runs independently of the writes, so that slow or failed writes cannot let the lease expire."""
        now = time.monotonic()
        if now - self.renewed_at < RENEWAL_SECONDS:
            return
        for reply in self.client.stream("Lease/LeaseKeepAlive", iter([message("LeaseKeepAliveRequest")(ID=self.lease)]), 10, self.metadata()):
            assert reply.TTL > 0, "the lease at %s was gone %.0f s after its last renewal" % (self.node.name, time.monotonic() - self.renewed_at)
            self.renewed_at = now

    @property
    def watched_revision(self):
        return self.events[-1][0] if self.events else 0

    def watch(self):
        self.token = None
        request = message("WatchRequest")(create_request=dict(load_range(self.node.prefix), start_revision=self.watched_revision + 1))
        replies = self.client.stream("Watch/Watch", iter([request]), metadata=self.metadata())
        for reply in replies:
            self.events += rows((event.kv for event in reply.events), self.node.prefix)
            if reply.canceled:
                if "invalid auth token" not in reply.cancel_reason:
                    self.errors.append(("watch", reply.compact_revision, reply.cancel_reason))
                replies.cancel()

    def has_passed(self, revision):
        return self.watched_revision > revision and (not self.writes or self.acknowledged and self.acknowledged[-1][0] > revision)

    def close(self):
        self.is_stopped.set()
        self.is_closed.set()
        self.client.close()


class Rollout:
    def __init__(self, score, deployment, applications):
        self.score, self.deployment, self.applications = score, deployment, applications
        self.roots = [Session(deployment, member, "root") for member in deployment.members]
        self.await_progress("the start")
        assert until(lambda: all(history for history, _ in self.identities())), self.identities()
        self.first_identities = self.identities()

    def identities(self):
        return [(json.loads(member.get("/history")).get("history"), root.call("Maintenance/Status").header.member_id)
                for member, root in zip(self.deployment.members, self.roots)]

    def acknowledged(self):
        return {row for application in self.applications for row in list(application.acknowledged)}

    def await_progress(self, step):
        """Returns a revision after which every application has written a key and received an event."""
        revision = self.roots[0].call("KV/Range", key=b"any").header.revision

        def stalled():
            return [(each.node.name, each.errors[-1:], each.node.tail(8)) for each in self.applications if not each.has_passed(revision)]
        assert until(lambda: not stalled(), 90), "no progress after %s: %s" % (step, stalled())
        return revision

    def replace(self, node, release):
        """The etcdctl that is still installed decides when a member may stop."""
        step = "%s runs %s" % (node.name, release.name)
        if node in self.deployment.members:
            code, out, err = self.deployment.ctl(LAST if release is THIS else THIS, "member", "can-stop", node.name, "--wait=2m")
            assert code == 0, (step, out, err)
        node.stop()
        logged, node.binary = len(log_of(node)), release.etcd
        node.start()
        revision = self.await_progress(step)
        if "mirror" in node.name:
            self.check_mirror(step, node, log_of(node)[logged:])
        self.check_members(step, revision)
        for application in self.applications:
            if application.node is node or node in self.deployment.members:
                self.check_access("%s, seen at %s" % (step, application.node.name), application)

    def check_mirror(self, step, node, log):
        self.score.check(step + ": it keeps its copy", "the mirror continues" in log, log)
        self.score.check(step + ": it follows the cluster", until(lambda: node.metric("etcd_proxy_mirror_following")), node.tail())

    def check_members(self, step, revision):
        """The compaction makes the members compare their digests, which also cover leases and users."""
        for root in self.roots:
            root.call("KV/Range", key=b"any")
        hashes = {root.call("Maintenance/HashKV", revision=revision).hash for root in self.roots}
        self.score.equal(step + ": one hash", len(hashes), 1)
        self.score.equal(step + ": histories and member IDs", self.identities(), self.first_identities)
        self.roots[0].call("KV/Compact", revision=revision, physical=True)

    def check_access(self, step, application):
        score, prefix, acknowledged = self.score, application.node.prefix, self.acknowledged()
        score.equal(step + ": lost writes", acknowledged - set(rows(application.call("KV/Range", **load_range(prefix)).kvs, prefix)), set())
        if application.writes:
            key, lease = application.leased_key, application.call("Lease/LeaseTimeToLive", ID=application.lease, keys=True)
            score.equal(step + ": the lease", (lease.grantedTTL, list(lease.keys)), (LEASE_SECONDS, [key]))
            score.equal(step + ": its key", [pair.value for pair in application.call("KV/Range", key=key).kvs], [application.leased_value])
            application.leased_value = step.encode()
            application.call("KV/Put", key=key, value=application.leased_value, lease=application.lease)
        else:
            score.equal(step + ": a write", refusal(application, "KV/Put", key=PREFIX), "PERMISSION_DENIED")
        if self.deployment.has_users:
            # The code depends on whether the member sees a certificate without a name, or no identity at all.
            code = refusal(application.client, "KV/Range", **load_range(prefix))
            score.check(step + ": an anonymous read is refused", code in ("PERMISSION_DENIED", "INVALID_ARGUMENT"), code)
            if prefix:
                score.equal(step + ": a read without permission", refusal(application, "KV/Range", key=b"secret"), "PERMISSION_DENIED")

    def check_new_snapshot(self, release):
        def snapshots():
            return set(pathlib.Path(self.deployment.backups).rglob("*.db"))
        acknowledged, known = self.acknowledged(), snapshots()
        # Each member may be in the middle of one.
        assert until(lambda: len(snapshots() - known) > len(self.roots), 180), known
        self.check_backups("a snapshot of " + release.name, acknowledged)

    def check_backups(self, step, expected):
        source = [self.deployment.backups, "--encryption-key-file", self.deployment.backup_key]
        for release in (LAST, THIS):
            name, data = "%s, read by %s" % (step, release.name), scratch("restored")
            code, out, err = run([release.etcdctl, "backup", "verify", *source], timeout=300)
            self.score.check(name + ": verified", code == 0, out + err)
            succeed(release.etcdutl, "snapshot", "restore", "--from", *source, "--data-dir", data)
            server = Server(release.etcd, data=data)
            client = Client(server.endpoint)
            user = signed_in(client, "app", "app") if self.deployment.has_users else None
            self.score.equal(name + ": lost writes", expected - set(rows(client.call("KV/Range", metadata=user, **load_range()).kvs)), set())
            leases = [client.call("Lease/LeaseTimeToLive", ID=pair.lease, metadata=user).grantedTTL
                      for pair in client.call("KV/Range", key=PREFIX + b"leased/", range_end=PREFIX + b"leased0", metadata=user).kvs]
            self.score.equal(name + ": leases", leases, [LEASE_SECONDS for each in self.applications if each.writes])
            server.kill()

    def finish(self):
        score, deployment = self.score, self.deployment
        for application in self.applications:
            application.is_stopped.set()
            if application.writes:
                application.writer.join()
        stored = sorted(rows(self.roots[0].call("KV/Range", **load_range()).kvs))
        for application in self.applications:
            name = application.node.name
            until(lambda: application.watched_revision >= stored[-1][0])
            score.check(name + ": the watch has every event once, in order", application.events == stored, sorted(set(stored) ^ set(application.events))[:9])
            score.equal(name + ": errors", set(application.errors), set())
            self.check_access("at the end, seen at " + name, application)
            application.close()
        score.equal("alarms", list(self.roots[0].call("Maintenance/Alarm").alarms), [])
        for node in deployment.proxies + deployment.members:
            score.equal(node.name + ": suspicions", [line for line in log_of(node).splitlines() if SUSPICION.search(line)], [])
            node.stop()
        score.equal("data that was set aside", [path for member in deployment.members for path in pathlib.Path(member.data).glob("removed.*")], [])
        files = [path for path in pathlib.Path(deployment.backups).rglob("*") if path.is_file()]
        score.equal("unencrypted backups", [path for path in files if b"load/" in path.read_bytes()], [])
        self.check_backups("the final backups", set(stored))
        print("  %d acknowledged writes" % len(self.acknowledged()))


def refusal(caller, method, **fields):
    try:
        caller.call(method, **fields)
    except grpc.RpcError as error:
        return error.code().name


def there_and_back(score, has_users):
    need_last_release()
    deployment = Deployment(LAST, ["--snapshot-count=500", "--backup-interval=15s"])
    if has_users:
        deployment.enable_users()
    with contextlib.ExitStack() as stack:
        applications = [stack.enter_context(contextlib.closing(Application(deployment, node))) for node in deployment.members + deployment.proxies]
        rollout = Rollout(score, deployment, applications)
        for release in (THIS, LAST):
            for node in (*deployment.members, deployment.standby, *deployment.proxies):
                rollout.replace(node, release)
            if release is THIS:
                rollout.check_new_snapshot(release)
        rollout.finish()


def with_users(score):
    there_and_back(score, has_users=True)


def without_users(score):
    """Proxies share watches and renewals, and own leased keys, only for anonymous clients."""
    there_and_back(score, has_users=False)


Score("full_upgrade").run([with_users, without_users])
