"""The documentation agrees with itself and with the sources."""

import os
import re
from itertools import dropwhile, takewhile

from source_tree import expect_more_than

# Released alerts, messages and configuration files point to these addresses, so they must exist even when no source mentions them any more.
RELEASED_PAGES = "alerts client-ports flags helm identity internals/mixed-versions join proxies quota reload security swift-client tenants tracing users"
RELEASED_ALERTS = """
    AlarmRaised BackupsBehind BackupsMissing CertificateEndsNow CertificateEndsSoon ClocksDiffer CommitsStalled ConfigReloadFailed
    DatabaseHighFragmentationRatio DatabaseQuotaLowSpace DiskLowSpace DiskNearlyFull ExcessiveDatabaseGrowth GRPCRequestsSlow HighCommitDurations
    HighFsyncDurations HighNumberOfFailedGRPCRequests HighNumberOfFailedProposals HighNumberOfLeaderChanges HistoryConflict InsufficientMembers
    LeaderReliesOnWitness MemberCommunicationSlow MemberNotServing MemberRepairedItself MemberUnfit MembersDown NoLeader NoMemberServing
    ProxyCertificateEndsNow ProxyCertificateEndsSoon ProxyMirrorBehind SlowApplies TargetsMissing TenantNearQuota TenantOverloaded TenantQuotaExceeded
    TenantUsageUnknown VoterNotKeepingUp WatchersFarBehind WritesSetAside
"""
RELEASED_ADDRESSES = [
    *(f"docs/{page}.md" for page in RELEASED_PAGES.split()),
    *(f"docs/alerts.md#etcd{alert.lower()}" for alert in RELEASED_ALERTS.split()),
    "docs/proxies.md#reject-writes", "docs/tls.md#certificate-profiles"]


def anchors(text):
    """The headings of a page, as GitHub names them in links."""
    headings = [line.lstrip("#")[1:].lower() for line in text.split("\n") if line.startswith("#")]
    return {re.sub(r"[^\w -]", "", heading).replace(" ", "-") for heading in headings}


def what_is_missing(tree, path, anchor):
    """Says why an address, whose path is relative to the package root, leads nowhere. Returns None if it works."""
    file = tree.root / path
    if not file.exists():
        return f"there is no file {path}"
    if anchor and file.suffix == ".md" and anchor not in anchors(file.read_text(encoding="utf-8")):
        return f"there is no heading {path}#{anchor}"
    return None


def check_links(tree):
    pages = tree.below("", ".md")
    yield from expect_more_than(0, pages, "docs", "Markdown files")
    for page in pages:
        for link in re.finditer(r"\]\(([^)#\s]*)(?:#([^)]*))?\)", page.text):
            target, anchor = link.groups()
            if "://" in target or target.startswith("mailto:"):
                continue
            if missing := what_is_missing(tree, os.path.normpath(f"{page.path}/../{target or page.name}"), anchor):
                yield page.path, page.line_at(link.start()), f"broken link: {missing}"


def check_addresses_in_shipped_files(tree):
    for folder in ("Sources/", "configs/", "systemd/", "packaging/"):
        for file in tree.below(folder):
            for address in re.finditer(r"(docs/[\w/-]+\.md)(?:#([\w-]+))?", file.text):
                if missing := what_is_missing(tree, *address.groups()):
                    yield file.path, file.line_at(address.start()), f"broken address: {missing}"


def check_released_addresses(tree):
    for address in RELEASED_ADDRESSES:
        path, _, anchor = address.partition("#")
        if missing := what_is_missing(tree, path, anchor):
            yield path, 1, f"released files point here, but {missing}"


def check_list_of_internals(tree):
    overview = tree.file("ARCHITECTURE.md")
    pages = tree.below("docs/internals/", ".md")
    yield from expect_more_than(0, pages, "docs/internals", "pages about internals")
    for page in pages:
        if f"]({page.path}) |" not in overview.text:
            yield overview.path, 1, f"the table of subsystems lacks {page.path}"


def check_list_of_modules(tree):
    page = tree.file("ARCHITECTURE.md")
    for module in tree.libraries:
        link = f"[{module.name}]({module.folder})"
        if link not in page.text:
            yield page.path, 1, f"the list of modules lacks {link}"


def check_pipeline_diagram(tree):
    page = tree.file("docs/internals/request-pipeline.md")
    rest = dropwhile(lambda item: not item[1].startswith("  identify["), enumerate(page.lines, 1))
    diagram = takewhile(lambda item: item[1] != "```", rest)
    names = [(number, *name) for number, line in diagram for name in re.findall(r"([A-Z]\w+)\.(\w+)", line)]
    yield from expect_more_than(10, names, page.path, "functions in the diagram")
    for number, type_name, member in names:
        file = tree.source_named(f"{type_name}.swift")
        if file is None or not (f"func {member}(" in file.text or f" {member}: " in file.text):
            yield page.path, number, f"the diagram names {type_name}.{member}, which does not exist"


def check_alert_runbooks(tree):
    file = tree.file("configs/prometheus/alerts.yml")
    alerts = list(re.finditer(r"- alert: ([^\n]*).*?(?=- alert: |\Z)", file.text, re.DOTALL))
    yield from expect_more_than(0, alerts, file.path, "alerts")
    for alert in alerts:
        name = alert[1]
        runbook = f"runbook_url: docs/alerts.md#{name.lower()}"
        if runbook + "\n" not in alert[0]:
            yield file.path, file.line_at(alert.start()), f"{name} lacks `{runbook}`"


def check_versions(tree):
    source = tree.file("Sources/Common/Core/Base/Base.swift")
    matches = [re.search(f'let {name} = "([^"]+)"', source.text) for name in ("projectVersion", "etcdVersion", "etcdAPIVersion")]
    if not all(matches):
        yield source.path, 1, "projectVersion, etcdVersion and etcdAPIVersion must be declared as string literals"
        return
    project, etcd, api = (match[1] for match in matches)
    if not etcd.startswith(api + "."):
        yield source.path, source.line_at(matches[1].start()), f"etcdVersion {etcd} is not a release of etcdAPIVersion {api}"
    expected = {"CHANGELOG.md": f"# Changelog\n\n## {project}", "docs/kubernetes.md": f"imageTag: {etcd}\n", "docs/install.md": f" etcd:{etcd} "}
    for path, text in expected.items():
        if text not in tree.file(path).text:
            yield path, 1, f"the current version is missing: expected {text!r}"
