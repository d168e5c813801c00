"""The named limits, which each module declares in its Limits.swift."""

import re

from source_tree import expect_more_than, lines_with


def limit_files(tree):
    return [file for file in tree.sources if file.name.startswith(("Limits.", "Limits+"))]


def declared_limits(file):
    """Yields the line number and the full name of each limit."""
    group = None
    for number, line in enumerate(file.lines, 1):
        if match := re.match(r"(?:extension Limits\.|  (?:package )?enum )(\w+)", line):
            group = match[1]
        elif match := re.search(r"static var (\w+)", line):
            yield number, f"Limits.{group}.{match[1]}"


def check_limits_are_used(tree):
    files = limit_files(tree)
    yield from expect_more_than(30, files, "Sources", "files of limits")
    uses = "\n".join(line for _, _, line in lines_with(tree.sources, "Limits."))
    for file in files:
        for number, name in declared_limits(file):
            if name not in uses:
                yield file.path, number, f"{name} is not used"


def check_limits_are_computed(tree):
    for file, number, _ in lines_with(limit_files(tree), "static let "):
        yield file.path, number, "use a computed property: changing a stored constant rebuilds every module that imports this one"


def check_limits_have_reasons(tree):
    for file, number, _ in lines_with(limit_files(tree), "static var "):
        above = file.lines[number - 2] if number > 1 else ""
        # Consecutive limits may share a comment.
        if "///" not in above and "static var " not in above:
            yield file.path, number, "the limit has no comment that gives its reason"
