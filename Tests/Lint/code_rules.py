"""Which Swift features may be used where."""

import re

from source_tree import code, code_with, expect_more_than, lines_with


def program_sources(tree):
    """The sources without the client library, which is public and uses Foundation and async/await."""
    return [file for file in tree.sources if not file.is_client_library]


def server_sources(tree):
    tools = ("Sources/Member/Tools/", "Sources/Programs/etcdctl/", "Sources/Programs/etcdutl/")
    return [file for file in program_sources(tree) if not file.path.startswith(tools)]


def client_library(tree):
    return [file for file in tree.handwritten if file.is_client_library]


def check_foundation(tree):
    for file, number, _ in code_with(server_sources(tree), "import Foundation"):
        yield file.path, number, "only the tools and the client library may import Foundation"


def check_async(tree):
    for file, number, _ in code_with(server_sources(tree), " async ", "await "):
        yield file.path, number, "only the tools and the client library may use async/await: a member has one event loop"


def check_nothing_is_public(tree):
    for file, number, line in code_with(program_sources(tree), "public", "open"):
        if re.match(r"\s*(public|open)\s+(var|let|func|struct|class|enum|protocol|init|final|static|extension)", line):
            yield file.path, number, "only the client library is public: use `package`"


def check_forced_try_and_cast(tree):
    for file, number, _ in code_with(tree.sources, "try!", " as! "):
        yield file.path, number, "forced try or forced cast"


def check_implicitly_unwrapped_properties(tree):
    for file, number, line in code_with(tree.below(("Sources/Member/", "Sources/Proxy/", "Sources/Programs/"), ".swift"), "!"):
        if line.endswith("!") and "var " in line and "=" not in line:
            yield file.path, number, "implicitly unwrapped property: set it in the initializer"


def check_unchecked_sendable(tree):
    for file, number, _ in lines_with(tree.handwritten, "@unchecked Sendable"):
        if not any("//" in line for line in file.lines[max(0, number - 7):number + 7]):
            yield file.path, number, "@unchecked Sendable has no comment nearby that gives the reason"


def check_test_names(tree):
    for file in tree.swift:
        tests = [number for _, number, line in lines_with([file], "@Test") if line.lstrip(" ").startswith("@Test")]
        named = list(lines_with([file], "func `"))
        if len(named) < len(tests):
            yield file.path, tests[0], f"only {len(named)} of the {len(tests)} tests in this file are named by a sentence in backticks"


def check_client_library_imports(tree):
    files = client_library(tree)
    yield from expect_more_than(30, files, "Sources/Common", "files of the client library")
    for file, number, line in code_with(files, "import "):
        for module in re.findall(r"import (\w+)$", line):
            if module in ("Glibc", "Musl") or ("Etcd" in module and module != "EtcdClient"):
                yield file.path, number, f"the client library imports {module}, which is specific to Linux or to the server"


def check_client_library_documentation(tree):
    for file in client_library(tree):
        above = ""
        for number, line in enumerate(file.lines, 1):
            if "@discardableResult" in line:
                continue
            if "public " in code(line) and "import " not in line and "///" not in above:
                yield file.path, number, "public declaration without a documentation comment"
            above = line
