"""A seeded fault test on real processes, in the manner of Jepsen. See docs/internals/chaos.md.

Without seeds, it runs the self-tests, which show that the checks can fail. Those named old_* guard against fixed bugs, and run only on request.
"""
import argparse
import itertools
import random
import time

from harness import plans, sample_histories
from harness.runner import Runner
from harness.self_tests import FIXED, PLANTED
from support.lib import Score, chosen


def seed_range(text):
    first, _, last = text.partition("-")
    if not (seeds := range(int(first), int(last or first) + 1)):
        raise ValueError(text)
    return seeds


def fresh_seeds(minutes):
    deadline = time.monotonic() + 60 * minutes
    return itertools.takewhile(lambda _: time.monotonic() < deadline, itertools.count(random.SystemRandom().randrange(10**9)))


def seeded_run(seed, steps):
    plan, arguments = plans.from_seed(seed), "--seed %d" % seed
    if steps:
        plan.steps, arguments = steps.split(","), arguments + " --steps " + steps
    return "seed %d" % seed, plan, arguments


def self_test(name):
    if name in FIXED:
        return name, FIXED[name], name
    plan, expected = PLANTED[name]
    return name, plan, name, expected


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("cases", nargs="*", help="self-tests, by name or part of a name")
    parser.add_argument("--list", action="store_true", help="print the names of the default self-tests")
    parser.add_argument("--seed", "--seeds", dest="seeds", type=seed_range, metavar="N|A-B", help="run these seeds")
    parser.add_argument("--minutes", type=float, help="start fresh seeds for this long")
    parser.add_argument("--jobs", type=int, default=1, help="the number of clusters that run side by side")
    parser.add_argument("--steps", help="comma-separated steps to run in place of the seed's own")
    return parser.parse_args()


def main():
    options, score = parse_options(), Score("chaos")
    runner = Runner(score)
    seeds = fresh_seeds(options.minutes) if options.minutes else options.seeds
    if options.list or options.cases or not seeds:
        names = chosen(["checkers", *PLANTED], ["--list"] if options.list else options.cases, FIXED)
        if "checkers" in names:
            sample_histories.check(score)
        runner.run_all((self_test(name) for name in names if name != "checkers"), options.jobs)
    runner.run_all((seeded_run(seed, options.steps) for seed in seeds or ()), options.jobs)
    print("cluster time: %.1f minutes" % (runner.cluster_seconds / 60))
    score.close()


if __name__ == "__main__":
    main()
