"""Evaluates the shipped alerting rules on real scrapes."""
import json
import os
import re

from support.lib import ROOT, run, scratch

RULES = os.path.join(ROOT, "configs", "prometheus", "alerts.yml")
# Alerts about the machine that runs the test.
UNRELATED = {"etcdDiskNearlyFull", "etcdDiskLowSpace", "etcdClocksDiffer"}


def firing(*pages):
    """The names of the alerts that fire if these bodies of /metrics stay as they are for 12 minutes."""
    with open(RULES) as rules:
        names = set(re.findall(r"etcd_\w+", rules.read())) | {"up"}
    series = [{"series": '%s{job="etcd",instance="%d",%s}' % (name, number, labels), "values": value + "x12"}
              for number, page in enumerate(pages)
              for name, labels, value in re.findall(r"(?m)^(\w+)(?:\{(.*)\})? (\S+)$", page + "up 1\n") if name in names and "_bucket" not in name]
    # promtool prints the samples only if they differ from the expected ones.
    query = {"expr": 'ALERTS{alertstate="firing"}', "eval_time": "12m", "exp_samples": []}
    path = scratch("alerts.json")
    with open(path, "w") as file:
        json.dump({"rule_files": [RULES], "tests": [{"interval": "1m", "input_series": series, "promql_expr_test": [query]}]}, file)
    code, out, err = run(["promtool", "test", "rules", path])
    found = set(re.findall(r'alertname="(\w+)"', out + err))
    assert code == 0 or found, out + err
    return found - UNRELATED
