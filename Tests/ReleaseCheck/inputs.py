"""Which files a stage uses, as Git pathspecs."""
import functools
import re
from pathlib import Path

CONFORMANCE: Path = Path(__file__).resolve().parent.parent / "Conformance"
EVERYTHING: list[str] = ["."]
BUILD: list[str] = ["Makefile", "Package.swift", "Sources"]
SIMULATORS: list[str] = BUILD + ["Tests/Simulate", "Tests/Support"]
HARNESS: list[str] = BUILD + ["configs", "packaging", "systemd", "Tests/Benchmarks/training.py", "Tests/Conformance/run.py", "Tests/Conformance/support"]
# What only the scripts of one folder use.
EXTRA: dict[str, list[str]] = {"clients": ["Tests/ClientLibrary"], "versions": ["Tests/Releases"], "operations": ["Tests/ReleaseCheck", "docs"]}


def scripts_in(*folders: str) -> list[str]:
    """The files that the conformance scripts in these folders use."""
    return HARNESS + [path for folder in folders for path in ["Tests/Conformance/" + folder, *EXTRA.get(folder, []), *pages_of(folder)]]


@functools.cache
def pages_of(folder: str) -> list[str]:
    """Some scripts run or check what the manual says. These are the pages whose path is a string in a script, or in a module that it imports."""
    files = list((CONFORMANCE / folder).glob("*.py"))
    pages: set[str] = set()
    for file in files:
        text = file.read_text()
        pages.update("*" + name for name in re.findall(r'"(?:[\w.]+/)*([\w*-]+\.md)["#]', text))
        imported = re.findall(r"\w+", " ".join(re.findall(r"from support(\.\w+| import .*)", text)))
        files += [path for path in {CONFORMANCE / "support" / (name + ".py") for name in imported} if path.exists() and path not in files]
    return sorted(pages)
