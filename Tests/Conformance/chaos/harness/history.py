"""What clients record, and the log of changes that the records are checked against. All times are from the monotonic clock."""
import bisect
import collections
import dataclasses
import math

# Clients use only keys with this prefix, which is also the namespace of the proxies that have one.
PREFIX = "app/"

# A version of a key. A deletion has version 0.
Pair = collections.namedtuple("Pair", "key value mod_revision create_revision version lease", defaults=(0, 0, 0))

# The steps of an operation. The value of each put is unique. A key that ends with a slash stands for all keys with that prefix.
Get = collections.namedtuple("Get", "key revision", defaults=(0,))
Put = collections.namedtuple("Put", "key value lease", defaults=(0,))
Delete = collections.namedtuple("Delete", "key")

# The conditions of a transaction. `Owns` is true if the key that a lock call returned still exists.
Unchanged = collections.namedtuple("Unchanged", "key mod_revision")
Owns = collections.namedtuple("Owns", "key")

# A period in which a majority of the members was certainly killed or paused. If it ended without a leader, the next leader was a new one.
Outage = collections.namedtuple("Outage", "start end is_leaderless")


class Violation(Exception):
    """The arguments are the name of a check and what it found."""


@dataclasses.dataclass
class Operation:
    """A request. Its outcome is unknown for as long as `revision` is None."""
    steps: list
    condition: object = None
    is_serializable: bool = False
    endpoint: str = ""
    # A leasing proxy returns the revision at which it cached a key.
    has_old_header: bool = False
    began: float = 0
    ended: float = math.inf
    succeeded: bool = True
    # For each step: the pairs of a get, None for a put, and the number of deleted keys for a deletion.
    results: list = None
    revision: int = None
    error: str = ""


@dataclasses.dataclass
class Watch:
    """One watch of PREFIX. A response is (time, header revision, pairs), and a progress notification has no pairs."""
    endpoint: str
    start_revision: int
    responses: list = dataclasses.field(default_factory=list)
    # When a watch of the current revision was confirmed.
    created: float = math.inf


@dataclasses.dataclass
class Lease:
    id: int
    # (time sent, TTL returned) of the grant and of each successful renewal.
    renewals: list
    # When each renewal was sent to a member that was serving. Only `LeaseHolder` records this.
    attempts: list = dataclasses.field(default_factory=list)
    revoked: float = math.inf
    reported_missing: float = math.inf

    @property
    def key(self):
        """Only the end of the lease deletes this key."""
        return "%sleases/%x" % (PREFIX, self.id)


@dataclasses.dataclass
class Hold:
    """A Lock or Campaign call that has succeeded. According to its response, the key existed at `revision`."""
    key: str
    lease: Lease
    revision: int
    # When the client sent Unlock or Resign.
    released: float = math.inf


def covers(selector, key):
    return key.startswith(selector) if selector.endswith("/") else key == selector


class Log:
    """The keys at `first_revision`, and every change after it."""

    def __init__(self, revision, pairs):
        self.first_revision = self.revision = revision
        self.changes = {}
        self.versions = {pair.key: [pair] for pair in pairs}

    def append(self, revision, pairs):
        self.changes[revision] = [pair for pair in pairs if pair.key.startswith(PREFIX)]
        for pair in self.changes[revision]:
            self.versions.setdefault(pair.key, []).append(pair)
        self.revision = revision

    def pair(self, key, revision):
        versions = self.versions.get(key, [])
        count = bisect.bisect_right(versions, revision, key=lambda pair: pair.mod_revision)
        return versions[count - 1] if count and versions[count - 1].version else None

    def read(self, selector, revision):
        return [pair for key in sorted(self.versions) if covers(selector, key) and (pair := self.pair(key, revision))]


@dataclasses.dataclass
class History:
    """One timeline of a cluster. A restore begins another history."""
    log: Log
    operations: list = dataclasses.field(default_factory=list)
    watches: list = dataclasses.field(default_factory=list)
    leases: list = dataclasses.field(default_factory=list)
    holds: list = dataclasses.field(default_factory=list)
    outages: list = dataclasses.field(default_factory=list)
