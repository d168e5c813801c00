"""How `make release-check` and `make soak` record and resume their stages, in a repository whose stages are short shell commands.

usage: release_stages.py [CASE ...]
"""
import fnmatch
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys

from support.lib import ROOT, Score, run, scratch, until

# A stage that blocks the first time that it runs.
BLOCKS_ONCE = "test -e ../blocked || { echo $$ > ../pid; touch ../blocked; exec sleep 120; }"
STAGES = """from types import SimpleNamespace as Stage
STAGE_SECONDS = %d
RELEASE = SOAK = {name: Stage(command=command, inputs=[".", ":!*.md"]) for name, command in %r.items()}
FRESH = %r
"""


class Repository:
    def __init__(self, stages, seconds=120, fresh=()):
        self.folder = pathlib.Path(scratch("release-check"))
        self.tree = self.folder / "tree"
        scripts = self.tree / "Tests/ReleaseCheck"
        scripts.mkdir(parents=True)
        self.command = [sys.executable, "-B", shutil.copy(ROOT + "/Tests/ReleaseCheck/release_check.py", scripts)]
        commands = {name: "echo %s >> ../ran; %s" % (name, command) for name, command in stages.items()}
        shutil.copy(ROOT + "/Tests/ReleaseCheck/records.py", scripts)
        (scripts / "stages.py").write_text(STAGES % (seconds, commands, fresh))
        self.git("init", "-q")
        self.commit()

    def git(self, *words):
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *words], cwd=self.tree, check=True)

    def commit(self, *new_files):
        for name in new_files:
            (self.tree / name).write_text(name)
        self.git("add", "-A")
        self.git("commit", "-q", "--allow-empty", "-m", "change")

    def check(self, *words, env=None):
        """The exit code, the stages that ran, and the reported result of each stage."""
        (self.folder / "ran").write_text("")
        code, out, _ = run([*self.command, *words], env=env)
        return code, (self.folder / "ran").read_text().split(), re.findall(r"^  (passed|failed|skipped|not run) ", out, re.M)

    def interrupt(self, number):
        """Sends a signal to a check that has reached `BLOCKS_ONCE`, and returns the process ID of that stage."""
        with subprocess.Popen(self.command, stdout=subprocess.DEVNULL) as process:
            assert until((self.folder / "blocked").exists)
            process.send_signal(number)
        return int((self.folder / "pid").read_text())


def resuming(score):
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        repository = Repository({"a": "true", "b": BLOCKS_ONCE, "c": "true"})
        stage = repository.interrupt(number)
        score.check("%s stops the stage" % number.name, not os.path.exists("/proc/%d" % stage))
        score.equal("the status runs nothing", repository.check("--status"), (1, [], ["passed", "not run", "not run"]))
        score.equal("the next check continues", repository.check(), (0, ["b", "c"], ["passed"] * 3))
    score.equal("a complete check runs nothing", repository.check(), (0, [], ["passed"] * 3))
    repository.commit("manual.md")
    score.equal("a file that no stage uses keeps the results", repository.check(), (0, [], ["passed"] * 3))
    repository.commit("source")
    score.equal("one stage of a new source is not a pass", repository.check("c"), (1, ["c"], ["not run", "not run", "passed"]))
    score.equal("an unknown stage is an error", repository.check("d"), (2, [], []))


def early_signal(score):
    """The stage sends the signal as its first action, and again while it is being stopped."""
    repository = Repository({"a": "trap 'kill $PPID; exit' TERM; echo $$ > ../pid; kill $PPID; sleep 120"})
    score.equal("the stage has no result", repository.check(), (1, ["a"], ["not run"]))
    score.check("and is stopped", not os.path.exists("/proc/%d" % int((repository.folder / "pid").read_text())))


def failing(score):
    repository = Repository({"a": "test -e ../tried || { touch ../tried; false; }", "b": "true"})
    score.equal("a failure does not stop later stages", repository.check(), (1, ["a", "b"], ["failed", "passed"]))
    repository.git("clean", "-qfdx")
    score.equal("a failed stage stays failed", repository.check("a"), (1, [], ["failed", "passed"]))
    score.equal("a stage that takes too long fails", Repository({"a": "exec sleep 120"}, seconds=1).check()[::2], (1, ["failed"]))
    repository = Repository({"a": "echo FAILED: a test; " + BLOCKS_ONCE})
    repository.interrupt(signal.SIGINT)
    score.equal("an interruption does not hide an earlier failure", repository.check(), (1, [], ["failed"]))
    repository = Repository({"a": "trap 'echo FAILED: a server is gone' TERM; (%s)" % BLOCKS_ONCE})
    repository.interrupt(signal.SIGINT)
    score.equal("a failure that the interruption caused does not count", repository.check(), (0, ["a"], ["passed"]))


def killed(score):
    repository = Repository({"a": "echo FAILED: a test; " + BLOCKS_ONCE, "b": "true"})
    stage = repository.interrupt(signal.SIGKILL)
    score.equal("no check starts beside the stage of a killed one", repository.check(), (1, [], []))
    os.kill(stage, signal.SIGKILL)
    subprocess.run(["flock", "--timeout", "40", repository.tree / ".git/release-check/lock", "true"], check=True)
    score.equal("the failure before the kill counts", repository.check(), (1, ["b"], ["failed", "passed"]))


def skipping(score):
    repository = Repository({"a": 'test -z "$ONLY" && { test -n "$PEER" || echo SKIPPED: no peer; }'})
    score.equal("a skipped stage is not a pass", repository.check(), (1, ["a"], ["skipped"]))
    score.equal("it runs again, with all its tests", repository.check(env={"PEER": "1", "ONLY": "watch"}), (0, ["a"], ["passed"]))


def changed_tree(score):
    repository = Repository({"a": "touch new"})
    score.equal("a change during a stage stops the check", repository.check(), (1, ["a"], []))
    score.equal("and records no pass", repository.check("--status"), (1, [], ["not run"]))
    score.equal("nothing runs in a changed tree", repository.check(), (1, [], []))


def soak(score):
    repository = Repository({"a": "true", "a-long": "true", "b": "false", "seeds": "true"}, fresh=["seeds"])
    (repository.tree / "source").write_text("not committed")
    score.equal("a subject selects its stages", repository.check("--soak", "a"), (0, ["a", "a-long"], ["passed"] * 2))
    score.equal("the next soak continues, and reports a failure", repository.check("--soak")[:2], (1, ["b", "seeds"]))
    score.equal("only fresh seeds run again", repository.check("--soak")[:2], (1, ["seeds"]))
    repository.commit()
    score.equal("the release check uses the soak's results", repository.check(), (1, [], ["passed", "passed", "failed", "passed"]))
    repository = Repository({"seeds": "test $(wc -l < ../ran) -lt 3"}, fresh=["seeds"])
    score.equal("with time left, they repeat until one fails", repository.check("--soak", "--minutes=10"), (1, ["seeds"] * 3, ["failed"]))
    repository = Repository({"a": "exec sleep 120", "b": BLOCKS_ONCE})
    score.equal("the end of the time is no failure", repository.check("--soak", "--minutes=0.01")[::2], (0, ["not run"] * 2))
    repository.command.append("--soak")
    repository.interrupt(signal.SIGINT)
    score.equal("a long stage does not starve the next", (repository.folder / "ran").read_text().split()[-1], "b")


def real_inputs(score):
    sys.path.insert(0, ROOT + "/Tests/ReleaseCheck")
    from stages import FOLDERS, RELEASE

    def users(path):
        return {name for name, stage in RELEASE.items() if any(spec == "." or fnmatch.fnmatch(path, spec + "*") for spec in stage.inputs)}
    score.equal("a guide concerns only the stages that read the manual", users("docs/tutorial.md"),
                {"test", "proof", "operations", "latest-go", "address-tools", "thread-tools"})
    score.check("a page that a support module reads counts too", "api" in users("docs/kubernetes.md"))
    score.equal("the source concerns every stage", users("Sources/Common/Core/Base/Base.swift"), set(RELEASE))
    score.equal("every folder has a stage", set(FOLDERS), {link.parent.name for link in pathlib.Path(ROOT, "Tests/Conformance").glob("*/support")})


Score("release_stages").run([resuming, early_signal, failing, killed, skipping, changed_tree, soak, real_inputs])
