"""The results and logs of the stages. They are kept in the Git directory, where `make clean` and `git clean` do not remove them."""
import contextlib
import hashlib
import os
import re
import subprocess
import sys
from pathlib import Path

from stages import Stage

PASSED, FAILED, SKIPPED, NOT_RUN = "passed", "failed", "skipped", "not run"
# How the conformance tests, the simulator, its mutants and the unit tests report a failure or a skipped test.
FAILURE: re.Pattern[str] = re.compile(r"^(?:FAIL|FINDING|MISSED|✘).*", re.M)
SKIP: re.Pattern[str] = re.compile(r"^(?:SKIPPED|➜).*", re.M)


def git(*words: str) -> str:
    # A session of its own keeps Ctrl-C from killing Git while a result is being recorded.
    done = subprocess.run(["git", *words], stdout=subprocess.PIPE, text=True, start_new_session=True)
    if done.returncode:
        sys.exit("The soak and the release check keep their results in the Git directory, so they need a Git checkout.")
    return done.stdout.strip()


def records_folder() -> Path:
    folder = Path(git("rev-parse", "--git-common-dir"), "release-check")
    folder.mkdir(exist_ok=True)
    return folder


def fingerprint(stage: Stage) -> str:
    """Identifies the command and the present content of the files that it uses, whether or not they are committed."""
    digest = hashlib.sha256(stage.command.encode())
    for name in sorted(set(git("ls-files", "-z", "--cached", "--others", "--exclude-standard", "--", *stage.inputs).split("\0"))):
        if os.path.isfile(name):
            content = Path(name).read_bytes()
            digest.update(repr((name, os.access(name, os.X_OK), len(content))).encode() + content)
    return digest.hexdigest()[:12]


class Record:
    """What is known about a stage with the files as they are now."""

    def __init__(self, name: str, stage: Stage) -> None:
        self.name: str = name
        self.stage: Stage = stage
        self.folder: Path = records_folder() / name / fingerprint(stage)
        self.log: Path = self.folder / "log"
        self.progress: Path = self.folder / "passed-scenarios"

    @property
    def is_current(self) -> bool:
        return self.folder.name == fingerprint(self.stage)

    @property
    def last_run(self) -> float:
        """When the stage last ran, with any version of its files; 0 if it never has."""
        return max((log.stat().st_mtime for log in self.folder.parent.glob("*/log")), default=0)

    def read(self) -> tuple[str, str]:
        """The result, and a detail for the report."""
        with contextlib.suppress(FileNotFoundError):
            result, _, detail = (self.folder / "result").read_text().partition("\n")
            return result, detail
        # A failure also counts if the run was stopped before the end of the stage.
        failures = self.search(FAILURE)
        return (FAILED, failures[0]) if failures else (NOT_RUN, "")

    def search(self, pattern: re.Pattern[str]) -> list[str]:
        return [line[:150] for line in pattern.findall(self.log.read_text(errors="replace"))] if self.log.exists() else []

    def write(self, result: str, detail: str) -> None:
        with open(self.folder / "new", "w") as file:
            file.write(result + "\n" + detail)
            file.flush()
            os.fsync(file.fileno())
        os.replace(file.name, self.folder / "result")

    def begin(self) -> None:
        self.folder.mkdir(parents=True, exist_ok=True)
        self.log.write_bytes(b"")
        (self.folder / "result").unlink(missing_ok=True)
