"""Generates docs/metrics.md from the metric declarations in Sources.

A scrape would miss the metrics and labels that appear only after a failure or with a flag, so this reads the source instead.
"""
import collections
import pathlib
import re

from support.lib import ROOT

Metric = collections.namedtuple("Metric", "name type labels help")
NAME = r'"((?:etcd|grpc|process|go|os|promhttp)_\w+)"'
DECLARATION = re.compile(r'(\w+)\(\s*(?:\.(\w+),\s*)?' + NAME + r',\s*(?:\.(\w+),\s*)?(?:"(.*?)"|(\w+))')
HELPER_TYPES = {"counter": "counter", "each": "counter", "gauge": "gauge", "label": "gauge", "procGauge": "gauge", "histogram": "histogram"}
# Labels that are built outside the declaration, by a pattern that matches the declaration.
INDIRECT_LABELS = {
    r'"grpc_server_': ["grpc_method", "grpc_service", "grpc_type"],
    r'"etcd_server_request_duration_seconds"': ["success", "type"],
    r'"etcd_server_apply_duration_seconds"': ["op", "success", "version"],
    r'erPeer\("To"': ["To"],
    r'erPeer\("From"': ["From"],
    r"betweenPeers": ["Local", "Remote"],
    r" in labeled ": ["method"],
    r"expiryOf:": ["certificate", "port"],
    r'"etcd_proxy_tenant_(?!usage_current)': ["tenant"],
    r'"etcd_proxy_tenant_(usage|limit)"': ["resource"],
}
# Heading, introduction and source files.
SECTIONS = [
    ("Member: server and Raft", "", ["MetricFamilies+Server", "MetricFamilies+Fitness", "MetricFamilies+Phase"]),
    ("Member: disk and backups", "The `rebalance` and `spill` histograms exist for compatibility and are always empty.",
     ["MetricFamilies+Disk", "MetricFamilies+Scrub"]),
    ("Member: store", "The `etcd_debugging_store_*` metrics describe the v2 store.", ["MetricFamilies+Store"]),
    ("Member: watches and leases", "", ["MetricFamilies+Watch"]),
    ("Member: network", "`To`, `From`, `Local` and `Remote` are hexadecimal member IDs. The `etcd_http_*` metrics describe the v2 API.",
     ["MetricFamilies+Network"]),
    ("Member: gRPC", "`grpc_server_handling_seconds` requires `--metrics=extensive`. On a member, `etcd_grpc_proxy_*` is always 0.",
     ["MetricFamilies+Calls"]),
    ("Member: process", "The `go_*` metrics report the nearest equivalents of Go's runtime statistics.", ["MetricFamilies+Process"]),
    ("Members and proxies: configuration", "See [Reload and upgrade a proxy](reload.md).", ["ReloadStatus"]),
    ("Members and proxies: tracing", "Exported only with [`--enable-distributed-tracing`](tracing.md).", ["SpanQueue"]),
    ("Waiting member", "A process with [`--join`](join.md) exports these metrics until it serves clients. Before a process has opened its data,\n"
     "its only other metrics are `etcd_server_phase`, `etcd_server_transfer_received_bytes` and, without `--join`,\n`etcd_server_has_leader`.",
     ["WaitingPages"]),
    ("All proxies and the TCP gateway", "The TCP gateway does not export `etcd_proxy_hedged_requests_total` and `etcd_proxy_history_changes_total`.",
     ["MetricsPage", "CertificateWatch", "HistoryChoice+Metrics", "UpstreamHistory", "Forwarder"]),
    ("HTTP proxy", "`etcd proxy` also exports these metrics, unless it has `--forward-pages=false`.", ["ForwarderMetrics"]),
    ("gRPC proxy", "`etcd proxy` also exports these metrics with `--share`, or a feature that implies it. The `leasing` metrics\n"
     "require a leasing prefix. `etcd_grpc_proxy_member_scrape_success` appears only at the gRPC proxy's `--metrics-addr`.",
     ["RequestPipeline", "CachedReads", "SharedWatches", "SharedRenewals", "LeasedKeys", "MemberMetrics"]),
    ("Readonly proxy", "Exported by a proxy in readonly mode.", ["Admission"]),
    ("Mirror", "Exported by a proxy that has a [mirror](mirror.md).", ["MirrorMetrics"]),
    ("Tenants", "Exported by a proxy that has [tenants](tenants.md).", ["Tenants+Reports"]),
    ("TCP gateway", "`etcd proxy --tcp` serves metrics only if `--metrics-addr` is set.", ["TCPGateway+Metrics"]),
]
INTRODUCTION = """# Metrics reference

This page lists the Prometheus metrics that members and proxies export at `/metrics`. See [Monitoring](monitoring.md) to
set up scraping, and [Alerts](alerts.md) for the alerting rules.

Metrics shared with Go etcd keep their names, types and labels, so some gauges have names that end in `_total`. A metric
with labels may have no samples until the first matching event. Histograms have the usual `_bucket`, `_sum` and `_count`
series.

The page is generated from the metric declarations in `Sources`. To update it, run
`ETCD_REWRITE_GOLDENS=1 make conformance ONLY=reference_pages`."""


def parse(source):
    matches = [match for match in DECLARATION.finditer(source) if match[1] in [*HELPER_TYPES, "vector", "begin"]]
    for match, end in zip(matches, [match.start() for match in matches[1:]] + [len(source)]):
        helper, type_before, name, type_after, description, constant = match.groups()
        # The code of a metric extends to the next metric, or to the end of the enclosing table or function.
        code = re.split(r"\n  }|\n {2,4}\](?! \{)", source[match.start():end])[0]
        labels = set(re.findall(r'[",{](\w+)=[\\"]', code))
        labels.update(label for pattern, names in INDIRECT_LABELS.items() if re.search(pattern, code) for label in names)
        description = description or re.search(rf'let {constant}: StaticString =\s*"(.*)"', source)[1]
        yield Metric(name, type_before or type_after or HELPER_TYPES[helper], sorted(labels), description)


def declared():
    """Returns the metrics by source file. Fails if a file belongs to no section, or has a declaration that cannot be parsed."""
    listed, result = {file for _, _, files in SECTIONS for file in files}, {}
    for path in pathlib.Path(ROOT, "Sources").rglob("*.swift"):
        source = path.read_text()
        metrics = list(parse(source)) if re.search(NAME, source) else []
        if metrics:
            assert path.stem in listed, f"add {path.stem} to SECTIONS"
            missed = set(re.findall(NAME, source)) - {metric.name for metric in metrics}
            assert not missed, f"cannot parse the declarations of {missed} in {path.name}"
            result[path.stem] = metrics
    return result


def row(metric):
    labels = ", ".join(f"`{label}`" for label in metric.labels)
    return f"| `{metric.name}` | {metric.type} | {labels} | {metric.help} |"


def text():
    metrics, blocks = declared(), [INTRODUCTION]
    for heading, introduction, files in SECTIONS:
        rows = sorted(row(metric) for file in files for metric in metrics[file])
        blocks += [f"## {heading}", introduction, "\n".join(["| Name | Type | Labels | Help |", "|---|---|---|---|", *rows])]
    return "\n\n".join(filter(None, blocks)) + "\n"
