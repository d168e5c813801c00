"""Each assignment is a statement of its own. Lines that release 0.5.0 already had are left alone."""

import re
import subprocess
from collections.abc import Iterator

from source_tree import File, Tree

OLDER_RELEASE: str = "fd6171af"
STATEMENT_START: str = r"(?:^|[{:;]|\bin)[ ]*"
LIST: str = r"\(((?:[^()]|\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*\))*)\)"
TUPLES: re.Pattern[str] = re.compile(rf"{STATEMENT_START}(?P<statement>(?:(?:let|var) )?{LIST}(?:: {LIST})? =\s+{LIST})(?= *(?:[}};]|$))", re.M)
RETURNS: re.Pattern[str] = re.compile(r"\b(?P<statement>return (?:[\w.$?!]|\[[^\]\n]*\])+ (?:[-+*/|&^]|&[-+]|<<|>>)?=\s)")


def older_lines(tree: Tree) -> set[str] | None:
    """None in an archive or a shallow clone, where new lines cannot be told from old ones."""
    try:
        found = subprocess.run(["git", "-C", tree.root, "grep", "-hE", r"\) =( |$)|return .*=( |$)", OLDER_RELEASE, "--", "*.swift"],
                               capture_output=True, text=True, check=True)
    except (OSError, subprocess.CalledProcessError):
        return None
    return {line.strip() for line in found.stdout.split("\n")}


def is_exchange(targets: str, values: str) -> bool:
    """A value reads one of the targets, as in a swap, so the order of separate statements would matter."""
    return any(re.search(rf"(?<![\w.]){re.escape(target.strip())}(?![\w:])", values) for target in targets.split(","))


def packed_assignments(file: File) -> Iterator[tuple[re.Match[str], str]]:
    for match in TUPLES.finditer(file.text):
        is_tuple_type = re.match(r"\s*\w+:", match[2])
        is_declaration = not match["statement"].startswith("(")
        if "," in match[2] and "," in match[4] and not is_tuple_type and (is_declaration or not is_exchange(match[2], match[4])):
            yield match, "write unrelated assignments on separate lines, not as one tuple"
    for match in RETURNS.finditer(file.text):
        yield match, "do not return an assignment: assign first, and then return"


def check_assignments(tree: Tree) -> Iterator[tuple[str, int, str]]:
    older = older_lines(tree)
    if older is None:
        return
    for file in tree.swift:
        for match, message in packed_assignments(file):
            first, last = file.line_at(match.start("statement")), file.line_at(match.end() - 1)
            operator = next(line for line in file.lines[first - 1:last] if "=" in line)
            if not file.is_generated and operator.strip() not in older and not operator.lstrip().startswith("//"):
                yield file.path, first, message
