"""The stages of the release check, in their order.

Each stage is a shell command that runs in the repository's root. It first builds what it needs, so it never tests the programs of another commit.
The longest builds also have stages of their own, which keeps the later ones short.
"""
from pathlib import Path

# A stage that takes longer fails. Split a stage that needs more than 20 minutes on two cores.
STAGE_SECONDS: int = 30 * 60
CHAOS_STAGES: int = 12
MUTANT_STAGES: int = 8
MUTANTS: list[str] = sorted(path.stem for path in (Path(__file__).resolve().parent.parent / "Simulate" / "Mutations").glob("*.patch"))
# Release 0.2.0, whose known bugs the chaos test must find.
OLDER_RELEASE: str = "export EARLIER_RELEASE=cb27cf38; "
NEEDS_LATEST_GO: str = ('test -x "$GO_ETCD_36" -a -x "$GO_ETCD_37" || '
                        '{ echo "SKIPPED: set GO_ETCD_36 and GO_ETCD_37 to the paths of Go etcd 3.6 and 3.7"; exit; }; ')
UPGRADES: list[str] = ["versions/upgrades.py build_tools", "run.py upgrades", "storage/backup_histories.py releases"]


def conformance(*scripts: str, targets: str = "peers build") -> str:
    """Makes the targets, and then runs these scripts of Tests/Conformance."""
    return " && ".join(["make " + targets] + ["/usr/bin/python3 Tests/Conformance/" + script for script in scripts])


def split(name: str, count: int, command: str) -> dict[str, str]:
    """Divides the scenarios of a command that ends with the arguments of run.py among several stages."""
    return {"%s-%d" % (name, part): "%s --part %d %d" % (command, part, count) for part in range(1, count + 1)}


def sanitizer_stages(kind: str) -> dict[str, str]:
    command = "%s && Tests/Sanitize/run.sh %s " % (conformance("versions/upgrades.py build"), kind)
    parts = {"build": "--build", "api": "api clients versions", "cluster": "cluster storage", "proxies": "proxies discovery",
             "tools": "tools operations chaos", "chaos": "--chaos"}
    return {"%s-%s" % (kind, part): command + arguments for part, arguments in parts.items()}


STAGES: dict[str, str] = {
    "lint": "make lint",
    "unit": "make peers unit",
    "conformance": "make peers conformance",
    "build": "make peers build simulators proof-inputs",
    "client": "make client",
    **split("proof", 2, conformance("run.py --proof", targets="peers build client-build proof-inputs")),
    "simulator": "make simulate",
    **split("extended", 2, conformance("run.py --extended", targets="peers build proof-inputs")),
    **split("budgets", 2, conformance("run.py --budgets")),
    "latest-go": NEEDS_LATEST_GO + conformance("run.py --latest-go", "versions/beside_36_and_37.py features", "run.py --budgets range_streams"),
    "last-release": conformance(*UPGRADES),
    "full-upgrade": conformance("versions/upgrades.py build_tools", "versions/full_upgrade.py"),
    "interfaces": conformance("versions/upgrades.py build_tools", "versions/release_interfaces.py"),
    "older-release": OLDER_RELEASE + conformance(*UPGRADES),
    "crashes": "make crash",
    "long-backups": conformance("storage/backups.py long"),
    "long-join": conformance("discovery/join.py ten_generations"),
    "long-client": conformance("clients/swift_client.py long long_go", targets="peers build client-build"),
    "client-partitions": conformance("clients/swift_partitions.py long", targets="peers build client-build"),
    # The library's tests use a debug build, and the optimizer has bugs of its own.
    "client-optimized": ("make peers build && swift build --package-path Tests/ClientLibrary -c release -debug-info-format none --product benchmark"
                         " && /usr/bin/python3 Tests/Benchmarks/swift_client.py"),
    "client-application": conformance("clients/swift_package.py long"),
    "end-to-end": conformance("versions/end_to_end.py"),
    **{"mutants-%d" % (part + 1): "make libraries && Tests/Simulate/mutants.sh " + " ".join(MUTANTS[part::MUTANT_STAGES]) for part in range(MUTANT_STAGES)},
    "no-mutant": "make libraries && Tests/Simulate/mutants.sh none",
    # The stage above has run the first 600 seeds.
    **{"join-simulator-%d" % part: "make simulators && SIMULATOR=simulate-join Tests/Simulate/run.sh --built --seeds " + seeds
       for part, seeds in enumerate(["601-2100", "2101-3600"], 1)},
    **sanitizer_stages("address"),
    **sanitizer_stages("thread"),
    "old-bugs-found": OLDER_RELEASE + conformance("versions/upgrades.py build_tools", "chaos/chaos.py old_ --jobs 2"),
    "old-bugs-fixed": "make chaos CHAOS='old_ --fixed --jobs 2'",
    # Beside the extended scenarios, a login can take longer than the timeout of the chaos clients.
    "chaos-seeds": "make chaos CHAOS='--seeds 16-17 --jobs 2'",
    **{"chaos-%d" % (part + 1): "make chaos CHAOS='--minutes 15 --jobs 2'" for part in range(CHAOS_STAGES)},
}
