"""Runs the stages of the release check that have no result for the current commit, and prints the result of every stage.

A stage that has passed or failed never runs again for that commit. A stage that was interrupted, or that skipped a test, does.
The exit code is 0 only when all stages have passed.
"""
import argparse
import collections
import contextlib
import fcntl
import os
import re
import signal
import subprocess
import sys
import time
from pathlib import Path

from stages import STAGE_SECONDS, STAGES

PASSED, FAILED, SKIPPED, NOT_RUN = "passed", "failed", "skipped", "not run"
# How the conformance tests, the simulator, its mutants and the unit tests report a failure or a skipped test.
FAILURE: re.Pattern[str] = re.compile(r"^(?:FAIL|FINDING|MISSED|✘).*", re.M)
SKIP: re.Pattern[str] = re.compile(r"^(?:SKIPPED|➜).*", re.M)
STOP_SIGNALS: tuple[signal.Signals, ...] = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
# The time that a stage gets to stop its servers.
STOP_SECONDS: int = 20
# These would reduce a stage to some of its tests, or point it at programs that were not built from the commit.
IGNORED_VARIABLES: set[str] = {
    "MAKEFLAGS", "ONLY", "TEST_FILTER", "SEEDS", "PROXY_SEEDS", "ACCIDENT_SEEDS", "JOIN_SEEDS", "SCENES", "SECONDS", "MINUTES", "CHAOS_MINUTES",
    "SWIFT_ETCD", "SWIFT_ETCDCTL", "SWIFT_ETCDUTL", "EARLIER_ETCD", "PROGRAMS"}


def git(*words: str) -> str:
    done = subprocess.run(["git", *words], stdout=subprocess.PIPE, text=True)
    if done.returncode:
        sys.exit("The release check records its results by commit, so it needs a Git checkout.")
    return done.stdout.strip()


class Results:
    """The results and logs of one commit. They are kept in the Git directory, where `make clean` and `git clean` do not remove them."""

    def __init__(self) -> None:
        self.commit: str = git("rev-parse", "HEAD")
        self.folder: Path = Path(git("rev-parse", "--git-common-dir"), "release-check", self.commit)
        self.folder.mkdir(parents=True, exist_ok=True)

    def log(self, stage: str) -> Path:
        return self.folder / (stage + ".log")

    def read(self, stage: str) -> tuple[str, str]:
        """The result, and a detail for the report."""
        with contextlib.suppress(FileNotFoundError):
            result, _, detail = (self.folder / (stage + ".result")).read_text().partition("\n")
            return result, detail
        # A failure also counts if the check was stopped before the end of the stage.
        failure = self.search(stage, FAILURE)
        return (FAILED, failure) if failure else (NOT_RUN, "")

    def search(self, stage: str, pattern: re.Pattern[str]) -> str:
        found = pattern.search(self.log(stage).read_text(errors="replace")) if self.log(stage).exists() else None
        return found[0][:150] if found else ""

    def write(self, stage: str, result: str, detail: str) -> None:
        with open(self.folder / "new", "w") as file:
            file.write(result + "\n" + detail)
            file.flush()
            os.fsync(file.fileno())
        os.replace(file.name, self.folder / (stage + ".result"))

    def clear(self, stage: str) -> None:
        (self.folder / (stage + ".result")).unlink(missing_ok=True)
        self.log(stage).unlink(missing_ok=True)

    def require_unchanged_tree(self) -> None:
        if git("status", "--porcelain") or git("rev-parse", "HEAD") != self.commit:
            sys.exit("The working tree differs from commit %.8s, so no result can be recorded for it. Commit or stash your changes." % self.commit)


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


def run(stage: str, results: Results, lock: int) -> tuple[str, str]:
    """Runs a stage and returns its result. The stage inherits the lock, so that no second check starts beside it if this process is killed."""
    began = time.monotonic()
    environment = {name: value for name, value in os.environ.items() if name not in IGNORED_VARIABLES} | {"PYTHONUNBUFFERED": "1"}
    results.clear(stage)
    with results.log(stage).open("ab") as log:
        process = subprocess.Popen(STAGES[stage], shell=True, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment,
                                   start_new_session=True, pass_fds=[lock])
        try:
            code = process.wait(STAGE_SECONDS)
        except subprocess.TimeoutExpired:
            stop(process)
            return FAILED, "did not finish within %d s" % STAGE_SECONDS
        except KeyboardInterrupt:
            # Stopping the servers makes running tests fail, so only what the log says now counts.
            results.write(stage, *results.read(stage))
            stop(process)
            raise
    failure, skip = results.search(stage, FAILURE), results.search(stage, SKIP)
    if code or failure:
        return FAILED, failure or "exit code %d" % code
    return (SKIPPED, skip) if skip else (PASSED, "%.0f s" % (time.monotonic() - began))


def run_pending(stages: list[str], results: Results) -> None:
    with open(results.folder.parent / "lock", "w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            sys.exit("Another release check, or a stage that it started, is still running. `fuser %s` lists the processes." % lock.name)
        results.require_unchanged_tree()
        for stage in [stage for stage in stages if results.read(stage)[0] in (NOT_RUN, SKIPPED)]:
            print("%s: running; the output is in %s" % (stage, results.log(stage)), flush=True)
            result, detail = run(stage, results, lock.fileno())
            results.require_unchanged_tree()
            results.write(stage, result, detail)
            print("%s: %s (%s)" % (stage, result, detail), flush=True)


def report(results: Results) -> bool:
    """Prints every stage, and returns whether all have passed."""
    rows = {stage: results.read(stage) for stage in STAGES}
    print("\nRelease check of commit %.8s. The logs are in %s." % (results.commit, results.folder))
    for stage, (result, detail) in rows.items():
        print(("  %-8s %-22s %s" % (result, stage, detail)).rstrip())
    counts = collections.Counter(result for result, _ in rows.values())
    print("stages: " + ", ".join("%d %s" % (counts[result], result) for result in (PASSED, FAILED, SKIPPED, NOT_RUN)))
    return counts[PASSED] == len(STAGES)


def interrupt(*_: object) -> None:
    """Further signals are ignored, so that they cannot cut the cleanup short."""
    for number in STOP_SIGNALS:
        signal.signal(number, signal.SIG_IGN)
    raise KeyboardInterrupt


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("stages", nargs="*", metavar="STAGE", help="run only these stages")
    parser.add_argument("--status", action="store_true", help="print the results without running anything")
    options = parser.parse_args()
    if unknown := [stage for stage in options.stages if stage not in STAGES]:
        parser.error("no stage is named %s. The stages are: %s" % (unknown[0], ", ".join(STAGES)))
    os.chdir(Path(__file__).resolve().parents[2])
    results = Results()
    for number in STOP_SIGNALS:
        # `nohup` must keep its effect.
        if number != signal.SIGHUP or signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, interrupt)
    try:
        if not options.status:
            run_pending([stage for stage in STAGES if stage in (options.stages or STAGES)], results)
    except KeyboardInterrupt:
        print("Interrupted. Run `make release-check` again to continue.")
    sys.exit(0 if report(results) else 1)


if __name__ == "__main__":
    main()
