"""Runs the conformance scenarios in parallel, each exactly once. `support/suites.py` lists them, and `support/tiers.py` those of CI.

usage: run.py [--proof | --soak | --latest-go | --client | --sanitized | --budgets] [--overload] [--resume FILE] [-k WORD] [-j COUNT] [-v] [SCRIPT | FOLDER ...]

  --proof      the scenarios of `make proof` instead of those of `make test`
  --soak       all scenarios that neither of these runs
  --latest-go  the comparisons with Go etcd 3.6 and 3.7
  --client     the scenarios of `make client`
  --sanitized  the short scenarios, except those that cannot run under a sanitizer
  --budgets    the scenarios with bounds on time, with these bounds enforced
  --overload   up to ten scenarios per core, to expose races
  --resume FILE  leave out the scenarios that this file lists, and add those that pass
  -k WORD      only cases whose name, or whose script's name, holds this word, in any case
  -j COUNT     at most so many processes at a time
  -v           print everything, not only what the failed ones say
  SCRIPT       all of this script, also its long scenarios: `auth`
  FOLDER       all scripts of this folder: `storage`

A scenario fails if a check fails, if its process fails, or if it reports neither a check nor a reason to be skipped. A run without any
scenario fails too, unless it has --allow-empty. If the variable CI is set, so does a scenario that skips anything.
"""
import argparse, concurrent.futures, glob, os, re, resource, signal, subprocess, sys, tempfile, threading, time
from support import acceptance_rows, originals
from support.suites import ALONE, BUDGETS, CLIENT, EXTENDED, HEAVY, LATEST_GO, LONG, SPLIT, UNSANITIZED, WAITING_BUDGETS, WHOLE
from support.tiers import PROOF, QUICK

HERE = os.path.dirname(os.path.abspath(__file__))
# The suites name a script without its folder, so no two scripts may have the same name.
FOLDERS = {os.path.basename(path)[:-3]: os.path.dirname(path) for path in glob.glob("*/*.py", root_dir=HERE) if not path.startswith("support/")}
CORES = len(os.sched_getaffinity(0))
IS_CI = os.environ.get("CI", "") not in ("", "false", "0")
# A case waits for servers, time-outs and elections most of its time.
SIDE_BY_SIDE = 3 * CORES
OVERLOAD = 10 * CORES
# Beyond so many jobs, the next one waits while more threads than this want a processor or the disk. On a slow machine leases would end, and
# calls time out, between two steps of a case.
CROWD = 2 * CORES
# Beyond so many jobs, the next one starts only while a processor is idle. Jobs that wait now may all need one later.
USUAL_JOBS = 5 * CORES
# A process that takes longer is stuck.
SECONDS_A_PROCESS = 900


class Job:
    """A process: one script with the cases that it is to run."""

    def __init__(self, script, cases, release=""):
        self.script, self.cases, self.release = script, cases, release
        self.name = " ".join([script] + [release] * bool(release) + cases)
        self.process = None

    def run(self):
        began = time.time()
        words = ["/usr/bin/python3", path_of(self.script)] + self.cases
        self.process = subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace", cwd=HERE,
                                        start_new_session=True, env=variables(self.release))
        alarm = threading.Timer(SECONDS_A_PROCESS, self.stop)
        alarm.start()
        self.output = self.process.stdout.read()
        _, status, usage = os.wait4(self.process.pid, 0)
        self.process.returncode = os.waitstatus_to_exitcode(status)
        alarm.cancel()
        self.processor = usage.ru_utime + usage.ru_stime
        self.seconds = time.time() - began
        counts = re.findall(r"^\w+: (\d+) passed, (\d+) failed$", self.output, re.M)
        self.passed, self.failed = (int(count) for count in counts[-1]) if counts else (0, 0)
        if self.process.returncode and not self.failed:
            self.failed = 1
            if "FAILED" not in self.output:
                self.output += "FAILED %s ended with %d after %d s\n" % (self.name, self.process.returncode, self.seconds)
        self.skips = re.findall(r"^SKIPPED.*", self.output, re.M)
        if self.skips and IS_CI:
            self.failed += 1
            self.output += "FAILED %s may skip nothing in CI: %s\n" % (self.name, self.skips[0])
        self.is_skipped = not self.passed and not self.failed and bool(self.skips)
        if not (self.passed or self.failed or self.is_skipped):
            self.failed = 1
            self.output += "FAILED %s reported no check\n" % self.name
        return self

    def stop(self):
        """The script ends its servers. One that cannot is killed together with them."""
        if self.process and self.process.returncode is None:
            self.process.terminate()
            killer = threading.Timer(10, self.kill)
            killer.daemon = True
            killer.start()

    def kill(self):
        if self.process.returncode is None:
            os.killpg(self.process.pid, signal.SIGKILL)

    def is_among(self, names):
        """Whether a list names this job or its whole script."""
        return self.name in names or self.script in names

    @property
    def failures(self):
        return re.findall(r"^FAILED .*$", self.output, re.M)

    def report(self, verbose):
        # One call, so that the lines of jobs that end together do not mix.
        said = self.output if verbose or self.failed else ""
        print("%s%-4s %-30s %5d checks %5.1f s, %5.1f s of processor time"
              % (said, "FAIL" if self.failed else "skip" if self.is_skipped else "ok", self.name[:70], self.passed + self.failed, self.seconds, self.processor), flush=True)


class Admission:
    """Starts one job at a time, when the machine can carry it."""

    def __init__(self):
        self.turn, self.running, self.is_closed = threading.Lock(), set(), False

    def run(self, job):
        with self.turn:
            while self.is_full() and not self.is_closed:
                pass
            self.running.add(job)
        try:
            return job if self.is_closed else job.run()
        finally:
            self.running.discard(job)

    def is_full(self):
        if len(self.running) < CROWD:
            return False
        return waiting_threads() > (CROWD if len(self.running) < USUAL_JOBS else 0.75 * CORES)


def waiting_threads():
    """How many other threads run, or wait for a processor or the disk: the mean of a fifth of a second."""
    counts = []
    for _ in range(5):
        time.sleep(0.04)
        with open("/proc/stat") as stat:
            counts.append(sum(int(line.split()[1]) for line in stat if line.startswith("procs_")) - 1)
    return sum(counts) / len(counts)


def path_of(script):
    return os.path.join(HERE, FOLDERS[script], script + ".py")


def variables(release):
    """Those by which a script finds the originals of a release."""
    if not release:
        return dict(os.environ)
    server, client = originals.programs(release[1:])
    return dict(os.environ, GO_ETCD=server, GO_ETCDCTL=client)


def cases_of(script, release):
    done = subprocess.run(["/usr/bin/python3", path_of(script), "--list"], stdout=subprocess.PIPE, text=True, cwd=HERE,
                          env=variables(release))
    if done.returncode:
        sys.exit("FAILED %s cannot list its cases" % script)
    # A script whose programs are missing says so instead.
    if done.stdout.startswith("SKIPPED"):
        skip(script, done.stdout.splitlines()[0].removeprefix("SKIPPED: "))
        return []
    return done.stdout.splitlines()


def skip(what, reason):
    if IS_CI:
        sys.exit("FAILED: CI may not skip %s: %s" % (what, reason))
    print("SKIPPED, %s: %s" % (what, reason), flush=True)


def jobs_of(line, words, others):
    """The processes for a line of the suites, without the cases that `others` name."""
    script, *arguments = line.split()
    release = arguments.pop(0) if arguments and arguments[0][0] == "@" else ""
    if any(word in script.lower() for word in words):
        words = []
    if arguments:
        return [] if words else [Job(script, arguments, release)]
    elsewhere = {case for entry in others if entry.split()[0] == script for case in entry.split()[1:]}
    if not words and (script not in SPLIT + CLIENT or release):
        return [Job(script, [], release)]
    cases = [case for case in cases_of(script, release) if case not in elsewhere and (not words or any(word in case.lower() for word in words))]
    if script in SPLIT + CLIENT:
        return [Job(script, [case], release) for case in cases] or ([] if words else [Job(script, [], release)])
    return [Job(script, cases, release)] if cases else []


def named(names, lines):
    """The lines of the scripts and folders with these names."""
    known = {line: {line.split()[0], FOLDERS[line.split()[0]]} for line in lines}
    unknown = set(names).difference(*known.values())
    if unknown:
        sys.exit("no script or folder is named %s" % " or ".join(sorted(unknown)))
    return [line for line in lines if known[line] & set(names)]


def available(lines):
    """The lines whose originals are there."""
    missing = {}
    for release in sorted({word for line in lines for word in line.split() if word[0] == "@"}):
        try:
            originals.programs(release[1:])
        except originals.Missing as reason:
            missing[release] = reason
            skip("all comparisons with " + release[1:], reason)
    return [line for line in lines if not missing.keys() & set(line.split())]


def main():
    parser = argparse.ArgumentParser(usage=__doc__.split("usage: ")[1].split("\n")[0])
    suite = parser.add_mutually_exclusive_group()
    for name in ("--proof", "--soak", "--latest-go", "--client", "--sanitized", "--budgets"):
        suite.add_argument(name, action="store_true")
    parser.add_argument("-k", action="append", default=[], metavar="WORD", type=str.lower)
    parser.add_argument("-j", type=int, default=SIDE_BY_SIDE, metavar="COUNT")
    parser.add_argument("--overload", dest="j", action="store_const", const=OVERLOAD)
    parser.add_argument("--resume", type=argparse.FileType("a+"), default=os.devnull, metavar="FILE")
    parser.add_argument("--allow-empty", action="store_true")
    parser.add_argument("-v", action="store_true")
    parser.add_argument("scripts", nargs="*", metavar="SCRIPT")
    options = parser.parse_args()
    began = time.time()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    with tempfile.NamedTemporaryFile("r", errors="replace") as checks, tempfile.TemporaryDirectory(prefix="etcd-bytecode-") as bytecode:
        # Without a cache, each of the hundreds of processes would compile the support modules again.
        if os.environ.pop("PYTHONDONTWRITEBYTECODE", None):
            os.environ["PYTHONPYCACHEPREFIX"] = bytecode
        phases = select(options)
        if not (any(jobs for jobs, _ in phases) or options.allow_empty):
            sys.exit("FAILED: no scenario matches")
        os.environ.update(CONFORMANCE_CHECKS_LOG=checks.name, CONFORMANCE_BUDGETS="1" * options.budgets, CONFORMANCE_SANITIZED="1" * options.sanitized)
        options.resume.seek(0)
        passed = options.resume.read().splitlines()
        jobs = [job for jobs, width in phases for job in run([job for job in jobs if job.name not in passed], min(width, options.j), options)]
        is_complete = options.proof and not (options.scripts or options.k or passed)
        uncovered = acceptance_rows.missing(checks.read().splitlines()) if is_complete else []
    summarise(jobs, uncovered, time.time() - began)


def select(options):
    """The phases of the run, each as its jobs and the number of them that may run at a time."""
    long = LONG + HEAVY + ALONE + EXTENDED + LATEST_GO

    def phases(*groups):
        lines = [line for group, _ in groups for line in group]
        chosen = available(named(options.scripts, lines) if options.scripts else lines)
        with concurrent.futures.ThreadPoolExecutor(CORES) as pool:
            found = dict(zip(chosen, pool.map(lambda line: jobs_of(line, options.k, [] if options.budgets or options.client else long), chosen)))
        return [([job for line in group for job in found.get(line, [])], width) for group, width in groups]

    def only(is_wanted, groups):
        return [([job for job in jobs if is_wanted(job)], width) for jobs, width in groups]

    def by_weight(lines):
        """Each of these lines once, with those that need the machine to themselves in the later phases."""
        lines = list(dict.fromkeys(lines))
        return phases(([line for line in lines if line not in HEAVY + ALONE], options.j),
                      ([line for line in lines if line in HEAVY], CORES), ([line for line in lines if line in ALONE], 1))

    short = [line for line in WHOLE + SPLIT if line not in long]
    if options.budgets:
        return phases((BUDGETS, 1), (WAITING_BUDGETS, 2 * CORES))
    if options.client or options.latest_go:
        return phases((CLIENT if options.client else LATEST_GO, options.j))
    if options.sanitized:
        return only(lambda job: not job.is_among(UNSANITIZED), phases((short, options.j)))
    if options.proof:
        return by_weight(PROOF)
    if options.soak:
        in_ci = QUICK + PROOF
        return only(lambda job: job.name not in in_ci, by_weight(line for line in EXTENDED + LONG + CLIENT + short + HEAVY + ALONE if line not in in_ci))
    if options.scripts:
        return by_weight(EXTENDED + LATEST_GO + LONG + short + HEAVY + ALONE)
    return by_weight(short if options.k else QUICK)


def run(jobs, side_by_side, options):
    """Runs these jobs, and returns them."""
    pool, admission = concurrent.futures.ThreadPoolExecutor(side_by_side), Admission()
    try:
        for done in concurrent.futures.as_completed([pool.submit(admission.run, job) for job in jobs]):
            job = done.result()
            job.report(options.v or options.budgets)
            if not (job.failed or job.skips):
                print(job.name, file=options.resume, flush=True)
    except (KeyboardInterrupt, SystemExit):
        admission.is_closed = True
        pool.shutdown(wait=False, cancel_futures=True)
        for job in jobs:
            job.stop()
        raise
    return jobs


def summarise(jobs, uncovered, seconds):
    print("\nslowest: " + ", ".join("%s %.0f s" % (job.name[:40], job.seconds) for job in sorted(jobs, key=lambda job: -job.seconds)[:10]))
    for line in sorted({line for job in jobs for line in re.findall(r"^(?:SKIPPED|REPEATED).*$", job.output, re.M)}):
        print(line)
    failed, skipped = [job for job in jobs if job.failed], [job for job in jobs if job.is_skipped]
    for job in failed:
        print("in %s:" % job.name, *job.failures[:10], sep="\n  ")
        # CI keeps only the end of a long log, so the summary repeats the last exception.
        _, heading, trace = job.output.rpartition("Traceback (most recent call last):")
        for line in (heading + trace).splitlines()[:50] if heading else []:
            print("    " + line[:200])
    if uncovered:
        print("FAILED: no check passed for the acceptance rows " + ", ".join(uncovered))
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    print("%.0f s, %.0f s of CPU time" % (seconds, used.ru_utime + used.ru_stime))
    print("scenarios: %d passed, %d failed, %d skipped" % (len(jobs) - len(failed) - len(skipped), len(failed) + bool(uncovered), len(skipped)))
    sys.exit(1 if failed or uncovered else 0)


main()
