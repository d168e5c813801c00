"""What watches and lists of API servers must tell, checked against each other: no event lost or doubled, no update lost."""
import collections
from support.apiserver import digest


class History:
    """The changes of one resource, as the watch cache of each API server has received them."""

    def __init__(self, caches):
        self.caches = caches
        self.name, self.base, self.events = caches[0]["resource"], caches[0]["base"], caches[0]["events"]

    def faults(self):
        """Everything that is wrong, in words."""
        found = [fault for cache in self.caches for fault in cache["faults"]]
        for cache in self.caches[1:]:
            if cache["base"] != self.base:
                found.append("two API servers began with other objects")
            if cache["events"] != self.events:
                found.append("API servers %d and %d differ from here on: %s" % (self.caches[0]["server"], cache["server"],
                                                                                 first_difference(self.events, cache["events"])))
        return ["%s: %s" % (self.name, fault) for fault in found + self.broken_chains()]

    def broken_chains(self):
        """Each event names the pair before it, and the version and the counter of a key grow by one."""
        found, now, last = [], dict(self.base), 0
        for revision, key, version, counted, _, before, counted_before in self.events:
            there = now.get(key, (0, 0, 0))
            if (before, counted_before) != (there[0], there[2]):
                found.append("%s at %d follows revision %d, but %d was told before" % (key, revision, before, there[0]))
            if revision < last:
                found.append("%s at %d came after %d" % (key, revision, last))
            if version and (version, counted) != (there[1] + 1, there[2] + 1):
                found.append("%s at %d has version %d and counts %d after %s" % (key, revision, version, counted, there))
            if not version and not there[0]:
                found.append("%s at %d is deleted twice" % (key, revision))
            now[key] = (revision, version, counted) if version else (0, 0, 0)
            last = revision
        return found

    def lists(self, wanted):
        """Those of `wanted`, tuples of a revision, a number of objects and their digest, that differ from the history."""
        now, at, wrong = {key: pair[0] for key, pair in self.base.items()}, 0, []
        for revision, count, summary in sorted(wanted):
            while at < len(self.events) and self.events[at][0] <= revision:
                changed, key, version = self.events[at][:3]
                now[key] = changed
                if not version:
                    del now[key]
                at += 1
            if (len(now), digest(sorted(now.items()))) != (count, summary):
                wrong.append("%s at %d: %d objects, the watches told of %d" % (self.name, revision, count, len(now)))
        return wrong


def first_difference(one, other):
    for pair in zip(one, other):
        if pair[0] != pair[1]:
            return "%s, %s" % pair
    return "one ends after %d, the other after %d events" % (len(one), len(other))


def judge(score, title, caches, callers, last_lists):
    """Holds the reports of all watch caches and callers against each other. `last_lists` are lists of the members at the end."""
    by_name = collections.defaultdict(list)
    for cache in caches:
        by_name[cache["resource"]].append(cache)
    histories = {name: History(group) for name, group in by_name.items()}
    faults = [fault for history in histories.values() for fault in history.faults()]
    score.check(title + ": no event lost, doubled or out of order", not faults, "\n".join(faults[:8]))

    told = {(event[0], event[1]): event[4] for history in histories.values() for event in history.events}
    done = [change for caller in callers for change in caller["done"]]
    lost = [change for change in done if told.get(change[:2]) != change[2]]
    score.check(title + ": each acknowledged change was told", done and not lost, "%d of %d, first %s" % (len(lost), len(done), lost[:3]))
    known = {author for _, _, author in done}.union(*(caller["maybe"] for caller in callers))
    authors = collections.Counter(author for author in told.values() if author)
    odd = [author for author, count in authors.items() if count > 1 or author not in known]
    score.check(title + ": no change happened twice, and none without a request", not odd, odd[:5])

    wanted = collections.defaultdict(list)
    for name, *rest in [each for caller in callers for each in caller["lists"]] + last_lists:
        wanted[name].append(tuple(rest))
    wrong = [fault for name, lists in wanted.items() for fault in histories[name].lists(lists)]
    score.check(title + ": lists are those of their revisions", wanted and not wrong, "\n".join(wrong[:8]))
    return sum(len(history.events) for history in histories.values()), sum(map(len, wanted.values()))
