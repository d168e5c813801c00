"""The verdicts of `run.py` itself, on a suite that has one stand-in script.

usage: runner.py [case ...]
"""
import pathlib
import shutil
import sys

from support.lib import HERE, Score, run, scratch

PASSES = 'print("stand_in: 30 passed, 0 failed")'


def output(script, uncovered=(), arguments=(), ci="", quick=("stand_in",)):
    """The runner's exit code and output."""
    root = pathlib.Path(scratch("suite"))
    files = {"cases/stand_in.py": script,
             "support/originals.py": "",
             "support/acceptance_rows.py": "def missing(names): return %r" % list(uncovered),
             "support/tiers.py": "QUICK = PROOF = %r" % list(quick),
             "support/suites.py": "WHOLE = ['stand_in']\nALONE = BUDGETS = LONG = SPLIT = CLIENT = UNSANITIZED = []\n"
                                  "EXTENDED = HEAVY = LATEST_GO = WAITING_BUDGETS = []"}
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    code, out, err = run([sys.executable, shutil.copy(HERE + "/../run.py", root), *arguments], timeout=120, env={"CI": ci})
    return code, out + err


def verdict(script, uncovered=(), arguments=(), ci="", quick=("stand_in",)):
    code, text = output(script, uncovered, arguments, ci, quick)
    return code, text.splitlines()[-1]


def passing(score):
    score.equal("scenarios are counted, not their checks", verdict(PASSES), (0, "scenarios: 1 passed, 0 failed, 0 skipped"))
    score.equal("a skipped scenario has not passed", verdict('print("SKIPPED: no peer")'), (0, "scenarios: 0 passed, 0 failed, 1 skipped"))


def failing(score):
    scripts = {
        "fails only the first time": 'import os; print("stand_in: 1 passed, %d failed" % (not os.path.exists("ran"))); open("ran", "w")',
        "reports no check": 'print("stand_in: 0 passed, 0 failed")',
        "prints nothing": "",
        "crashes after its checks": PASSES + "; raise SystemExit(3)"}
    for name, script in scripts.items():
        score.equal("a scenario that %s fails the run" % name, verdict(script), (1, "scenarios: 0 passed, 1 failed, 0 skipped"))
    summary = output("raise OSError('no port')")[1].partition("slowest: ")[2]
    score.check("the summary repeats an exception", "OSError: no port" in summary, summary)
    score.equal("an acceptance row without a check fails the run", verdict(PASSES, ["some row"], ["--proof"])[0], 1)
    score.equal("a word that selects nothing fails the run", verdict("", arguments=["-k", "typo"]), (1, "FAILED: no scenario matches"))


def skipping_in_ci(score):
    for name, script in (("scenario", 'print("SKIPPED: no peer")'), ("check", 'print("SKIPPED: no peer"); ' + PASSES)):
        score.equal("a skipped %s fails in CI" % name, verdict(script, ci="true"), (1, "scenarios: 0 passed, 1 failed, 0 skipped"))


def tiers(score):
    score.equal("the soak runs exactly what CI does not", [verdict(PASSES, arguments=["--soak"], quick=quick)[1] for quick in ([], ["stand_in"])],
                ["scenarios: 1 passed, 0 failed, 0 skipped", "FAILED: no scenario matches"])


def resuming(score):
    arguments = ["--resume", scratch("progress")]
    runs = [verdict(script, arguments=arguments)[1][11:29] for script in ("", 'print("SKIPPED: no peer"); ' + PASSES, PASSES, "")]
    score.equal("only a complete pass is not repeated", runs, ["0 passed, 1 failed", "1 passed, 0 failed", "1 passed, 0 failed", "0 passed, 0 failed"])


Score("runner").run([passing, failing, skipping_in_ci, tiers, resuming])
