"""`make mutants` applies the simulator's mutation patches, but is slow. This rule shows after each change whether they still apply."""

from collections import namedtuple

from source_tree import expect_more_than

FOLDER = "Tests/Simulate/Mutations/"

Hunk = namedtuple("Hunk", "line_number target expected_lines")


def check_mutations_apply(tree):
    patches = tree.below(FOLDER, ".patch")
    yield from expect_more_than(30, patches, FOLDER, "patches")
    for patch in patches:
        for hunk in hunks(patch):
            target = tree.by_path.get(hunk.target)
            if target is None or "".join(hunk.expected_lines) not in target.text:
                yield patch.path, hunk.line_number, f"the hunk does not apply to {hunk.target}"


def hunks(patch):
    found = []
    target = ""
    for number, line in enumerate(patch.text.rstrip("\n").split("\n"), 1):
        if line.startswith("--- a/"):
            target = line.removeprefix("--- a/")
        elif line.startswith("@@"):
            found.append(Hunk(number, target, []))
        elif found and not line.startswith("+"):
            found[-1].expected_lines.append(line[1:] + "\n")
    return found
