"""The acceptance list as a table: every row's good case, its edges and its bad inputs, asked of Go etcd and of ours.

The rows' cases stand in `acceptance_cases/`, a file per group, in the words of `table.py`. Lanes (a pair of servers each) run side by
side. Ours is asked once. Go etcd has races of its own, so after a difference it may be asked again.

usage: acceptance.py [--at KIND] [--at-once COUNT] [--lanes COUNT] [part of a case's name, or of a lane's ...]

--at asks the cases about keys, transactions, watches and leases at another kind of endpoint than a single member: `endpoints.py`.
--at-once asks each question that often at once.
"""
import concurrent.futures, importlib, os, pprint, sys, threading, traceback
from support import endpoints
from support.table import *
from acceptance_cases import releases

need(GO, "Debian's etcd-server")
need(OURS, "our etcd")
GROUPS = ["trio", "kv", "txn", "watch", "lease", "maintenance", "cluster", "transport", "permissions", "process", "validation"]
# Both sides are Go's: no answer differs on purpose.
SAME = os.path.realpath(OURS) == os.path.realpath(GO)
# More lanes at once only make two cores slower.
LANES_AT_ONCE = int(endpoints.option("--lanes") or 6)


def answers(case, side):
    """What every step answers; a step that raises answers that."""
    out = []
    try:
        side.begin(case.fresh)
        for step in case.steps:
            try:
                out.append(step(side))
            except OnlyOnce:
                break
            except Exception as error:
                out.append("raised %r" % error)
    except Exception as error:
        out.append("raised %r" % error)
    finally:
        side.end()
    return out


def hash_steps(case):
    """The steps that a single member refuses as 3.4 does, but that this kind of endpoint answers as 3.5 does."""
    return releases.LIKE_34[releases.HASHES].get(case.name, ()) if endpoints.has_compaction_hashes() else ()


def fault(case, number, mine, theirs):
    """What is wrong with the answers to a step; nothing if both are as they should be."""
    both = "\n   ours:   %s\n   theirs: %s" % (pprint.pformat(mine, width=150), pprint.pformat(theirs, width=150))
    if str(mine).startswith("raised") or str(theirs).startswith("raised"):
        return both
    agrees = number in hash_steps(case) or releases.agrees(case.name, number, release(GO))
    if SAME or agrees or agrees is None and number not in case.ours:
        return "" if mine == theirs else both
    if mine != case.ours.get(number, mine):
        return "differs on purpose, but not so: %s\n   wanted: %s" % (both, pprint.pformat(case.ours[number], width=150))
    return "" if mine != theirs else "answers as Go: the difference is none"


def agree(case, mine, theirs):
    """Whether `judge` would find nothing."""
    return len(mine) == len(theirs) and not any(fault(case, n, a, b) for n, (a, b) in enumerate(zip(mine, theirs)))


def replayed(lane, cases, binary=GO):
    """A new Go side that has run these cases. Repeating a case on the old side would change its revisions, and with them all later hashes."""
    side = lane.side(binary)
    for case in cases if lane.serves else []:
        answers(case, side)
    return side


def with_hashes(lane, earlier, case, theirs):
    """Go's answers, in which Go etcd 3.5 supplies the hashes that 3.4 lacks."""
    if not hash_steps(case) or release(GO) != "3.4":
        return theirs
    side = replayed(lane, earlier, NEWER)
    newer = answers(case, side)
    side.server.kill()
    return [newer[number] if number in hash_steps(case) else answer for number, answer in enumerate(theirs)]


class Run:
    def __init__(self, score, only):
        self.score, self.only, self.lock = score, only, threading.Lock()

    def lane(self, lane):
        """An exception is a failed check at once, while the servers of this lane still have the newest logs."""
        try:
            self.compare(lane)
        except Exception:
            with self.lock:
                self.score.check("%s ran to its end" % lane.name, False, "\n" + traceback.format_exc())

    def compare(self, lane):
        chosen = [c for c in lane.cases if not self.only or any(part in c.name or part == lane.name for part in self.only)]
        if not chosen:
            return
        if lane.continues:
            chosen = lane.cases[:lane.cases.index(chosen[-1]) + 1]
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            sides = list(pool.map(lane.side, (OURS, GO)))
            repetitions = 0
            for number, case in enumerate(chosen):
                mine, theirs = pool.map(lambda side: answers(case, side), sides)
                theirs = with_hashes(lane, chosen[:number], case, theirs)
                while not agree(case, mine, theirs) and repetitions < endpoints.GO_REPETITIONS:
                    repetitions += 1
                    odd = [(n, b) for n, (a, b) in enumerate(zip(mine, theirs)) if fault(case, n, a, b)]
                    print("REPEATED: %s at Go etcd alone, which answered %.300r" % (case.name, odd or theirs), flush=True)
                    sides[1].server.kill()
                    sides[1] = replayed(lane, chosen[:number])
                    theirs = with_hashes(lane, chosen[:number], case, answers(case, sides[1]))
                self.judge(lane, case, mine, theirs)
            for side in sides:
                side.server.kill()

    def judge(self, lane, case, mine, theirs):
        with self.lock:
            name = "%s: %s" % (lane.name, case.name)
            if len(mine) != len(theirs):
                self.score.equal(name, mine, theirs)
            for number, (a, b) in enumerate(zip(mine, theirs)):
                found = fault(case, number, a, b)
                self.score.check("%s [%d]" % (name, number), not found, found)


def differences(score):
    """Each case that differs on purpose names a row of docs/differences.md."""
    page = open(os.path.join(ROOT, "docs", "differences.md")).read()
    listed = {line.split("|")[1].strip() for line in page.splitlines() if line.startswith("|")}
    for lane in Lane.all:
        for case in lane.cases:
            if case.differs or case.ours:
                score.check(case.name, case.differs in listed, "names %r, which docs/differences.md does not list" % case.differs)
    for row in [*releases.LIKE_35, *releases.LIKE_34, *releases.LIKE_36]:
        score.check("releases", row in listed, "names %r, which docs/differences.md does not list" % row)


def main():
    for group in GROUPS:
        importlib.import_module("acceptance_cases." + group)
    at, at_once = endpoints.AT, endpoints.option("--at-once")
    if at:
        Lane.ours = endpoints.KINDS[at]
        global SAME
        SAME = SAME or at == "go-follower"
    if endpoints.has_compaction_hashes():
        need_newer()
    if at_once:
        Lane.at_once = int(at_once)
    if at or at_once:
        for lane in Lane.all:
            lane.cases = [case for case in lane.cases if endpoints.is_asked(at, lane, case)]
    if release(GO) != "3.4":
        Lane.all = [lane for lane in Lane.all if lane.name not in releases.ONLY_WITH_34]
    chosen([case.name for lane in Lane.all for case in lane.cases], also=[lane.name for lane in Lane.all])
    score = Score("acceptance")
    pb()
    run = Run(score, sys.argv[1:])
    with concurrent.futures.ThreadPoolExecutor(LANES_AT_ONCE) as pool:
        for done in [pool.submit(run.lane, lane) for lane in Lane.all]:
            done.result()
    if not run.only and Lane.ours is Twin:
        differences(score)
    score.close()


main()
