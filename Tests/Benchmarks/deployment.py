"""etcd-swift beside Go etcd in a production setup: the first tables of docs/performance.md, and their chart.

Three members use mutual TLS on every link. Clients authenticate by certificate, and send their requests to all members. Each round starts
a fresh cluster of each server, in rotating order, and runs the workloads on it one after another. Any failed request fails the run.

Figures are medians over the rounds. CPU time is the sum over the members. Resident memory is that of the largest member after the
workload, so it also depends on the earlier workloads.

GO_ETCD and SWIFT_ETCD name the servers. BENCHMARK_TOOL names etcd's `benchmark` program, by default the one beside GO_ETCD.
Needs python3-grpcio, python3-cryptography and an otherwise idle machine.
"""
import argparse
import contextlib
import os
import re
import shutil
import sys
import time
from pathlib import Path
from typing import NamedTuple

from comparison import Result, cpu_seconds, figure, medians, table
from kubernetes_mix import UPDATES_PER_SECOND, KubernetesMix, create
from support.certified import User, shown, start_members
from support.lib import GO, OURS, ends_of_logs, run

TOOL = os.environ.get("BENCHMARK_TOOL", os.path.join(os.path.dirname(GO), "benchmark"))
# Members commit their stores after they have responded. That work belongs to the workload that caused it.
AFTERMATH_SECONDS = 0.2
PERMISSION_DENIED = 7


class Deployment:
    """A running cluster with the keys that the workloads read, and a client of each member. `stack` removes it."""

    def __init__(self, program, stack):
        self.members = start_members(*[[program, "--peer-client-cert-auth", "--log-level=error"]] * 3)
        for member in self.members:
            stack.callback(shutil.rmtree, next(word.partition("=")[2] for word in member.process.args if word.startswith("--data-dir=")))
            stack.callback(member.kill)
        self.clients = [stack.enter_context(contextlib.closing(User(member, "root"))) for member in self.members]
        root = self.clients[0]
        root.call("Auth/UserAdd", name="root", options={"no_password": True})
        root.call("Auth/UserGrantRole", user="root", role="root")
        root.call("Auth/AuthEnable")
        with contextlib.closing(User(self.members[0], "stranger")) as stranger:
            assert stranger.verdict("KV/Range", key=b"/one")[0] == PERMISSION_DENIED, "authentication is not enforced"
        create(root, [b"/one", *(b"/list/%03d" % number for number in range(500))])

    def revision(self):
        """Also waits until every member has applied all acknowledged writes."""
        return max(client.call("KV/Range", key=b"/one").header.revision for client in self.clients)

    def settled_cpu_seconds(self):
        self.revision()
        time.sleep(AFTERMATH_SECONDS)
        return cpu_seconds(self.members)

    def cost(self, work):
        """What `work` returns, and the members' CPU time for it in microseconds."""
        before = self.settled_cpu_seconds()
        return work(), (self.settled_cpu_seconds() - before) * 1e6

    def resident_mib(self):
        return max(member.resident() for member in self.members)


class ToolWorkload(NamedTuple):
    title: str
    arguments: str
    count: int
    # Requests per second, or 0 for as many as possible.
    fixed_rate: int = 0

    def measure(self, deployment):
        endpoints = ",".join("https://" + member.endpoint for member in deployment.members)
        command = [TOOL, f"--endpoints={endpoints}", *shown("root"), "--precise", *self.arguments.split(), f"--total={self.count}", f"--rate={self.fixed_rate}"]
        revision = deployment.revision()
        (code, out, err), cpu_us = deployment.cost(lambda: run(command, timeout=180))
        # The tool exits with 0 after failed requests, and only logs those that its client has retried.
        assert code == 0 and "Error distribution" not in out and "retrying of unary invoker failed" not in err, f"{self.title}:\n{out}{err[-2000:]}"
        written = deployment.revision() - revision
        assert written == (self.count if self.arguments.startswith("put") else 0), f"{self.title}: {written} writes were applied"
        rate, p99 = (float(re.search(pattern, out)[1]) for pattern in (r"Requests/sec:\s+(\S+)", r" 99% in (\S+) secs"))
        assert rate > 0.9 * self.fixed_rate, f"{self.title}: only {rate:.0f} requests/s were sustained. Is the machine idle?"
        return Result(cpu_us / self.count, p99 * 1000, None if self.fixed_rate else rate, deployment.resident_mib())


class MixWorkload(NamedTuple):
    title: str

    def measure(self, deployment):
        mix = KubernetesMix(deployment.clients)
        (count, p99_ms), cpu_us = deployment.cost(mix.run)
        mix.verify()
        return Result(cpu_us / count, p99_ms, None, deployment.resident_mib())


MANY = "--conns=10 --clients=100"
PUT = "put --val-size=2000 --key-space-size=100000"
WORKLOADS = {
    # First, because it would otherwise compact the history of the other workloads.
    "kubernetes": MixWorkload(f"Kubernetes mix, {UPDATES_PER_SECOND} updates/s"),
    "single-put": ToolWorkload("Put 2 kB, 1 client", PUT, 1000),
    "put": ToolWorkload("Put 2 kB, 100 clients", f"{PUT} {MANY}", 10000),
    "paced-put": ToolWorkload("Put 2 kB, 500 requests/s", f"{PUT} {MANY}", 2000, fixed_rate=500),
    "large-put": ToolWorkload("Put 50 kB, 100 clients", f"put --val-size=50000 --key-space-size=1000 {MANY}", 1000),
    "get": ToolWorkload("Get 2 kB, 100 clients", f"range /one {MANY}", 15000),
    "list": ToolWorkload("List of 500 × 2 kB, 10 clients", "range /list/ /list0 --conns=3 --clients=10", 300),
}


def run_round(program, workloads):
    # Otherwise the disk would still be busy with what the previous cluster has left.
    os.sync()
    with contextlib.ExitStack() as stack:
        try:
            deployment = Deployment(program, stack)
            for workload in workloads:
                yield workload.title, workload.measure(deployment)
        except Exception:
            print(f"FAILED with {program}\n{ends_of_logs({})}", file=sys.stderr)
            raise


def chart(rows, go_name):
    """Each workload has its own scale, because a list costs many times more than a get."""
    colors, height = ("#8c959f", "#d9480f"), 70 + 40 * len(rows)
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="760" height="{height}" font-family="sans-serif" font-size="13">',
             '<rect width="100%" height="100%" fill="white"/>',
             '<text x="250" y="24" text-anchor="end" font-weight="bold">CPU time per request</text>',
             f'<text x="380" y="{height - 12}" text-anchor="middle" font-size="12" fill="#57606a">'
             'Sum over three members with mutual TLS. Shorter is better. Each workload has its own scale.</text>']
    for x, name, color in zip((260, 400), (go_name, "etcd-swift"), colors, strict=True):
        parts.append(f'<rect x="{x}" y="13" width="13" height="13" fill="{color}"/><text x="{x + 18}" y="24">{name}</text>')
    for number, (title, row) in enumerate(rows.items()):
        top, costs = 44 + 40 * number, (row["Go"].cpu_us, row["Swift"].cpu_us)
        parts.append(f'<text x="250" y="{top + 19}" text-anchor="end">{title}</text>')
        for y, cost, color in zip((top, top + 15), costs, colors, strict=True):
            width = 420 * cost / max(costs)
            parts.append(f'<rect x="260" y="{y}" width="{width:.1f}" height="14" fill="{color}"/>'
                         f'<text x="{265 + width:.0f}" y="{y + 12}">{figure(cost)} µs</text>')
    return "\n".join([*parts, "</svg>\n"])


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--workload", choices=WORKLOADS, action="append", help="may be repeated (default: all)")
    parser.add_argument("--rounds", type=int, default=3, help="(default: 3)")
    parser.add_argument("--earlier", metavar="ETCD", help="also measure this release build of an earlier etcd-swift")
    parser.add_argument("--chart", type=Path, metavar="FILE.svg", help="write the chart of CPU time to this file")
    options = parser.parse_args()
    options.workloads = [workload for name, workload in WORKLOADS.items() if name in (options.workload or WORKLOADS)]
    options.programs = {"Go": GO, "Swift": OURS} | ({"Earlier": options.earlier} if options.earlier else {})
    if options.rounds < 1:
        parser.error("--rounds must be positive")
    if options.chart and not options.chart.parent.is_dir():
        parser.error(f"{options.chart.parent} is not a directory")
    for program in options.programs.values():
        if not shutil.which(program):
            parser.error(f"{program} is not an executable file")
    if any(isinstance(workload, ToolWorkload) for workload in options.workloads) and not shutil.which(TOOL):
        parser.error(f"etcd's benchmark tool is not at {TOOL}. Run `go build ./tools/benchmark` in a checkout of Go etcd 3.7, "
                     "and set BENCHMARK_TOOL to the program's path. Only `--workload kubernetes` runs without it.")
    return options


def main():
    options = parse_options()
    go_name = "Go etcd " + run([GO, "--version"])[1].split()[2]
    rows = medians(options.programs, options.rounds, lambda program: run_round(program, options.workloads))
    print(f"Beside {go_name}:", table(rows, "cpu_us", "rate"), table(rows, "p99_ms", "resident_mib"), sep="\n\n")
    if options.chart:
        options.chart.write_text(chart(rows, go_name), encoding="utf-8")


if __name__ == "__main__":
    main()
