"""The size and the names of top-level types."""

import re
from collections import namedtuple

from source_tree import expect_more_than

# Most classes have fewer than fifteen.
MAX_STORED_PROPERTIES = 20
DECLARATION = re.compile(r"(?:(?:package|private|final|indirect) +)*(class|struct|enum|protocol) +([^ :<{(]+)")

Declaration = namedtuple("Declaration", "kind name is_package")


def declaration(line):
    """The top-level type that the line declares, or None."""
    match = DECLARATION.match(line)
    return match and Declaration(match[1], match[2], line.startswith("package "))


def is_stored_property(line):
    words = line.split()
    keyword = next((index for index, word in enumerate(words) if word in ("let", "var")), None)
    if keyword is None or {"static", "func", "init", "//", "///", "case", "if", "guard"}.intersection(words[:keyword]):
        return False
    # A computed property has a body and no value.
    body = next((index for index, word in enumerate(words) if word.startswith("{")), None)
    return body is None or "=" in words[:body] or "didSet" in words[body:] or "willSet" in words[body:]


def check_class_size(tree):
    for file in tree.handwritten:
        name = None
        count = 0
        has_reason = False
        for number, line in enumerate(file.lines, 1):
            if declared := declaration(line):
                name = declared.name if declared.kind == "class" and not has_reason else None
                count = 0
            has_reason = line.startswith("///") and (has_reason or "Many properties:" in line)
            if name and line.startswith("  ") and not line.startswith("   ") and is_stored_property(line):
                count += 1
                if count == MAX_STORED_PROPERTIES + 1:
                    yield file.path, number, f"{name} has over {MAX_STORED_PROPERTIES} stored properties: split it, or explain in `/// Many properties:`"


def check_shadowed_types(tree):
    """A module's own type hides an imported type of the same name, and the compiler does not warn."""
    visible = {}
    types = []
    for module in tree.modules:
        files = [file for file in tree.files_of(module.name) if not file.is_generated]
        imports = {name for file in files for name in file.imports}
        for file in files:
            for number, line in enumerate(file.lines, 1):
                if declared := declaration(line):
                    types.append((file.path, number, declared.name, imports))
                    if declared.is_package:
                        visible.setdefault(module.name, set()).add(declared.name)
    yield from expect_more_than(15, visible, "Sources", "modules with package types")
    for path, number, name, imports in types:
        for other in imports:
            if name in visible.get(other, ()):
                yield path, number, f"{name} shadows a type of the imported module {other}"
