"""The acceptance list as a table: every row's good case, its edges and its bad inputs, asked of Go etcd and of ours.

The rows' cases stand in `acceptance_cases/`, a file per group, in the words of `table.py`. Lanes (a pair of servers each) run side by
side. At the end the list of rows in `acceptance_cases/rows.txt` is held against the names that all conformance scripts use.

usage: acceptance.py [--at KIND] [--at-once COUNT] [part of a case's name, or of a lane's ...]

--at asks the cases about keys, transactions, watches and leases at another kind of endpoint than a single member: `endpoints.py`.
--at-once asks each question that often at once.
"""
import concurrent.futures, glob, importlib, os, pprint, re, sys, threading
from support import endpoints
from support.table import *
from acceptance_cases import releases

need(GO, "Debian's etcd-server")
need(OURS, "our etcd")
CONFORMANCE = os.path.dirname(HERE)
GROUPS = ["kv", "txn", "watch", "lease", "maintenance", "cluster", "trio", "transport", "permissions", "process", "validation"]
# Both sides are Go's: no answer differs on purpose.
SAME = os.path.realpath(OURS) == os.path.realpath(GO)
# More lanes at once only make two cores slower.
LANES_AT_ONCE = 6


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


def fault(case, number, mine, theirs):
    """What is wrong with the answers to a step; nothing if both are as they should be."""
    both = "\n   ours:   %s\n   theirs: %s" % (pprint.pformat(mine, width=150), pprint.pformat(theirs, width=150))
    if str(mine).startswith("raised") or str(theirs).startswith("raised"):
        return both
    agrees = releases.agrees(case.name, number, release(GO))
    if SAME or agrees or agrees is None and number not in case.ours:
        return "" if mine == theirs else both
    if mine != case.ours.get(number, mine):
        return "differs on purpose, but not so: %s\n   wanted: %s" % (both, pprint.pformat(case.ours[number], width=150))
    return "" if mine != theirs else "answers as Go: the difference is none"


def agree(case, mine, theirs):
    """Whether `judge` would find nothing. A case that holds a time may fail on a busy machine, and is then asked once more."""
    return len(mine) == len(theirs) and not any(fault(case, n, a, b) for n, (a, b) in enumerate(zip(mine, theirs)))


class Run:
    def __init__(self, score, only):
        self.score, self.only, self.lock, self.rows, self.cases = score, only, threading.Lock(), set(), 0

    def lane(self, lane):
        chosen = [c for c in lane.cases if not self.only or any(part in c.name or part == lane.name for part in self.only)]
        if not chosen:
            return
        if lane.continues:
            chosen = lane.cases[:lane.cases.index(chosen[-1]) + 1]
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            sides = list(pool.map(lane.side, (OURS, GO)))
            for case in chosen:
                mine, theirs = self.ask(pool, case, sides)
                if not lane.continues and case.fresh and not agree(case, mine, theirs):
                    mine, theirs = self.ask(pool, case, sides)
                    if agree(case, mine, theirs):
                        print("unsteady: %s: %s" % (lane.name, case.name), flush=True)
                self.judge(lane, case, mine, theirs)
            for side in sides:
                side.server.kill()

    def ask(self, pool, case, sides):
        return list(pool.map(lambda side: answers(case, side), sides))

    def judge(self, lane, case, mine, theirs):
        with self.lock:
            self.cases += 1
            self.rows |= rows_in(case.name)
            name = "%s: %s" % (lane.name, case.name)
            if len(mine) != len(theirs):
                self.score.equal(name, mine, theirs)
            for number, (a, b) in enumerate(zip(mine, theirs)):
                found = fault(case, number, a, b)
                self.score.check("%s [%d]" % (name, number), not found, found)


# --- Coverage

def rows_in(text):
    """The row IDs that a text names: `KV-01..05, 07` is six rows."""
    found = set()
    for match in re.finditer(r"\b([A-Z][A-Z0-9]+)-(\d\d)((?:\.\.(?:[A-Z]+-)?\d\d|, ?(?:[A-Z]+-)?\d\d\b)*)", text):
        group, last = match.group(1), int(match.group(2))
        found.add("%s-%02d" % (group, last))
        for kind, number in re.findall(r"(\.\.|, ?)((?:[A-Z]+-)?\d\d)\b", match.group(3)):
            if "-" in number:
                group, number = number.split("-")
            for between in range(last + 1 if kind == ".." else int(number), int(number) + 1):
                found.add("%s-%02d" % (group, between))
            last = int(number)
    return found


def coverage(score, run):
    """Which script shows which row, and that no row of the list is forgotten."""
    demanded = [line.split() for line in open(os.path.join(CONFORMANCE, "api", "acceptance_cases", "rows.txt")) if line[0] != "#"]
    exceptions = importlib.import_module("acceptance_cases.exceptions").EXCEPTIONS
    shown = {"acceptance": run.rows}
    for path in sorted(glob.glob("*/*.py", root_dir=CONFORMANCE)):
        name = os.path.basename(path)
        if name not in ("acceptance.py", "table.py", "lib.py"):
            shown[name[:-3]] = rows_in(open(os.path.join(CONFORMANCE, path)).read())
    groups = {}
    for row, tier in demanded:
        by = [name for name, rows in shown.items() if row in rows]
        groups.setdefault(row.split("-")[0], []).append((row, int(tier), by))
    for group, rows in groups.items():
        home = {"GW": "json_gateway", "HTTP": "http_pages", "AUTH": "auth", "CONC": "concurrency", "V2": "v2"}.get(group, "acceptance")
        counts = {}
        for row, tier, by in rows:
            for name in by:
                counts.setdefault(name, []).append(row.split("-")[1])
        there = sum(1 for _, _, by in rows if by)
        print("%-5s %3d of %3d rows shown; %s" % (group, there, len(rows), "; ".join("%s: %s" % (n, " ".join(r)) for n, r in sorted(counts.items()))))
        if home not in shown:
            print("      (%s.py is not there yet: its rows are not demanded)" % home)
            continue
        for row, tier, by in rows:
            if not by and tier < 3:
                score.check("coverage", row in exceptions, "%s is shown by no script and has no reason in acceptance_cases/exceptions.py" % row)
            if by and row in exceptions:
                print("      (%s is shown by %s: it may leave acceptance_cases/exceptions.py)" % (row, ", ".join(by)))
    return sum(1 for rows in groups.values() for _, _, by in rows if by)


def differences(score):
    """Each case that differs on purpose names a row of docs/differences.md."""
    page = open(os.path.join(ROOT, "docs", "differences.md")).read()
    listed = {line.split("|")[1].strip() for line in page.splitlines() if line.startswith("|")}
    for lane in Lane.all:
        for case in lane.cases:
            if case.differs or case.ours:
                score.check(case.name, case.differs in listed, "names %r, which docs/differences.md does not list" % case.differs)
    for row in [*releases.LIKE_35, *releases.LIKE_34, *releases.BEFORE_36]:
        score.check("releases", row in listed, "names %r, which docs/differences.md does not list" % row)


def main():
    for group in GROUPS:
        importlib.import_module("acceptance_cases." + group)
    at, at_once = endpoints.AT, endpoints.option("--at-once")
    if at:
        Lane.ours = endpoints.KINDS[at]
        global SAME
        SAME = SAME or at == "go-follower"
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
        if release(GO) == "3.4":
            rows = coverage(score, run)
            print("acceptance: %d cases, %d rows by all scripts, %d by this one" % (run.cases, rows, len(run.rows)))
    score.close()


main()
