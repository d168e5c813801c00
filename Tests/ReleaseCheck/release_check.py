"""Runs the stages of the release check or of the soak that have no valid result, and prints the result of every stage.

A stage that has passed or failed does not run again until a file that it uses changes. A stage that was interrupted, or that skipped a test,
does. The release check succeeds only when all its stages have passed. A soak succeeds if no stage has failed.
"""
import argparse
import collections
import contextlib
import fcntl
import math
import os
import random
import re
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from records import FAILED, FAILURE, NOT_RUN, PASSED, SKIP, SKIPPED, Record, git, records_folder
from stages import FRESH, RELEASE, SOAK, STAGE_SECONDS

RATIO: re.Pattern[str] = re.compile(r"^RATIO: (.*)", re.M)
STOP_SIGNALS: tuple[signal.Signals, ...] = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
# The time that a stage gets to stop its servers.
STOP_SECONDS: int = 20
# These would reduce a stage to some of its tests, or point it at programs that were not built from this tree.
IGNORED_VARIABLES: set[str] = {
    "MAKEFLAGS", "ONLY", "TEST_FILTER", "SEEDS", "PROXY_SEEDS", "ACCIDENT_SEEDS", "JOIN_SEEDS", "SCENES", "SECONDS", "MINUTES", "CHAOS_MINUTES",
    "SWIFT_ETCD", "SWIFT_ETCDCTL", "SWIFT_ETCDUTL", "EARLIER_ETCD", "EARLIER_RELEASE", "PROGRAMS"}
# The handler only records a signal. An exception could arrive just as a stage starts, and leave that stage running.
received_signals: list[int] = []


def stop(process: subprocess.Popen[bytes]) -> None:
    """Stops all processes of a stage. `make` may exit before its children have stopped their servers."""
    deadline = time.monotonic() + STOP_SECONDS
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGTERM)
        while time.monotonic() < deadline:
            time.sleep(0.1)
            process.poll()
            os.killpg(process.pid, 0)
        os.killpg(process.pid, signal.SIGKILL)


def run(record: Record, lock: int, deadline: float) -> None:
    """Runs a stage and records its result. The stage inherits the lock, so that no second run starts beside it if this process is killed."""
    began = time.monotonic()
    earlier = record.read()
    environment = {name: value for name, value in os.environ.items() if name not in IGNORED_VARIABLES}
    environment.update(PYTHONUNBUFFERED="1", STAGE_PROGRESS=str(record.progress.resolve()), SEED=str(random.randrange(10**6, 10**9)))
    # The stages test the programs that `make package` ships.
    environment["OPTIMIZED"] = "1"
    record.begin()
    with record.log.open("ab") as log:
        process = subprocess.Popen(record.stage.command, shell=True, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment,
                                   start_new_session=True, pass_fds=[lock])
    while process.poll() is None and not received_signals and time.monotonic() < min(began + STAGE_SECONDS, deadline):
        time.sleep(0.05)
    # Stopping the servers makes running tests fail, so only what the log says now counts.
    result = outcome(record, process.returncode, time.monotonic() - began) or earlier
    is_current = record.is_current
    record.write(*(result if is_current else earlier))
    if process.returncode is None:
        stop(process)
    if not is_current:
        record.progress.unlink(missing_ok=True)
        sys.exit("A file that the stage %s uses changed while it ran, so its result (%s) was not recorded." % (record.name, result[0]))


def outcome(record: Record, code: int | None, seconds: float) -> tuple[str, str] | None:
    """The result of a stage with this exit code, or None if the stage was cut short without a failure."""
    if failures := record.search(FAILURE):
        return FAILED, failures[0]
    if code is None:
        return (FAILED, "did not finish within %d s" % STAGE_SECONDS) if seconds >= STAGE_SECONDS else None
    if code:
        return FAILED, "exit code %d" % code
    skips = record.search(SKIP)
    return (SKIPPED, skips[0]) if skips else (PASSED, "%.0f s" % seconds)


def is_pending(record: Record) -> bool:
    return record.read()[0] in (NOT_RUN, SKIPPED)


def soak_order(names: list[str], repeats: bool) -> Iterator[Record]:
    """The stage that has waited longest comes first, so a series of short soaks reaches every stage, even while the source changes."""
    def records() -> Iterator[Record]:
        return (Record(name, SOAK[name]) for name in names)

    def is_repeatable(record: Record) -> bool:
        return record.name in FRESH and record.read()[0] == PASSED

    names = [record.name for record in sorted(records(), key=lambda record: record.last_run)]
    yield from (record for record in records() if is_pending(record) or is_repeatable(record))
    while repeats and (names := [record.name for record in records() if is_repeatable(record)]):
        yield from records()


def release_order(names: list[str]) -> Iterator[Record]:
    for name in names:
        if git("status", "--porcelain"):
            sys.exit("The release check tests a commit, but the working tree differs from it. Commit or stash your changes.")
        if is_pending(record := Record(name, RELEASE[name])):
            yield record


def run_all(records: Iterator[Record], seconds: float) -> None:
    with open(records_folder() / "lock", "w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            sys.exit("Another soak or release check, or a stage that it started, is still running. `fuser %s` lists the processes." % lock.name)
        deadline = time.monotonic() + seconds
        for record in records:
            print("%s: running; the output is in %s" % (record.name, record.log), flush=True)
            run(record, lock.fileno(), deadline)
            if received_signals or time.monotonic() >= deadline:
                return print("%s. Run the command again to continue." % ("Interrupted" if received_signals else "The time is up"))
            print("%s: %s (%s)" % (record.name, *record.read()), flush=True)


def report(records: list[Record]) -> set[str]:
    """Prints every stage, and returns the results that occur."""
    print()
    for record in records:
        result, detail = record.read()
        if result == NOT_RUN and record.progress.exists():
            detail = "%d scenarios have passed so far" % len(record.progress.read_text().splitlines())
        print(("  %-8s %-22s %s" % (result, record.name, detail)).rstrip())
        for line in record.search(RATIO) + ["see %s" % record.log] * (result == FAILED):
            print(" " * 34 + line)
    counts = collections.Counter(record.read()[0] for record in records)
    print("stages: " + ", ".join("%d %s" % (counts[result], result) for result in (PASSED, FAILED, SKIPPED, NOT_RUN)))
    return set(counts)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("subjects", nargs="*", metavar="SUBJECT", help="run only the stages named SUBJECT or SUBJECT-...")
    parser.add_argument("--soak", action="store_true", help="run the stages of the soak")
    parser.add_argument("--minutes", type=float, default=math.inf, help="stop after this time")
    parser.add_argument("--status", action="store_true", help="print the results without running anything")
    options = parser.parse_args()
    stages = SOAK if options.soak else RELEASE
    matches = {subject: [name for name in stages if (name + "-").startswith(subject + "-")] for subject in options.subjects or stages}
    if unknown := [subject for subject, found in matches.items() if not found]:
        parser.error("no stage is named %s. The stages are: %s" % (unknown[0], ", ".join(stages)))
    if not options.minutes > 0:
        parser.error("the number of minutes must be positive")
    names = [name for name in stages if any(name in found for found in matches.values())]
    os.chdir(Path(__file__).resolve().parents[2])
    for number in STOP_SIGNALS:
        # `nohup` must keep its effect.
        if number != signal.SIGHUP or signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, lambda received, _: received_signals.append(received))
    if not options.status:
        run_all(soak_order(names, repeats=options.minutes < math.inf) if options.soak else release_order(names), 60 * options.minutes)
    results = report([Record(name, stages[name]) for name in (names if options.soak else stages)])
    sys.exit(bool(received_signals) or (FAILED in results if options.soak else results != {PASSED}))


if __name__ == "__main__":
    main()
