"""Where the releases of Go etcd answer differently, and which of them ours follows.

For each difference its row in docs/differences.md, then the cases and the numbers of their steps. All other steps have the same answer in
all releases. What differs from all stands in the case itself, as `ours`.
"""
HASHES = "HashKV at the revision of a compaction"
CUT_SHORT = "Error for a gRPC request with an invalid path or a truncated message"

LIKE_35 = {
    "An `https` URL in `--listen-metrics-urls` without a certificate": {"VAL-27 https without a pair": {1}},
    "Header of an alarm response": {"MAINT-01 the header of a reply about alarms": {1}},
    "Adding a second member before the first has started": {"CLUS-11 a second voter before the first one has started": {1, 2, 3}},
    "An alarm without a type": {"MAINT-02 alarms without a kind, kinds without a name, actions without a name": {0, 1, 2}},
    "A progress request on a stream without watchers": {"WATCH-08, FIX-10 progress on request, in its place among the events": {1, 17}},
    "Watch from a negative revision": {"WATCH-03 negative revisions": {1, 2}},
    "Watch from a compaction revision that deleted a key": {
        "WATCH-10, FIX-16, FIX-17 the deletion at the revision of a compaction": {5}},
    "Maintenance Downgrade with target 3.4, `etcdctl downgrade enable 3.4`": {"ERR-65 methods and services that are not there": {10}},
    CUT_SHORT: {"ERR-65 methods and services that are not there": {4, 5}, "GRPC-03 one message, none, half, two": {2}},
    "A token while authentication is disabled": {"GRPC-12, WATCH-15 a token while it is off": {0, 1, 2}},
    "Compact, LeaseGrant and MemberList without credentials": {"ERR-27, FIX-20 calls that only later versions keep from nobody": {0, 1, 2}},
    "Status": {"MAINT-14 nobody's Status": {0}},
}
LIKE_34 = {
    HASHES: {"KV-22 physical compaction": {6}, "KV-23 a compaction keeps the newest below it": {4}, "MAINT-10 hashes at revisions": {13}},
    "Status": {"MAINT-02, 14 what is everyone's": {1}},
}
# What ours answers as later releases do.
LIKE_36 = {
    "A range with an unknown sort order": {"KV-07 an order without a name": {1, 2, 3}},
}
# Their lines are compared in the form that 3.4 has by default, and that 3.5 lacks.
ONLY_WITH_34 = {"flags", "process", "checked"}


def agrees(case, step, release):
    """Whether ours answers this step as a release does; None where all releases answer the same."""
    for holds, differences in ((release != "3.4", LIKE_35), (release == "3.4", LIKE_34), (release not in ("3.4", "3.5"), LIKE_36)):
        if any(step in cases.get(case, ()) for cases in differences.values()):
            return holds
    return None
