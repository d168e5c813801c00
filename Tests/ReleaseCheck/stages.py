"""The stages of the soak and of the release check, in their order.

Each stage is a shell command that runs in the repository's root. It first builds what it needs, so it never tests outdated programs.
"""
from pathlib import Path
from typing import NamedTuple

from inputs import EVERYTHING, SIMULATORS, scripts_in


class Stage(NamedTuple):
    command: str
    # Git pathspecs. A result is valid while the command and these files are unchanged.
    inputs: list[str]


# A stage that takes longer is stuck, and fails.
STAGE_SECONDS: int = 2 * 60 * 60
MUTANT_STAGES: int = 8
MUTANTS: list[str] = sorted(path.stem for path in (Path(__file__).resolve().parent.parent / "Simulate" / "Mutations").glob("*.patch"))
FOLDERS: list[str] = ["proxies", "discovery", "cluster", "storage", "api", "clients", "tools", "operations", "versions", "chaos", "costs"]
NEEDS_LATEST_GO: str = ('test -x "$GO_ETCD_36" -a -x "$GO_ETCD_37" || '
                        '{ echo "SKIPPED: set GO_ETCD_36 and GO_ETCD_37 to the paths of Go etcd 3.6 and 3.7"; exit; }; ')
STATIC: str = "export SWIFT_ETCD=$PWD/.build-static/amd64/etcd SWIFT_ETCDCTL=$PWD/.build-static/amd64/etcdctl; "
# The runner sets this variable, so that an interrupted stage continues with the scenarios that have not passed.
RESUME: str = 'run.py --resume "$STAGE_PROGRESS" '


def conformance(*scripts: str, targets: str = "", folders: tuple[str, ...] | list[str] = (), first: str = "") -> Stage:
    """Makes the targets, and then runs these scripts of Tests/Conformance. `folders` are those from which run.py takes its scenarios."""
    commands = ["make peers build " + targets] + ["/usr/bin/python3 Tests/Conformance/" + script for script in scripts]
    return Stage(first + " && ".join(commands), scripts_in(*folders, *(script.split("/")[0] for script in scripts if "/" in script)))


def scenarios(folder: str) -> Stage:
    targets = {"clients": "client-build", "operations": "proof-inputs static arm64", "api": "", "tools": "", "costs": ""}
    return conformance(RESUME + "--soak " + folder, targets=targets.get(folder, "last-release"), folders=[folder])


def sanitizer(kind: str) -> dict[str, Stage]:
    parts = {"api": "api clients versions", "cluster": "cluster storage", "proxies": "proxies discovery", "tools": "tools operations chaos",
             "chaos": "--chaos"}
    return {"%s-%s" % (kind, part): Stage("make peers build last-release && Tests/Sanitize/run.sh %s %s" % (kind, arguments),
                                          scripts_in(*arguments.lstrip("-").split()) + ["Tests/Sanitize"]) for part, arguments in parts.items()}


# CI's tests include the linters and the commands in the manual, so they use every file.
CI: dict[str, Stage] = {"test": Stage("make docs test", EVERYTHING), "proof": Stage("make proof", EVERYTHING)}

SCENARIOS: dict[str, Stage] = {
    **{folder: scenarios(folder) for folder in FOLDERS},
    # The other stages preload libraries, so they need the package's programs. Those of the archive have the same object files.
    "static": conformance(RESUME + "--proof acceptance auth readonly http_proxy grpc_proxy crashes", targets="static",
                          folders=["api", "proxies", "storage"], first=STATIC),
    "latest-go": conformance(RESUME + "--latest-go", "versions/beside_36_and_37.py features", folders=["api", "operations"], first=NEEDS_LATEST_GO),
}

UPGRADE: dict[str, Stage] = {
    "upgrade": conformance("versions/full_upgrade.py", targets="last-release"),
    "upgrade-interfaces": conformance("versions/release_interfaces.py", targets="last-release"),
}

SANITIZERS: dict[str, Stage] = sanitizer("address") | sanitizer("thread")

# It reports ratios, and enforces none.
SPEED: dict[str, Stage] = {
    "speed": Stage('make peers build && /usr/bin/python3 Tests/Conformance/api/range_streams.py cost && '
                   'env ${GO_ETCD_37:+"GO_ETCD=$GO_ETCD_37"} /usr/bin/python3 Tests/Benchmarks/bench.py --ratios three_members',
                   scripts_in("api") + ["Tests/Benchmarks"]),
}

# Every run of these tries something new, so a soak repeats them while it has time.
FRESH: dict[str, Stage] = {
    "simulator-fresh": Stage("make simulate SECONDS=180 PROXY_SEEDS=$SEED-$((SEED + 99)) ACCIDENT_SEEDS=$SEED-$((SEED + 19)) "
                             "JOIN_SEEDS=$SEED-$((SEED + 29))", SIMULATORS),
    "chaos-fresh": conformance("chaos/chaos.py --minutes 10 --jobs 2", targets="last-release"),
    "fuzz": Stage("make peers fuzz SECONDS_PER_FUZZ=20", scripts_in("clients") + ["Tests/Fuzz", "Tests/Support", ":!Tests/Fuzz/corpus"]),
    "overload": conformance("run.py --proof --overload", targets="client-build proof-inputs", folders=FOLDERS),
}

LONG: dict[str, Stage] = {
    "simulator": Stage("make simulate", SIMULATORS),
    **{"mutants-%d" % (part + 1): Stage("make libraries && Tests/Simulate/mutants.sh " + " ".join(MUTANTS[part::MUTANT_STAGES]), SIMULATORS)
       for part in range(MUTANT_STAGES)},
    "mutants-none": Stage("make libraries && Tests/Simulate/mutants.sh none", SIMULATORS),
    "budgets": conformance(RESUME + "--budgets", folders=FOLDERS),
    "storage-crashes": Stage("make peers crash", scripts_in("storage")),
    "storage-backups": conformance("storage/backups.py long"),
    "discovery-join": conformance("discovery/join.py ten_generations"),
    "clients-kills": conformance("clients/swift_client.py long long_go", targets="client-build"),
    "clients-partitions": conformance("clients/swift_partitions.py long", targets="client-build"),
    # The library's tests use a debug build, and the optimizer has bugs of its own.
    "clients-optimized": Stage("make peers build && swift build --package-path Tests/ClientLibrary -c release -debug-info-format none --product benchmark"
                               " && /usr/bin/python3 Tests/Benchmarks/swift_client.py", scripts_in("clients") + ["Tests/Benchmarks"]),
    "clients-application": conformance("clients/swift_package.py long"),
    "versions-end-to-end": conformance("versions/end_to_end.py"),
    "chaos-old-bugs": conformance("chaos/chaos.py old_ --jobs 2"),
    # Beside other scenarios, a login can take longer than the timeout of the chaos clients.
    "chaos-seeds": conformance("chaos/chaos.py --seeds 16-17 --jobs 2", targets="last-release"),
}

RELEASE: dict[str, Stage] = CI | SCENARIOS | UPGRADE | SANITIZERS | SPEED
SOAK: dict[str, Stage] = SCENARIOS | FRESH | UPGRADE | LONG | SANITIZERS
