"""The simulator draws every flag of the servers, or says why it does not. See docs/internals/simulation.md."""

import re

from source_tree import expect_more_than

UNDRAWN = "Tests/Simulate/UndrawnFlags.txt"


def check_flags_are_drawn(tree):
    manual = tree.file("docs/flags.md")
    flags = {match[1]: manual.line_at(match.start()) for match in re.finditer(r"^\| `--([\w-]+)`", manual.text, re.MULTILINE)}
    yield from expect_more_than(200, flags, manual.path, "flags")
    sources = "".join(file.text for folder in ("Plan", "Hosts") for file in tree.below(f"Tests/Simulate/{folder}/", ".swift"))
    names = set(re.findall(r'"(?:--)?([\w-]+)"', sources))
    drawn = {flag for flag in flags if flag in names or flag.removeprefix("experimental-") in names}
    listed = dict(undrawn_flags(tree.file(UNDRAWN)))
    for flag, number in flags.items():
        if flag not in drawn and flag not in listed:
            yield manual.path, number, f"the simulator does not draw --{flag}, and {UNDRAWN} gives no reason"
    for flag, number in listed.items():
        if flag in drawn or flag not in flags:
            yield UNDRAWN, number, f"--{flag} is drawn, or does not exist"


def undrawn_flags(file):
    """Each flag with its line. A flag counts only in a paragraph that begins with a reason."""
    has_reason = False
    for number, line in enumerate(file.lines, 1):
        if line.startswith("#") or not line.strip():
            has_reason = line.startswith("#")
        elif has_reason:
            yield from ((flag, number) for flag in line.split())
