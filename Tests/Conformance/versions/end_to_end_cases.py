"""What end_to_end.py needs besides the source of the cases, and which cases it leaves out."""

# What the cases import. If the build misses a package after a change in Debian, its name belongs here.
PACKAGES = ["golang-etcd-server-dev=3.5.*"] + ["golang-%s-dev" % name for name in """
github-beorn7-perks github-cenkalti-backoff-v5 github-cespare-xxhash-v2 github-coreos-bbolt github-coreos-go-semver
github-coreos-go-systemd github-creack-pty github-davecgh-go-spew github-dustin-go-humanize github-go-logr-logr github-go-logr-stdr
github-gogo-protobuf github-golang-jwt-jwt github-golang-jwt-jwt-v5 github-golang-protobuf-1-5 github-google-btree github-google-uuid
github-gorilla-websocket github-grpc-ecosystem-go-grpc-prometheus github-grpc-ecosystem-grpc-gateway github-jonboulle-clockwork
github-json-iterator-go github-modern-go-concurrent github-modern-go-reflect2 github-munnerz-goautoneg github-pmezard-go-difflib
github-prometheus-client-golang github-prometheus-client-model github-prometheus-common github-prometheus-procfs github-sirupsen-logrus
github-soheilhy-cmux github-spf13-pflag github-stretchr-testify github-tmc-grpc-websocket-proxy github-xiang90-probing go.uber-multierr
go.uber-zap golang-x-crypto golang-x-net golang-x-sync golang-x-sys golang-x-text golang-x-time google-genproto google-grpc
google-protobuf gopkg-natefinch-lumberjack.v2 gopkg-yaml.v2 gopkg-yaml.v3 k8s-sigs-yaml opentelemetry-contrib opentelemetry-otel opentelemetry-proto
""".split()]

# What the cases need that our programs do not have, on purpose.
REASONS = {
    "changes or reads the data file with bbolt; ours is LMDB's":
        "TestEtcdCorruptHash TestPeriodicCheckDetectsCorruption TestCompactHashCheckDetectCorruption TestCtlV3PromotingLearner "
        "TestForceNewCluster_MemberCount TestForceNewCluster_AddLearner_MemberCount TestIssue20967_Upgrade TestIssue20967_Snapshot",
    "needs a member that is built with failpoints, as Debian's is not either":
        "TestCompactHashCheckDetectCorruptionInterrupt TestDefragNoSpace TestFailoverOnDefrag TestReproduce17780 TestIssue20271 "
        "TestLeaseRevoke_IgnoreOldLeader TestLeaseRevoke_ClientSwitchToOtherMember TestLeaseRevokeDuringRenew TestResumeCompactionOnTombstone",
    "bootstraps a new cluster while a member of the old one runs, which is refused; `histories.py rebuilt_in_place` covers the rest":
        "TestInPlaceRecovery",
    "expects warnings that the flags of the v2 API and of the proxy will go; they stay here":
        "TestEtcdDeprecatedFlags",
    "takes a cluster back to 3.4 by --next-cluster-version-compatible, which Debian 12's 3.4 lacks":
        "TestDowngradeUpgradeClusterOf1 TestDowngradeUpgradeClusterOf3 TestDowngradeUpgradeClusterOf1WithSnapshot "
        "TestDowngradeUpgradeClusterOf3WithSnapshot",
    "expects the version 3.5.30; ours is that of 3.7, whose cases of the same kind pass":
        "TestCtlV3Version TestV3MetricsSecure TestV3MetricsInsecure TestV3CurlCipherSuitesValid",
    "reads debug lines of Go's HTTP/2 library":
        "TestAuthority",
    "expects that watches through the JSON gateway use up the streams of one connection; here the gateway has none":
        "TestV3Curl_MaxStreams_ReachLimit_NoTLS_Small TestV3Curl_MaxStreams_ReachLimit_NoTLS_Medium "
        "TestV3Curl_MaxStreams_ReachLimit_TLS_Small TestV3Curl_MaxStreams_ReachLimit_TLS_Medium",
    "fails with Debian's programs too: they have another version of the JSON gateway":
        "TestV3CurlTxn TestV3CurlProclaimMissiongLeaderKeyNoTLS TestV3CurlResignMissiongLeaderKeyNoTLS",
    "fails now and then with Go 3.5 and Debian 12's 3.4 too: hashes are compared before every member has compacted":
        "TestVerifyHashKVAfterTwoCompactionsOnTombstone_MixVersions TestVerifyHashKVAfterCompactionOnLastTombstone_MixVersions",
    "measures time: run it by its name on an idle machine":
        "TestWatchDelayForPeriodicProgressNotification TestWatchDelayForManualProgressNotification TestWatchDelayForEvent "
        "TestCtlV3AuthCertCNWithWithConcurrentOperation",
}
# With --original, four more cases of that gateway fail (TestV3CurlAuth, TestV3CurlMaintenanceHash and their kin), and TestEtcdExampleConfig: it starts
# with our sample file.
LEFT_OUT = {name: reason for reason, names in REASONS.items() for name in names.split()}

# Parts of cases that run otherwise.
LEFT_OUT_PARTS = {
    "TestVerifyHashKVAfterCompact/.*quorum": "fails with Go 3.5 and Debian 12's 3.4 too: hashes are compared before every member has compacted",
    "TestHTTPLivezReadyzHandler/network_partitioned": "/readyz gives up after a second and says so; 3.5 waits until the leader steps down",
    "TestHTTPLivezReadyzHandler/^corrupt$": "changes the data file with bbolt",
    "TestMixVersionsSnapshotByAddingMember/CurrentVersion-adding":
        "a member that is alone keeps more entries than --experimental-snapshot-catchup-entries, so a new one needs no snapshot",
    "TestCtlV3MemberAddAsLearnerWithOneMemberDown/reject": "a learner may join while members are down",
}
