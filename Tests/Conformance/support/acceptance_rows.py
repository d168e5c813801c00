"""Finds the rows of the acceptance list that a test run did not cover.

A row is covered if its ID is in the name of a check that ran and passed. An ID in a comment, or in a case that was skipped, does not count.
"""
import re
import runpy
from collections.abc import Iterable
from pathlib import Path

CASES: Path = Path(__file__).resolve().parent.parent / "api" / "acceptance_cases"
OPTIONAL_TIER: str = "3"


def missing(names: Iterable[str]) -> list[str]:
    """The IDs that a complete run with these passed checks should have covered and did not."""
    covered: set[str] = rows_in("\n".join(names))
    return [row for row in required() if row not in covered]


def required() -> list[str]:
    """The rows that `make proof` must cover."""
    exceptions: dict[str, str] = runpy.run_path(str(CASES / "exceptions.py"))["EXCEPTIONS"]
    rows: list[list[str]] = [line.split() for line in (CASES / "rows.txt").read_text().splitlines() if line and line[0] != "#"]
    return [row for row, tier in rows if tier != OPTIONAL_TIER and row not in exceptions]


def rows_in(text: str) -> set[str]:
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
