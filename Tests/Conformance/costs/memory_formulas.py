"""A member needs no more memory than docs/sizing.md says. `Tests/Benchmarks/growth.py` tries larger sizes."""
from support import sizes
from support.lib import Score


def formulas(score):
    for kind, count in ((sizes.keys, 1_000_000), (sizes.leases, 100_000), (sizes.watchers, 200_000), (sizes.large_values, 200)):
        for step, _, used, bound in sizes.measure(kind, count):
            score.check("%d %s: %s" % (count, kind.__name__, step), used <= bound, "%d MiB instead of %d" % (used // sizes.MIB, bound // sizes.MIB))


Score("memory_formulas").run([formulas])
