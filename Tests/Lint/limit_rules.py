"""The named limits in the module Base."""

import re

from source_tree import expect_more_than, lines_with


def base_files(tree, prefix):
    return [file for file in tree.files_of("Base") if file.name.startswith(prefix)]


def check_limits_are_used(tree):
    files = base_files(tree, "Limits+")
    yield from expect_more_than(0, files, "Sources/Common/Core/Base", "files of limits")
    uses = "\n".join(line for _, _, line in lines_with(tree.sources, "Limits."))
    for file, number, line in lines_with(files, "static var "):
        group = file.name.removeprefix("Limits+").removesuffix(".swift")
        for name in re.findall("static var ([a-zA-Z0-9]+)", line):
            if f"Limits.{group}.{name}" not in uses:
                yield file.path, number, f"Limits.{group}.{name} is not used"


def check_limits_are_computed(tree):
    for file, number, _ in lines_with(base_files(tree, "Limits+"), "static let "):
        yield file.path, number, "use a computed property: changing a stored constant rebuilds every module"


def check_limits_have_reasons(tree):
    for file, number, _ in lines_with(base_files(tree, "Limits"), "static var "):
        above = file.lines[number - 2] if number > 1 else ""
        # Consecutive limits may share a comment.
        if "///" not in above and "static var " not in above:
            yield file.path, number, "the limit has no comment that gives its reason"
