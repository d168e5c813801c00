"""Reads and judges the events that Tests/ClientLibrary/Worker prints. All times are of the monotonic clock."""
import bisect
import dataclasses
import math

# While a view is connected, it contains every change that was acknowledged more than this many seconds ago.
VIEW_BOUND = 5


@dataclasses.dataclass
class Holder:
    worker: str
    name: str
    token: int
    began: float = math.inf
    # When it was cancelled or finished, whichever came first.
    ended: float = math.inf
    is_keeping: bool = False


@dataclasses.dataclass
class Sample:
    time: float
    is_connected: bool
    revision: int


class History:
    """The events of one worker."""

    def __init__(self, worker):
        self.worker, self.rest, self.bodies = worker, "", {}
        self.samples, self.expiries, self.starvations, self.errors, self.mode = [], [], [], [], "compete"

    def add(self, text):
        *lines, self.rest = (self.rest + text).split("\n")
        for line in lines:
            stamp, event, *words = line.split()
            self.apply(float(stamp), event, words)

    def apply(self, time, event, words):
        match event:
            case "began":
                self.body(*words).began = time
            case "keeps":
                self.body(*words).is_keeping = True
            case "cancelled" | "finished":
                self.body(*words).ended = min(self.body(*words).ended, time)
            case "view":
                self.samples.append(Sample(time, words[0] == "true", int(words[1])))
            case "starved":
                self.starvations.append(float(words[0]))
            case "expired":
                self.expiries.append(time)
            case "mode":
                self.mode = words[0]
            case "error":
                self.errors.append("%.1f %s" % (time, " ".join(words)))
            case _:
                raise AssertionError("%s printed the unknown event %s" % (self.worker, event))

    def body(self, name, token):
        return self.bodies.setdefault((name, token), Holder(self.worker, name, int(token)))

    def holders(self, name):
        """Leaves out the bodies that were cancelled before they began."""
        return [holder for holder in self.bodies.values() if holder.name == name and holder.began < math.inf]

    def was_stalled(self, start, end):
        """Whether the whole process stood still. Its sampling thread runs twenty times a second, even while the pool is blocked."""
        return end < math.inf and sum(start < sample.time < end for sample in self.samples) <= 2


def overlaps(holders):
    """The pairs in which the second holder began before the first had ended. `holders` are in the order of their beginnings."""
    found, active = [], []
    for holder in holders:
        active = [earlier for earlier in active if earlier.ended > holder.began]
        found += [(earlier, holder) for earlier in active]
        active.append(holder)
    return found


def greatest_lag(samples, writes):
    """The age of the oldest write that a connected view lacked, and the time of that sample. `writes` are (revision, time of the
    acknowledgement), in order. An acknowledgement that is noted late only makes the age smaller."""
    lags = [(0, 0)]
    for sample in samples:
        missing = bisect.bisect_right(writes, (sample.revision, math.inf))
        if sample.is_connected and missing < len(writes):
            lags.append((sample.time - writes[missing][1], sample.time))
    return max(lags)
