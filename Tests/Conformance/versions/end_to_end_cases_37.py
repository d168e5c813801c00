"""How end_to_end.py runs the cases of etcd 3.7, and which of them it leaves out. docs/differences.md has each difference.

Cases that need a member with failpoints skip themselves.
"""

# Turns on in our members what Go etcd 3.7 always does: the cluster goes to version 3.7, and the hash from before a compaction is kept.
# A member's name starts with that of its case.
SETTINGS: str = """export ETCD_PREFERRED_CLUSTER_VERSION=3.7
case "$*" in *--name=TestVerifyHashKV*) export ETCD_EXPERIMENTAL_COMPACT_HASH_CHECK_ENABLED=true;; esac"""

# Some cases start 3.6 from a directory of the tested release. An operator migrates our store first, and so does this script.
# LMDB's magic number is at byte 16.
MIGRATION: str = """for word; do case $word in --data-dir=*) data=${word#*=};; esac; done
if [ "$(od -An -tx4 -j16 -N4 "$data/member/snap/db" 2>/dev/null)" = " beefc0de" ]; then
  "$bin/etcdutl" migrate --data-dir "$data" --target-version 3.6 || exit
fi"""

REASONS: dict[str, str] = {
    "changes or reads the data file with bbolt; ours is LMDB's":
        "TestEtcdCorruptHash TestPeriodicCheckDetectsCorruption TestCompactHashCheckDetectCorruption "
        "TestCompactHashCheckDetectCorruptionWithFeatureGate TestForceNewCluster_MemberCount",
    "holds a compaction by a long pause between its steps; ours pauses only while requests wait":
        "TestCompactHashCheckDetectCorruptionInterrupt TestCompactHashCheckDetectCorruptionInterruptWithFeatureGate",
    "bootstraps a new cluster while a member of the old one runs, which is refused; `histories.py rebuilt_in_place` covers the rest":
        "TestInPlaceRecovery",
    "expects that the v2 API is gone, or warnings that flags will go; they stay here":
        "TestEtcdDeprecatedFlags TestV2DeprecationNotYet TestV2DeprecationEnforceDefaultValue",
    "expects `added as learner`; etcdctl prints the line of 3.5":
        "TestCtlV3MemberAddAsLearner",
    "expects the metrics of Go's garbage collector":
        "TestNoMetricsMissing",
    "reads debug lines of Go's HTTP/2 library":
        "common/TestAuthority",
    "needs a route to the internet, to find an address of the machine; the cases have only a loopback network":
        "TestEtcdPeerLocalAddr",
    "measures time: run it by its name on an idle machine":
        "TestWatchDelayForPeriodicProgressNotification TestWatchDelayForManualProgressNotification TestWatchDelayForEvent",
}
LEFT_OUT: dict[str, str] = {name: reason for reason, names in REASONS.items() for name in names.split()}

# Parts of cases that run otherwise.
LEFT_OUT_PARTS: dict[str, str] = {
    "TestHTTPHealthHandler/network_partitioned":
        "fails now and then: the case's proxy never answers a member that dials too early, and then does not block the POSTs that replace the stream",
    "TestHTTPLivezReadyzHandler/network_partitioned": "/readyz gives up after a second and says so; 3.7 waits until the leader steps down",
    "TestHTTPLivezReadyzHandler/^corrupt$": "changes the data file with bbolt",
    "TestCtlV3MemberAddAsLearnerWithOneMemberDown/reject": "a learner may join while members are down",
    "TestEtctlutlMigrate/^(Invalid|Target|Upgrade_v3.7_to_v3.8)": "reads our store with bbolt after a refused migration",
    "TestEtctlutlMigrate/no-op": "waits for `storage version up-to-date`; ours always writes the store anew",
}
