"""Pointers stay in the unsafe core. See ARCHITECTURE.md.

The compiler enforces this in the modules with strict memory safety, unless an expression is marked `unsafe`. These rules refuse that
keyword, and cover the modules that call the C library with paths.
"""

import re

from source_tree import code

POINTERS = re.compile(
    r"\b(?:with)?Unsafe\w+|\bUnmanaged\b|\bOpaquePointer\b|\bunsafe(?:BitCast|Downcast|Load|Uninitialized|Address|Mutable)\w*"
    r"|\bunsafelyUnwrapped\b|\(unsafe\)|(?<![\w.])(?<!case )unsafe [\w(]"
    r"|@(?:un)?safe\b|\[unchecked:|\buncheckedBounds:|\b_overrideLifetime\b|\bwithUTF8\b|\bwithCString\b|\bcString:|\.(?:baseAddress|pointee|pointer|utf8Start)\b"
    r"|\b(?:memcpy|memmove|memcmp|memchr|memset|malloc|strdup)\(")

# Wrappers of C libraries that are single files of another module. They read the operator's files, the machine, or an object store.
WRAPPERS = [
    "Common/Config/YAML.swift", "Common/Config/ThisHost.swift", "Common/Config/ConfigInput+Process.swift",
    "Member/Operations/Backup/S3/XMLTreeBuilder.swift"]


def core_folders(tree):
    return re.findall(r'"(\w+)"', re.search(r"isUnsafeCore = isAmong\((.*?)\)", tree.file("Package.swift").text, re.DOTALL)[1])


def check_no_pointers_outside_the_core(tree):
    core = set(core_folders(tree))
    wrappers = [tree.file("Sources/" + path) for path in WRAPPERS]
    for file in tree.sources:
        if file.is_client_library or file in wrappers or not core.isdisjoint(file.path.split("/")):
            continue
        for number, line in enumerate(file.lines, 1):
            if match := POINTERS.search(re.sub(r'"[^"]*"', '""', code(line))):
                yield file.path, number, f"`{match[0]}` belongs in the unsafe core: use `ByteSpan`, `FixedWriter` or a checked reference"


def check_core_states_its_invariants(tree):
    core = set(core_folders(tree))
    for module in tree.modules:
        if core.isdisjoint(module.folder.split("/")):
            continue
        file = tree.file(f"{module.folder.rstrip('/')}/{module.name}.swift")
        if not re.search(r"unsafe core.*Invariants?:", file.text, re.DOTALL):
            yield file.path, 1, "a module of the unsafe core says so, and then states its invariants"
