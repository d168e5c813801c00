"""What deployment.py and headline.py share: alternating rounds, their medians, and Markdown tables."""
import collections
import statistics
import sys
import time
from typing import NamedTuple


class Result(NamedTuple):
    cpu_us: float
    p99_ms: float
    # None if the client sets the rate.
    rate: float | None
    resident_mib: float | None = None


HEADINGS = {"cpu_us": "CPU µs", "p99_ms": "p99 ms", "rate": "requests/s", "resident_mib": "resident MiB"}


def cpu_seconds(members):
    """The sum of their user and system time, including threads that have exited. /proc/PID/stat would round it to 10 ms."""
    # The clock ID that clock_getcpuclockid(3) returns on Linux. Python does not expose that function.
    return sum(time.clock_gettime(~member.process.pid << 3 | 2) for member in members)


def medians(programs, rounds, run_round):
    """Returns {workload: {server: Result}}. `programs` has each server's path, and `run_round(path)` yields (workload, Result)."""
    runs = collections.defaultdict(lambda: {server: [] for server in programs})
    order = collections.deque(programs)
    for number in range(rounds):
        for server in order:
            for title, result in run_round(programs[server]):
                print(f"Round {number + 1}, {server}: {title}: {figure(result.cpu_us)} CPU µs", file=sys.stderr)
                runs[title][server].append(result)
        order.rotate()
    return {title: {server: median(results) for server, results in row.items()} for title, row in runs.items()}


def median(results):
    return Result(*(None if None in values else statistics.median(values) for values in zip(*results, strict=True)))


def figure(value):
    return "–" if value is None else f"{value:,.{0 if value >= 100 else 1 if value >= 10 else 2}f}"


def mean_ratio(rows, field, server):
    pairs = [(getattr(row[server], field), getattr(row["Go"], field)) for row in rows.values()]
    ratios = [value / go for value, go in pairs if go is not None]
    return statistics.geometric_mean(ratios) if ratios else None


def table(rows, *fields):
    """These fields of the result of `medians`, in Markdown. One server must be named "Go"."""
    columns = [(field, server) for field in fields for server in next(iter(rows.values()))]
    lines = [["Workload", *(f"{server}, {HEADINGS[field]}" for field, server in columns)],
             *([title, *(figure(getattr(row[server], field)) for field, server in columns)] for title, row in rows.items()),
             ["Geometric mean, relative to Go", *(figure(mean_ratio(rows, field, server)) for field, server in columns)]]
    head, *body = ("| " + " | ".join(cells) + " |" for cells in lines)
    return "\n".join([head, "|---|" + "--:|" * len(columns), *body])
