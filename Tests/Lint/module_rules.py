"""Module boundaries: what each module may import and use."""

from itertools import takewhile

from source_tree import code_with, expect_more_than, lines_with

# The folders of Sources. A module imports only from its own folder and from earlier ones.
LAYERS = [
    "Common/Core", "Common/Wire", "Common/Settings", "Common/Config", "Common/Network", "Common/Observability", "Common/Lifecycle",
    "Discovery",
    "Member/Storage", "Member/State", "Member/Operations", "Member/Consensus", "Member/Services", "Member/Monitoring", "Member/Interfaces",
    "Member/Replication", "Member/API", "Member/Startup", "Member/Server", "Member/Tools",
    "Proxy/Connections", "Proxy/Policy", "Proxy/Answers", "Proxy/Tenancy", "Proxy/Pipeline", "Proxy/TCPGateway", "Proxy/ProxyServer",
    "Programs"]
FORBIDDEN_IMPORTS = {"Base": ["Platform"], "Services": ["Raft", "Replica"], "MemberServices": ["Raft", "Peers", "Bootstrap"], "Peers": ["MemberServices"]}
MAX_MODULE_LINES = 8000
LMDB_FOLDER = "Sources/Member/Storage/LMDB/"
C_LIBRARY_FOLDERS = {
    "CEtcdLibevent": ["Sources/Common/Network/Event/"],
    "CEtcdOpenSSL": ["Sources/Common/Network/TLS/", "Sources/Member/Storage/Backend/Exchange/"],
    "CEtcdLibcurl": ["Sources/Common/Network/Fetch/"],
    "CEtcdExpat": ["Sources/Member/Operations/Backup/S3/"],
    "CEtcdLMDB": [LMDB_FOLDER],
    "CEtcdLibyaml": ["Sources/Common/Config/"],
    "CEtcdCrypt": ["Sources/Member/API/Crypt/"],
    "CEtcdZlib": ["Sources/Common/Network/Compression/"],
}
# Bytes and values in, values out.
PURE_MODULES = ["Base", "Wire", "Diagnosis", "HTTP", "Console", "Raft", "V2Tree", "Watchers", "MVCC", "StateMachine", "Replica",
                "Mirror", "Join", "StartPlan", "Times"]
IMPURE_CALLS = [
    "clock_gettime", "gettimeofday", "cshim_monotonic_now", "cshim_realtime_now", "ContinuousClock",
    "SystemRandomNumberGenerator", ".random(in:", ".randomElement()", ".shuffled()",
    "getenv(", "fopen(", "cshim_open", "socket(", "usleep(",
]


def check_modules_are_found(tree):
    yield from expect_more_than(200, tree.sources, "Sources", "Swift files")
    yield from expect_more_than(30, tree.modules, "Package.swift", "modules")
    for module in tree.modules:
        if not tree.files_of(module.name):
            yield module.folder, 1, f"found no files of the module {module.name}"


def check_module_size(tree):
    for module in tree.modules:
        count = sum(file.text.count("\n") for file in tree.files_of(module.name) if not file.is_generated)
        if count > MAX_MODULE_LINES:
            yield module.folder, 1, f"{module.name} has {count} hand-written lines: split a module that exceeds {MAX_MODULE_LINES}"


def check_imports_are_recognized(tree):
    if not {"Base", "Client"} <= {name for file in tree.files_of("Forwarding") for name in file.imports}:
        yield "Tests/Lint/source_tree.py", 1, "imports are not recognized: Forwarding should import Base and Client"


def forbid_imports(tree, module_name, others, reason):
    for file in tree.files_of(module_name):
        for other, number in file.imports.items():
            if other in others:
                yield file.path, number, f"{module_name} must not import {other}: {reason}"


def check_import_direction(tree):
    ranks = {}
    for module in tree.modules:
        rank = next((rank for rank, layer in enumerate(LAYERS) if f"{module.folder}/".startswith(f"Sources/{layer}/")), None)
        if rank is None:
            yield module.folder, 1, f"{module.name} is in none of the layers that Tests/Lint/module_rules.py lists"
        else:
            ranks[module.name] = rank
    for name, rank in ranks.items():
        later = [other for other in ranks if ranks[other] > rank]
        yield from forbid_imports(tree, name, later, f"it is in a higher layer than {LAYERS[rank]}")


def check_paths(tree):
    for module in tree.modules:
        names = module.folder.split("/")
        if len(set(names)) < len(names):
            yield module.folder, 1, "the path repeats a name"
    for folder in {file.path.rpartition("/")[0] for file in tree.below("Tests/Unit/", ".swift")} - {"Tests/Unit/Fuzz"}:
        if not (tree.root / folder.replace("Tests/Unit", "Sources")).is_dir():
            yield folder, 1, "unit tests have the path of their folder in Sources"


def check_forbidden_imports(tree):
    for name, others in FORBIDDEN_IMPORTS.items():
        yield from forbid_imports(tree, name, others, "see ARCHITECTURE.md")


def check_pure_modules(tree):
    for name in PURE_MODULES:
        yield from forbid_imports(tree, name, ["Platform"], "a pure module has no threads")
        for call in IMPURE_CALLS:
            for file, number, _ in code_with(tree.files_of(name), call):
                yield file.path, number, f"`{call}` in {name}: a pure module uses no clock, random numbers or I/O"


def check_c_libraries(tree):
    for library, folders in C_LIBRARY_FOLDERS.items():
        for file, number, line in code_with(tree.sources, f"import {library}"):
            if line.endswith(f"import {library}") and not file.path.startswith(tuple(folders)):
                yield file.path, number, f"{library} may be imported only in {' and '.join(folders)}"


def check_lmdb_is_contained(tree):
    mentions = list(lines_with(tree.below("Sources/"), "LMDB"))
    yield from expect_more_than(0, mentions, LMDB_FOLDER, "mentions of LMDB")
    for file, number, _ in mentions:
        if not file.path.startswith(LMDB_FOLDER) and file.name != "StoreFiles.swift":
            yield file.path, number, f"LMDB may be named only in {LMDB_FOLDER}, and where the engine is chosen"


def check_module_comments(tree):
    for module in tree.libraries:
        file = next((file for file in tree.files_of(module.name) if file.name == f"{module.name}.swift"), None)
        if file is None:
            yield module.folder, 1, f"there is no {module.name}.swift that describes the module"
            continue
        start = next((index for index, line in enumerate(file.lines) if line.startswith(f"// {module.name}: ")), None)
        if start is None:
            yield file.path, 1, f"no comment begins with `// {module.name}: `"
        elif len(list(takewhile(lambda line: line.startswith("//"), file.lines[start:]))) < 3:
            yield file.path, start + 1, "the module comment needs at least three lines: its purpose, what it may import and what it never does"
