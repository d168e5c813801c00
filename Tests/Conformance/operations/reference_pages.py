"""docs/api.md and docs/metrics.md match the code. ETCD_REWRITE_GOLDENS=1 regenerates them.

usage: reference_pages.py [part ...]
"""
import difflib
import os
import pathlib
import re
import urllib.request

from support import metrics_page
from support.api_page import APIPage
from support.lib import OURCTL, OURS, ROOT, Score, Server, run


def compare(score, name, text):
    path = pathlib.Path(ROOT, "docs", name)
    if os.environ.get("ETCD_REWRITE_GOLDENS") == "1":
        path.write_text(text)
    difference = "".join(difflib.unified_diff(path.read_text().splitlines(True), text.splitlines(True), n=0))
    score.check(f"docs/{name} is up to date", not difference, f"(ETCD_REWRITE_GOLDENS=1 regenerates it)\n{difference}")


def api(score):
    compare(score, "api.md", APIPage().text())


def metrics(score):
    compare(score, "metrics.md", metrics_page.text())


def scraped(score):
    """Checks the types and labels parsed from the source against a running member."""
    declared = {metric.name: metric for metrics in metrics_page.declared().values() for metric in metrics}
    member = Server(OURS, flags=["--metrics=extensive"])
    run([OURCTL, "--endpoints", member.url, "put", "a", "b"])
    with urllib.request.urlopen(member.url + "/metrics", timeout=30) as response:
        families = re.findall(r"^# TYPE (\w+) (\w+)\n((?:\w.*\n)+)", response.read().decode(), re.M)
    score.check("the member exports metrics", families)
    for name, kind, samples in families:
        labels = sorted(set(re.findall(r'[{,](\w+)="', samples)) - {"le"})
        score.equal(name, (declared[name].type, declared[name].labels), (kind, labels))


Score("reference_pages").run([api, metrics, scraped])
