"""Time and memory of one member at a tenth of the largest size and at the largest, beside the formulas of docs/sizing.md.

usage: growth.py [keys|leases|watchers|large_values ...]    needs 10 GB of disk
"""
import sys

from support import sizes

LARGEST = {sizes.keys: 10_000_000, sizes.leases: 1_000_000, sizes.watchers: 1_000_000, sizes.large_values: 2_900}

for kind, largest in LARGEST.items():
    if sys.argv[1:] and kind.__name__ not in sys.argv[1:]:
        continue
    smaller = {}
    for count in (largest // 10, largest):
        for step, seconds, used, bound in sizes.measure(kind, count):
            growth = "; time x %.1f, memory x %.1f" % (seconds / smaller[step][0], used / smaller[step][1]) if step in smaller else ""
            print("%10d %-12s %-20s %6.1f s %6d MiB, %s %d%s" % (
                count, kind.__name__, step, seconds, used // sizes.MIB, "within" if used <= bound else "OVER", bound // sizes.MIB, growth), flush=True)
            smaller[step] = seconds, used
