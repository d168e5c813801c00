"""A readonly proxy refuses every HTTP route that `RouteTable` does not classify, so a new route must be added there."""

import re

from source_tree import MissingFile, expect_more_than

# Routes whose path is computed, and their entries in the table.
COMPUTED = {
    r'"/\(group.name)"': ["/livez", "/readyz"],
    r'"/\(group.name)/\(check.rawValue)"': ["/livez/*", "/readyz/*"],
    r'"/debug/pprof/\(name)"': ["/debug/pprof/*"],
    '"/"': ["/"],
    "MemberStatus.path": ["/status"],
    "MemberStatus.clusterPath": ["/status/cluster"],
    "History.path": ["/history"],
    "V2Keys.prefix": ["/v2/keys", "/v2/keys/*"],
    "V2MembersPage.prefix": ["/v2/members", "/v2/members/*"],
    'V2AuthPages.prefix + "/users"': ["/v2/auth/users", "/v2/auth/users/*"],
    'V2AuthPages.prefix + "/roles"': ["/v2/auth/roles", "/v2/auth/roles/*"],
    'V2AuthPages.prefix + "/enable"': ["/v2/auth/enable"],
    # Loops over routes that are found where they are listed.
    "path": [],
    'path + "/"': [],
    # A witness refuses everything below this path.
    '"/v2/"': [],
}
# Only the peer port serves these routes, and no proxy forwards to that port.
PEER_ROUTES = {"Surveyor.path", "Self.joinPath", "/downgrade/enabled", "/members", "/raft/probing", "/members/events", "/members/revision"}


def check_routes_are_classified(tree):
    table = tree.source_named("RouteTable.swift")
    if table is None:
        raise MissingFile("RouteTable.swift")
    found = [route for file in tree.sources if "PageTable" in file.text for route in routes(file)]
    yield from expect_more_than(40, found, "Sources", "HTTP routes")
    for path, number, route in found:
        for entry in table_entries(route):
            if f'"{entry}": (.' not in table.text:
                yield path, number, f"{table.path} does not classify {entry}"


def routes(file):
    for match in re.finditer(r"table\[(.+?)\] =|\n +(\S.*): V2Page\(", file.text):
        route = match[1] or match[2]
        if not route.startswith("let "):
            yield file.path, file.line_at(match.end()), route


def table_entries(route):
    literal = route.strip('"')
    if literal in PEER_ROUTES:
        return []
    if route in COMPUTED:
        return COMPUTED[route]
    if literal.startswith("/debug/pprof/"):
        return ["/debug/pprof/*"]
    return [literal + "*" if literal.endswith("/") else literal]
