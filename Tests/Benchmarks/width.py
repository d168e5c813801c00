"""The cost of every feature through every interface, at a usual size N and at 10 N, beside Go etcd where Go has the feature.

Each row measures one process, either a server or a tool. Figures are medians over the rounds, and Go runs at 10 N only.

  CPU      user and system time, so that a busy machine matters little
  memory   the peak of anonymous memory; for a server, its growth during the row
  stall    the most CPU time that the server's main thread spent while one small read of another client was waiting. The reads are 20 ms
           apart, so the figure can be that much too low. For Go, it is the time of all threads, limited to the wait itself.

A row is flagged `stall` above 25 ms. From 50 ms of CPU time on, it is flagged `go` if it needs more than half of Go's, and `growth` if 10 N
costs more than 20 times N. One round of all groups takes about six minutes of CPU time.

SWIFT_ETCD names our server, and NEWER_ETCD that of Go, by default Debian's 3.5. The tools must be beside them. The v2 rows are compared
with Go etcd 3.4, and the group `fleet` with nginx if it is installed. With PROFILE_ROW=TEXT, the rows at 10 N whose name contains TEXT run
under `perf record`.
"""
import argparse
import os
import statistics
import sys

from features import clusters, members, proxies, tools, v2  # noqa: F401 (importing them registers their groups)
from features.lab import GROUPS, Lab
from features.limits import limits
from support.lib import GO, NEWER, OURS

STALL_SECONDS = 0.025
NOISE_SECONDS = 0.05
HEAD = "| Row | N | CPU ms, N | 10 N | Go | Of Go's | Growth | MiB | Go | Stall ms | Go | Flags |\n|---" + "|--:" * 10 + "|---|"


def run_round(name):
    """Returns {row: {column: figures}}."""
    body, size, go = GROUPS[name]
    results, runs = {}, [("small", OURS, size), ("large", OURS, size * 10)]
    if go:
        runs.append(("go", GO if go == "v2" else NEWER, size * 10))
    for column, program, n in runs:
        with Lab(os.path.dirname(program), column, results) as lab:
            try:
                body(lab, n)
            except Exception as error:
                lab.note(f"{name}: setup", 0, failure=repr(error))
    return results


def median(rounds):
    """A failure in any round stands."""
    figures = {field: [each[field] for each in rounds if each[field] is not None] for field in ("cpu", "memory", "stall")}
    return {field: statistics.median(values) if values else None for field, values in figures.items()} | {
        "failure": next((each["failure"] for each in rounds if each["failure"]), None)}


def line(name, size, columns):
    small, large, go = (columns.get(each) for each in ("small", "large", "go"))

    def shown(result, field, factor=1000): return "" if not result or result[field] is None else f"{result[field] * factor:.0f}"
    flags = [f"{each} failed: {result['failure']}" for each, result in columns.items() if result["failure"]]
    ratio = large["cpu"] / go["cpu"] if large and go and go["cpu"] and not go["failure"] else 0
    growth = large["cpu"] / small["cpu"] if large and small and small["cpu"] else 0
    if large and large["cpu"] >= NOISE_SECONDS:
        flags += ["go"] * (ratio > 0.5) + ["growth"] * (growth > 20)
    if large and (large["stall"] or 0) > STALL_SECONDS:
        flags.append("stall")
    cells = [name, f"{size:,}", shown(small, "cpu"), shown(large, "cpu"), shown(go, "cpu"), f"{ratio:.2f}" if ratio else "",
             f"{growth:.1f}" if growth else "", shown(large, "memory", 1), shown(go, "memory", 1), shown(large, "stall"), shown(go, "stall"),
             ", ".join(flags).replace("\n", " ")]
    return "| " + " | ".join(cells) + " |"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--group", choices=[*GROUPS, "limits"], action="append", help="by default all")
    arguments = parser.parse_args()
    names, has_failed = arguments.group or [*GROUPS, "limits"], False
    print(HEAD)
    for name in filter(GROUPS.__contains__, names):
        rows = {}
        for _ in range(arguments.rounds):
            for row, columns in run_round(name).items():
                for column, figures in columns.items():
                    rows.setdefault(row, {}).setdefault(column, []).append(figures)
                    has_failed = has_failed or column != "go" and bool(figures["failure"])
        for row, columns in rows.items():
            print(line(row, GROUPS[name][1], {column: median(rounds) for column, rounds in columns.items()}), flush=True)
    if "limits" in names:
        limits(os.path.dirname(OURS))
    sys.exit("a row has failed" if has_failed else 0)


if __name__ == "__main__":
    main()
