"""Starts trials and reports their results."""
import dataclasses
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import threading

from harness.plans import LAST_RELEASE
from support import originals
from support.lib import run_all, started

TRIAL_SECONDS = 1500
LOG_LINES = 20


class Trial:
    """The outcome of running a plan with trial.py."""

    def __init__(self, plan):
        self.plan, self.folder = plan, pathlib.Path(tempfile.mkdtemp(prefix="etcd-chaos-%d-" % plan.seed))
        with open(self.folder / "timeline.txt", "w") as log:
            self.process = subprocess.Popen([sys.executable, "-B", "-m", "harness.trial", json.dumps(dataclasses.asdict(plan)), self.folder],
                                            stdout=log, stderr=log, env=trial_environment())
        started(self)
        try:
            self.process.wait(TRIAL_SECONDS)
            result = json.loads((self.folder / "result.json").read_text())
        except (subprocess.TimeoutExpired, FileNotFoundError):
            self.kill()
            result = dict(violations=[("harness", "no result, exit code %d" % self.process.returncode)], operations=0, seconds=0)
        self.findings = ["%s: %s" % (check, text) for check, text in result["violations"]]
        self.timeline = (self.folder / "timeline.txt").read_text(errors="replace").splitlines()
        self.operations, self.seconds = result["operations"], result["seconds"]

    def kill(self):
        """SIGTERM lets the trial stop its own processes."""
        self.process.terminate()
        self.process.wait()

    def report(self, arguments):
        lines = [finding[:2500] for finding in self.findings or ["nothing was found"]] + ["configuration: %s" % self.plan, "--- timeline", *self.timeline]
        for log in sorted(self.folder.glob("*.log")):
            lines += ["--- end of %s" % log, *("| " + line[:300] for line in log.read_text(errors="replace").splitlines()[-LOG_LINES:])]
        return "".join("\n   " + line for line in [*lines, "repeat with: %s %s %s" % (sys.executable, sys.argv[0], arguments)])


def trial_environment():
    # gRPC's fork handlers wait for the calls of other threads, and the children only exec.
    return dict(os.environ, PYTHONPATH=pathlib.Path(__file__).parent.parent, GRPC_ENABLE_FORK_SUPPORT="0")


def missing_program(plan):
    if plan.first_binary == LAST_RELEASE and not os.path.exists(LAST_RELEASE):
        return "the last release is missing; run versions/upgrades.py build"
    if plan.go_member or plan.from_go or "restore_with_two_tools" in plan.steps:
        try:
            originals.fetched()
        except originals.Missing as missing:
            return str(missing).replace("\n", " ")


class Runner:
    def __init__(self, score):
        self.score, self.cluster_seconds, self.lock = score, 0, threading.Lock()

    def run(self, name, plan, arguments, expected=None):
        """A trial passes if it finds nothing or, in a self-test, if a finding begins with one of the `expected` texts."""
        if reason := missing_program(plan):
            return print("SKIPPED: %s: %s" % (name, reason), flush=True)
        trial = Trial(plan)
        caught = [finding for finding in trial.findings if finding.startswith(expected or ())]
        with self.lock:
            self.cluster_seconds += trial.seconds
            if self.score.check(name + (" is caught" if expected else ""), caught if expected else not trial.findings, trial.report(arguments)):
                print("(%s took %.0f s, %d operations: %s)" % (name, trial.seconds, trial.operations, caught[0][:200] if caught else plan), flush=True)
                shutil.rmtree(trial.folder)

    def run_all(self, runs, jobs):
        """`runs` is an iterator of arguments for `run`."""
        def take():
            with self.lock:
                # After a signal, nobody would stop another trial.
                return next(runs, None) if threading.main_thread().is_alive() else None

        def work():
            try:
                for arguments in iter(take, None):
                    self.run(*arguments)
            except Exception as error:
                self.score.check("a job ran to its end", False, repr(error))
        threads = [threading.Thread(target=work, daemon=True) for _ in range(jobs)]
        run_all(threads)
