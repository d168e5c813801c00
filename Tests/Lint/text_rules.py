"""File length, whitespace and vocabulary."""

import re

from source_tree import lines_with

MAX_LINES = 700
# These words and paths are split so that this file passes its own rules.
UNFINISHED_MARKERS = ["TO" + "DO", "FIX" + "ME", "X" + "XX", "HA" + "CK"]
MACHINE_PATHS = ["/wo" + "rk/", "/tmp/" + "w/", "/ho" + "me/[a-z]", "/ro" + "ot/", "/Us" + "ers/"]
STANDARD_TERMS = {
    "roster": "membership",
    "contender": "waiter",
    "tether": "unowned reference",
    " dice": "random number generator",
    "desk": "dispatcher, scheduler or pool",
    "errand": "task",
    "who asks": "the caller",
    "struct Question": "request",
    "struct Answer": "reply",
    "engine.front": "first part or downstream",
}


def check_file_length(tree):
    for file in tree.handwritten:
        if len(file.lines) > MAX_LINES:
            yield file.path, MAX_LINES, f"a file must be shorter than {MAX_LINES} lines"


def check_whitespace(tree):
    for file in tree.swift:
        if not file.text.endswith("\n") or file.text.endswith("\n\n"):
            yield file.path, file.line_at(len(file.text) - 1), "the file must end with exactly one line feed"
    for file, number, _ in lines_with(tree.sources, "\t"):
        yield file.path, number, "tab character"


def check_unfinished_work(tree):
    for marker in UNFINISHED_MARKERS:
        for file, number, line in lines_with(tree.files, marker):
            if re.search(rf"\b{marker}\b", line):
                yield file.path, number, f"{marker} marks unfinished work"


def check_machine_paths(tree):
    for pattern in MACHINE_PATHS:
        folder = pattern.partition("[")[0]
        for file, number, line in lines_with(tree.files, folder):
            if re.search(r"""(^|[\s"'`(=:])""" + pattern, line):
                yield file.path, number, f"a path below {folder} is specific to one machine"


def check_terms(tree):
    for word, better in STANDARD_TERMS.items():
        capitalized = " ".join(part.capitalize() for part in word.split(" "))
        for file, number, _ in lines_with(tree.sources, *{word, capitalized, word.title()}):
            yield file.path, number, f'instead of "{word.strip()}", use {better}'
