"""The files and modules of the package, read once for all rules. They are found without Git, so that an unpacked archive can be checked too."""

import os
import re
from collections import namedtuple
from functools import cached_property
from pathlib import Path

Module = namedtuple("Module", "name folder is_program")


class MissingFile(Exception):
    """A rule needs a file that does not exist. The argument is its path."""


class File:
    def __init__(self, path, text):
        self.path = path  # relative to the package root
        self.text = text
        self.name = path.rpartition("/")[2]
        self.is_generated = "/Generated/" in path
        self.is_client_library = path.startswith("Sources/Common/SwiftClient/")

    @cached_property
    def lines(self):
        return self.text.split("\n")

    @cached_property
    def imports(self):
        """The line number of each imported module, by its name in Package.swift."""
        return {re.sub("Etcd(Internal)?", "", line.removeprefix("import ")): number
                for number, line in enumerate(self.lines[:40], 1) if line.startswith("import ")}

    def line_at(self, offset):
        return self.text.count("\n", 0, offset) + 1


class Tree:
    def __init__(self, root):
        self.root = root
        self.files = sorted(text_files(root), key=lambda file: file.path)
        self.by_path = {file.path: file for file in self.files}
        self.swift = self.below("", ".swift")
        self.sources = self.below("Sources/", ".swift")
        self.handwritten = [file for file in self.sources if not file.is_generated]

    def file(self, path):
        if path not in self.by_path:
            raise MissingFile(path)
        return self.by_path[path]

    def below(self, prefix, suffix=""):
        return [file for file in self.files if file.path.startswith(prefix) and file.path.endswith(suffix)]

    def source_named(self, name):
        return next((file for file in self.sources if file.name == name), None)

    @cached_property
    def modules(self):
        declarations = re.findall(r'\b(module|program)\(\s*"([\w/]+)"', self.file("Package.swift").text)
        return [Module(path.rpartition("/")[2], f"Sources/{path}", kind == "program") for kind, path in declarations]

    @property
    def libraries(self):
        return [module for module in self.modules if not module.is_program]

    def files_of(self, module_name):
        return self._files_by_module.get(module_name, [])

    @cached_property
    def _files_by_module(self):
        # A module's folder may be inside that of another.
        innermost_first = sorted(self.modules, key=lambda module: -len(module.folder))
        groups = {}
        for file in self.sources:
            owner = next((module.name for module in innermost_first if file.path.startswith(module.folder + "/")), None)
            groups.setdefault(owner, []).append(file)
        return groups


def is_skipped(name):
    """Build products, downloads, data directories and the inputs of the fuzzers."""
    return (name in {"corpus", "bin", "dist", ".originals", "Package.resolved", ".git", "__pycache__"}
            or name.startswith(".build") or name.endswith((".etcd", ".proxy")))


def text_files(root):
    for folder, folders, names in os.walk(root):
        folders[:] = [name for name in folders if not is_skipped(name)]
        for name in names:
            path = Path(folder, name)
            if is_skipped(name) or not path.is_file():
                continue
            try:
                yield File(path.relative_to(root).as_posix(), path.read_bytes().decode())
            except (OSError, UnicodeDecodeError):
                continue


def code(line):
    """The line without its comment."""
    return line.partition("//")[0]


def lines_with(files, *words):
    """Yields (file, line number, line) for each line that contains one of the words."""
    for file in files:
        for word in words:
            if word in file.text:
                yield from ((file, number, line) for number, line in enumerate(file.lines, 1) if word in line)


def code_with(files, *words):
    """Like `lines_with`, but without comments."""
    for file, number, line in lines_with(files, *words):
        if any(word in code(line) for word in words):
            yield file, number, code(line)


def expect_more_than(count, found, path, what):
    """Keeps a rule from passing because it no longer finds what it checks, for example after a rename."""
    if len(found) <= count:
        yield path, 1, f"found {len(found)} {what}, expected more than {count}: update the rule in Tests/Lint if they have moved"
