"""The Helm chart at work: Helm, the API server and the controllers are real, and support/pods.py runs the pods with the image's files.

usage: helm_pods.py [CASE ...]
"""
import ipaddress
import json
import os
import pathlib
import re
import shlex
import time

from cryptography import x509

from support import charts, containers, own_releases, pki
from support.fleet import GATEWAY, PATIENCE_SECONDS, enter
from support.lib import OURCTL, Score, run, scratch, until, value
from support.object_store import ObjectStore
from support.pods import Node

PATIENT = ["--dial-timeout=30s", "--command-timeout=30s"]
MIRROR_READS = "etcd_proxy_mirror_reads_total"


class Installation(charts.Release):
    """A release with the values of the manual's example, and these changes."""

    def __init__(self, plane, node, namespace, *settings, example="Install"):
        settings = ["minReadySeconds=0", "extraArgs={--bcrypt-cost=4}", "proxies.readonly.replicaCount=1", "proxies.readwrite.replicaCount=1", *settings]
        super().__init__(plane, namespace, charts.example(example), "--wait", "--set=" + ",".join(settings))
        self.node, self.written = node, []

    @property
    def members(self):
        return self.node.find(self, "member")

    def tls_flags(self, secret):
        """--cacert, --cert and --key, for both etcdctl and curl."""
        flags, files = [], self.secrets()[secret]
        for flag, key in (("--cacert", "ca.crt"), ("--cert", "tls.crt"), ("--key", "tls.key")):
            flags += [flag, scratch(key)]
            pathlib.Path(flags[-1]).write_bytes(files[key])
        return flags

    def url(self, service, port=2379):
        return "https://%s.%s.svc.cluster.local:%d" % (service, self.namespace, port)

    def client(self, service, *words, user="shop", has_certificate=True):
        """An application outside the release. Returns the exit code and all output."""
        if user and ":" not in user:
            user += ":" + self.secrets()["etcd-user-" + user]["password"].decode()
        flags = self.tls_flags("etcd-client-tls")[:6 if has_certificate else 2] + (["--user", user] if user else [])
        code, out, err = run([OURCTL, *PATIENT, "--endpoints", self.url(service), *flags, *words])
        return code, out + err

    def ctl(self, *words):
        code, text = self.members[0].exec("etcdctl", *words, *PATIENT)
        assert code == 0, text
        return text

    def check(self, score, stage, size):
        """The cluster has this size, accepts a write, and returns all writes through the readonly proxy, but only to a user."""
        def is_ready():
            pods = self.members + self.node.find(self, "readonly")
            return len(pods) == size + 1 and all(pod.is_ready for pod in pods) and all(pod.passes("readiness") for pod in pods)

        assert until(is_ready, PATIENCE_SECONDS), (stage, [pod.output()[-1000:] for pod in self.members])
        assert until(lambda: "Size: unknown" not in self.ctl("cluster", "status"), PATIENCE_SECONDS), stage
        status = json.loads(self.ctl("cluster", "status", "-w", "json"))
        score.equal(stage + ": the voters", (status["size"], status["voters"]), (size, ["etcd-%d" % number for number in range(size)]))
        self.written.append("/shop/%02d" % len(self.written))
        score.equal(stage + ": a user writes", self.client("etcd", "put", self.written[-1], stage), (0, "OK\n"))
        score.equal(stage + ": the proxy returns all writes", self.client("etcd-readonly", "get", "--prefix", "/shop/", "--keys-only")[1].split(), self.written)
        fails(score, stage + ": the certificates grant no access", self.client("etcd-readonly", "get", "/shop/00", user=None), "permission denied")
        score.equal(stage + ": no pod crashed or ignored SIGTERM", self.node.faults, [])

    def count_survivors(self):
        """Returns a list that gets, at each deletion of a pod, the number of members that have become ready and still run."""
        counts = []
        self.node.on_delete = lambda: counts.append(sum(pod.was_ready and not pod.is_frozen for pod in self.members))
        return counts

    def take_down(self, number):
        pod = self.members[number]
        pod.kill()
        assert until(lambda: not pod.is_ready and all(other.passes("readiness") for other in self.members if other is not pod), PATIENCE_SECONDS)
        return pod

    def await_backup(self):
        now = time.time()
        assert until(lambda: any(value(pod.host.get("/metrics", 2381)[1], "etcd_backup_last_success_timestamp_seconds") > now
                                 for pod in self.members) or time.sleep(1), PATIENCE_SECONDS)


def fails(score, name, result, reason):
    score.check(name, result[0] != 0 and reason in result[1], result)


def follow_advice(score, pod, verb):
    """Runs the command that `cluster status` prints."""
    def advice():
        return re.search(r"`(etcdctl [^`]*cluster %s[^`]*)`" % verb, pod.exec("etcdctl", "cluster", "status")[1]) or time.sleep(1)

    assert (printed := until(advice, PATIENCE_SECONDS)), pod.exec("etcdctl", "cluster", "status")
    score.check("a member that waits for `%s` is live and not ready" % verb, pod.passes("liveness") and not pod.passes("readiness"))
    confirm(pod, shlex.split(printed[1]), b"")


def confirm(pod, words, input):
    """Runs a command, and then the one that it prints."""
    code, text = pod.exec(*words, input=input)
    assert code == 1 and (printed := re.search(r"(?m)^ +(etcdctl .*--confirm.*)$", text)), text
    code, text = pod.exec(*shlex.split(printed[1]), input=input)
    assert code == 0, text


def start():
    plane = charts.control_plane()
    return plane, Node(plane)


def lifecycle(score):
    release = Installation(*start(), "shop", "proxies.readwrite.enabled=true", "proxies.readwrite.mirror.enabled=true")
    notes = release.apply("install")
    release.check(score, "installed", 3)
    first = release.members[0]
    status, doctor = (first.exec(*shlex.split(line)) for line in re.findall(r"exec etcd-0 -- (.*)", notes))
    score.check("the commands of the notes work", status[0] == 0 and "3 members, leader etcd-" in doctor[1], (status, doctor))
    release.ctl("endpoint", "health", "--cluster")
    fails(score, "the image has no shell", first.exec("/bin/sh"), "No such file")
    check_access(score, release)
    for size in (5, 1, 3):
        release.apply("upgrade", "--set=replicaCount=%d" % size)
        release.check(score, "resized to %d" % size, size)
    score.check("the resizes did not restart the first pod", release.members[0] is first)

    # After a linearizable read, the survivor has all writes.
    release.ctl("get", "/shop/00")
    follow_advice(score, release.node.lose_volumes(release, release.members[1:])[0], "recover")
    release.check(score, "recovered", 3)
    release.await_backup()
    follow_advice(score, release.node.lose_volumes(release, release.members)[0], "restore")
    release.check(score, "restored", 3)
    check_mirror(score, release, "readwrite")


def check_access(score, release):
    fails(score, "the readonly proxy rejects writes", release.client("etcd-readonly", "put", "/shop/00", ""), "readonly")
    score.equal("the read-write proxy accepts them", release.client("etcd-readwrite", "put", "/shop/00", ""), (0, "OK\n"))
    fails(score, "a user is confined to its keys", release.client("etcd-readwrite", "get", "/other"), "permission denied")
    score.check("the member list keeps clients behind the proxy", release.url("etcd-readonly") in release.client("etcd-readonly", "member", "list")[1])
    for service in ("etcd", "etcd-readonly"):
        fails(score, service + " requires a certificate", release.client(service, "get", "/shop/00", has_certificate=False), "certificate")
    check_peer_port(score, release)


def check_peer_port(score, release):
    command = ["curl", "-sf", "--noproxy", "*", *release.tls_flags("etcd-peer-tls")[:2], release.url("etcd-headless", 2380) + "/members"]
    score.equal("the peer port accepts only the peer certificate", [
        name for name in ("peer", "client", "root", "proxy", "server")
        if run(release.members[0].host.inside(command + release.tls_flags("etcd-%s-tls" % name)[2:]))[0] == 0], ["peer"])


def check_mirror(score, release, kind, **client):
    proxy, = release.node.find(release, kind)

    def is_served_locally():
        before = value(proxy.host.get("/metrics", 2381)[1], MIRROR_READS)
        keys = release.client("etcd-" + kind, "get", "--prefix", "/shop/", "--keys-only", **client)[1].split()
        return keys == release.written and value(proxy.host.get("/metrics", 2381)[1], MIRROR_READS) > before or time.sleep(1)

    score.check("the mirror of the %s proxy serves the keys" % kind, until(is_served_locally, PATIENCE_SECONDS), proxy.output()[-2000:])


def upgrades(score):
    release = Installation(*start(), "shop", "auth.rbac.prune=true")
    # Without waiting, the hook starts before the cluster exists.
    release.apply("install", "--wait=false")
    release.check(score, "installed", 3)
    release.ctl("user", "add", "unlisted", "--no-password")
    former = release.members
    release.apply("upgrade", "--set=replicaCount=4,podAnnotations.restart=now,auth.rbac.rootPassword=rotated",
                  '--set-json=proxies.readonly.mirror={"enabled": true, "prefixes": ["/shop/"]}', "--set=proxies.readonly.requireClientCertificate=false")
    release.check(score, "upgraded", 4)
    score.check("all pods were replaced", not set(former) & set(release.members))
    score.equal("root has its new password, and users are pruned", release.client("etcd", "user", "list", user="root:rotated")[1].split(),
                ["readonly-mirror", "root", "shop"])
    check_mirror(score, release, "readonly", has_certificate=False)
    release.must("rollback", "etcd", "1", "--wait")
    release.check(score, "rolled back", 3)

    former = release.members
    release.take_down(0)
    fails(score, "a shrink to a member that is down fails", release.attempt("upgrade", "--set=replicaCount=1"), "pre-upgrade")
    logs = [pod.output() for pod in release.node.find(release, "resize")]
    score.check("both attempts of the job name that member", len(logs) == 2 and all("etcd-0" in log.partition("Error")[2] for log in logs), logs)
    score.equal("no pod has stopped", release.members, former)
    former[0].delete()
    release.apply("upgrade")
    release.check(score, "returned to the former size", 3)

    release.must("uninstall", "etcd", "--wait", "--cascade=foreground")
    release.apply("install", "--set=replicaCount=5")
    release.check(score, "installed over the kept volumes", 5)


def member_down(score):
    release = Installation(*start(), "shop")
    release.apply("install")
    release.check(score, "installed", 3)
    survivors = release.count_survivors()
    for number in (0, 1):
        former, broken, change = release.members, release.take_down(number), "--set=podAnnotations.repairs=etcd-%d" % number
        fails(score, "an upgrade without %s is refused" % broken.name, release.attempt("upgrade", change), "pre-upgrade")
        logs = [pod.output() for pod in release.node.find(release, "resize")]
        score.check("the job names the member and the remedy", any(broken.name + " is unfit" in log and "OnDelete" in log for log in logs), logs)
        release.apply("upgrade", change, "--set=updateStrategy.type=OnDelete", "--wait=false")
        score.equal("no pod has stopped", release.members, former)
        broken.delete()
        release.check(score, "repaired " + broken.name, 3)
        score.equal("the repaired pod has the new settings", release.members[number].metadata["annotations"], {"repairs": broken.name})
    for verb, repair in (("upgrade", lambda: release.apply("upgrade", "--set=podAnnotations.repairs=etcd-2")),
                         ("rollback", lambda: release.must("rollback", "etcd", "1", "--wait"))):
        former = release.members
        release.take_down(2)
        repair()
        release.check(score, "repaired etcd-2 with the " + verb, 3)
        score.check("all pods were replaced", not set(former) & set(release.members))
    release.take_down(0)
    fails(score, "a rollback without etcd-0 is refused", release.helm("rollback", "etcd"), "etcd-resize")
    score.equal("two members were running at all times", min(survivors), 2)


def earlier_release(score):
    """Both the chart and the programs are those of an earlier release."""
    if not all(map(own_releases.starts, (own_releases.EARLIER, own_releases.EARLIER_CTL))):
        return print("SKIPPED: the earlier release is not built")
    release = Installation(*start(), "shop")
    release.chart = charts.of_commit(own_releases.EARLIER_RELEASE)
    release.node.programs["earlier"] = os.path.dirname(own_releases.EARLIER)
    release.apply("install", "--set=image.tag=earlier")
    release.check(score, "installed", 3)
    former, secrets, survivors = release.members, release.secrets(), release.count_survivors()
    version = former[0].exec("etcd", "--version")
    # With --reuse-values, the chart gets no defaults for its new values.
    release.must("upgrade", "etcd", charts.packed(), "--reuse-values", "--set=image.tag=", "--wait")
    release.check(score, "upgraded", 3)
    score.check("all pods run the new programs", all(pod.exec("etcd", "--version") != version for pod in release.members))
    score.check("the secrets are unchanged", release.secrets() == secrets)
    release.must("rollback", "etcd", "1", "--wait")
    release.check(score, "rolled back", 3)
    score.equal("two members were running at all times", min(survivors), 2)


def subchart(score):
    """An upgrade of a parent chart runs the pre-upgrade hooks in an empty namespace, as Argo CD's first sync does."""
    plane, node = start()
    parent = charts.parent()
    for state in ("", "existing"):
        release = Installation(plane, node, "shop" + state)
        values = {**release.values, "enabled": True, "replicaCount": 1, "minReadySeconds": 0, "initialClusterState": state,
                  "serviceAccount": {"create": True}, "proxies": {"readonly": {"enabled": not state, "replicaCount": 1}}}
        if state:
            # The hook for the users would wait for the restore.
            values["auth"] = {"rbac": {"create": False}}
        release.must("install", "etcd", parent, "--set=etcd.enabled=false")
        code, text = release.helm("upgrade", "etcd", parent, values={"etcd": values})
        assert code == 0, text
        if state:
            assert until(lambda: release.members and release.members[0].passes("liveness"), PATIENCE_SECONDS)
            score.equal("the hook passes, and nothing bootstraps", (release.objects("jobs", "batch/v1"), release.members[0].passes("readiness")), ({}, False))
        else:
            release.check(score, "enabled by an upgrade", 1)


def without_backups(score):
    release = Installation(*start(), "shop", "replicaCount=1", "disasterRecovery.enabled=false")
    release.apply("install")
    release.check(score, "installed", 1)
    release.ctl("snapshot", "save", "/tmp/saved.db")
    snapshot = (release.members[0].volumes["tmp"] / "saved.db").read_bytes()
    release.apply("upgrade")
    member, = release.node.lose_volumes(release, release.members)
    fails(score, "an upgrade fails without a cluster", release.attempt("upgrade"), "pre-upgrade")
    fails(score, "so does a rollback to the revision that bootstrapped", release.helm("rollback", "etcd", "1"), "etcd-resize")
    # As the manual says, this ends Helm's state `pending-rollback`.
    release.must("rollback", "etcd", "2", "--no-hooks")
    score.check("the member keeps waiting", until(lambda: "initialClusterState=new" in member.output()) and not member.passes("readiness"), member.output())
    release.apply("upgrade", "--set=initialClusterState=new", "--wait-for-jobs")
    saved, release.written = release.written, []
    release.check(score, "started over", 1)
    member, = release.node.lose_volumes(release, release.members)
    assert until(lambda: "initialClusterState=new" in member.output())
    confirm(member, ["etcdctl", "cluster", "restore", "-"], input=snapshot)
    release.written = saved
    release.check(score, "restored from a snapshot", 1)
    score.equal("the data is the snapshot's", release.ctl("get", "/shop/00", "--print-value-only"), "installed\n")


def existing_secrets(score):
    """Two namespaces share one CA for all ports, the join secret and a bucket. The certificates are what the chart asks of cert-manager."""
    plane, node = start()
    authority, store, secret, releases = pki.root(), ObjectStore(address=GATEWAY), os.urandom(32).hex().encode(), []
    for namespace in ("one", "two"):
        release = Installation(
            plane, node, namespace, "replicaCount=2", "joinSecret.existingSecret=mine", "auth.rbac.existingSecret=mine", "tls.source=existing",
            *("tls.existingSecrets.%s=etcd-%s-tls" % (name, name) for name in ("server", "peer", "root", "proxy")),
            *("disasterRecovery." + setting for setting in (
                "encryptionKeySecret=mine", "s3.url=s3://backups/" + namespace, "s3.endpoint=" + store.url, "s3.existingSecret=bucket")))
        release.create_secret("mine", {"secret": secret, "etcd-root-password": b"chosen", "keys": os.urandom(32).hex().encode()})
        release.create_secret("bucket", {key: store.env[key].encode() for key in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")})
        for (kind, _), item in charts.by_name(release.must("template", "etcd", charts.packed(), "--set=tls.source=cert-manager")).items():
            if kind == "Certificate" and not item["spec"].get("isCA"):
                release.create_secret(item["spec"]["secretName"], issue(item["spec"], authority))
        release.apply("install")
        release.check(score, "installed in " + namespace, 2)
        releases.append(release)
    one, two = releases
    score.equal("root has the password of the secret", one.client("etcd", "user", "list", user="root:chosen"), (0, "root\nshop\n"))
    check_peer_port(score, one)
    one.await_backup()
    follow_advice(score, node.lose_volumes(one, one.members)[1], "restore")
    one.check(score, "restored from the bucket", 2)
    two.check(score, "beside the restored cluster", 2)


def tenants(score):
    """The manual's example, with tracing to a collector that is absent."""
    release = Installation(*start(), "shop", "replicaCount=1", "proxies.readonly.enabled=true", "proxies.readonly.mirror.enabled=true",
                           "tracing.enabled=true", "tracing.address=127.0.0.1:4317", "tracing.samplesPerMillion=1000000", example="Tenants")
    notes = release.apply("install", "--set=tenancy.tenants[0].max-keys=1,networkPolicy.allowExternal=true")
    score.check("the notes warn that the members are reachable", "bypass their limits" in notes, notes)
    authority, pair = pathlib.Path(scratch("ca")), scratch("pair")
    authority.write_bytes(b"".join(release.secrets()["etcd-client-ca"].values()))
    code, _, err = run(["openssl", "req", "-x509", "-newkey", "ed25519", "-noenc", "-subj", "/CN=apiserver-blue", "-CA", authority,
                        "-addext", "basicConstraints=CA:FALSE", "-keyout", pair, "-out", pair])
    assert code == 0, err

    def put(key):
        return release.client("etcd-readwrite", "--cert", pair, "--key", pair, "put", key, "navy", user=None, has_certificate=False)

    def lists(text):
        return until(lambda: text in member.exec("etcdctl", "tenant", "list", "--endpoints", release.url("etcd-readwrite"))[1], PATIENCE_SECONDS)

    member, = release.members
    score.check("root lists the tenants from a member's pod", lists("0 of 1 ("))
    score.equal("a certificate user writes", put("color"), (0, "OK\n"))
    score.equal("below its prefix", release.ctl("get", "--prefix", "/"), "/blue/color\nnavy\n")
    score.equal("a password user reads the same keys", release.client("etcd-readonly", "get", "color", user="dashboard"), (0, "color\nnavy\n"))
    fails(score, "other callers are refused", release.client("etcd-readwrite", "get", "color", user=None), "no tenant")
    score.check("the usage is measured", lists("1 of 1 ("))
    fails(score, "the quota holds", put("second"), "tenant quota exceeded")
    former, = release.node.find(release, "readwrite")
    release.apply("upgrade")
    assert until(lambda: former not in release.node.find(release, "readwrite"), PATIENCE_SECONDS)
    score.check("an upgrade raises the limit", lists("1 of 1000000 ("))
    score.equal("and the write succeeds", put("second"), (0, "OK\n"))
    score.equal("no member restarted, and no pod crashed", (release.members, release.node.faults), ([member], []))


def issue(request, authority):
    names = [*map(x509.DNSName, request.get("dnsNames", [])), *(x509.IPAddress(ipaddress.ip_address(text)) for text in request.get("ipAddresses", []))]
    usage = [usage for text, usage in zip(("server auth", "client auth"), pki.BOTH) if text in request["usages"]]
    made = pki.make("/CN=" + request["commonName"] if "commonName" in request else "", authority, names, usage, flags=["digital_signature"])
    return {"tls.crt": made.pem, "tls.key": made.key_pem(), "ca.crt": authority.pem}


if __name__ == "__main__":
    charts.need_helm()
    containers.need_image()
    enter()
    Score("helm_pods").run([lifecycle, upgrades, member_down, earlier_release, subchart, without_backups, existing_secrets, tenants])
