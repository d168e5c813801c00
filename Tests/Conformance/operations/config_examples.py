"""The commented examples in configs/: each is uncommented and run with the shipped certificates, on its own ports in a network namespace.

usage: config_examples.py [case ...]
"""
import base64
import functools
import json
import os
import re
import shutil
import signal
import subprocess
import sys
from pathlib import Path

from support import alerts
from support.clusters import PATIENT_ETCDCTL
from support.fronts import FrontProcess, fetch
from support.lib import OURCTL, OURS, ROOT, Score, need, run, scratch, until
from support.zones import Names, within

CONFIGS: Path = Path(ROOT, "configs")
SETTING: re.Pattern = re.compile(r"^( *)#(?= *(?:- )?(?!usage:)([a-z][\w-]*(?=:(?: |$))|[A-Z_]+(?==)))", re.M)
COMMAND: re.Pattern = re.compile(r"^#   +([a-z]+ .*?)(?:  .*)?$", re.M)
# The settings, and the programs of the commands, that the cases below run. Add a check to a case before you add a name here.
COVERED: dict[str, str] = {
    "proxy.yml": "mirror stale cert-file key-file trusted-ca-file cert key cacert",
    "proxy-readonly.yml": "client-transport-security cert-file key-file trusted-ca-file peer-transport-security cert-file key-file trusted-ca-file",
    "tenants/proxy.yml": "enable-distributed-tracing distributed-tracing-address distributed-tracing-service-name sh for etcd",
    "tenants/users.yml": "etcdctl etcdctl",
    "etcd.env": "ETCD_WAL_DIR ETCD_QUOTA_BACKEND_BYTES ETCD_AUTO_COMPACTION_MODE ETCD_AUTO_COMPACTION_RETENTION ETCD_SNAPSHOT_COUNT "
                "ETCD_HEARTBEAT_INTERVAL ETCD_ELECTION_TIMEOUT ETCD_CERT_FILE ETCD_KEY_FILE ETCD_TRUSTED_CA_FILE ETCD_CLIENT_CERT_AUTH "
                "ETCD_IDENTITY_PROXIES ETCD_IDENTITY_PROXIES_ALLOW_ROOT ETCD_LOGGER ETCD_LOG_LEVEL ETCD_LOG_OUTPUTS ETCD_LISTEN_METRICS_URLS "
                "ETCD_ENABLE_DISTRIBUTED_TRACING ETCD_DISTRIBUTED_TRACING_ADDRESS ETCD_DISTRIBUTED_TRACING_INSTANCE_ID "
                "ETCD_DISTRIBUTED_TRACING_SAMPLING_RATE",
    "etcd-join.env": "ETCD_JOIN_REPLACE_AFTER",
    "etcd.conf.yml": "log-output debug log-package-levels host-whitelist ca-file ca-file etcd etcd",
    "kubernetes/etcd.yaml": "kubectl",
    # helm_chart.py renders these.
    "helm/etcd/values.yaml": "name permissions",
    # Docker itself is not run: join_manifests.py starts the services of this file as Compose would.
    "compose/compose.yaml": "openssl docker",
}
CLIENT: list[str] = ["--endpoints=https://127.0.0.1:2379", "--cacert=ca.pem", "--cert=client.pem", "--key=client-key.pem"]


def uncommented(name: str) -> str:
    return SETTING.sub(r"\1", (CONFIGS / name).read_text())


def commands(name: str) -> list[str]:
    return COMMAND.findall((CONFIGS / name).read_text())


def variables(text: str) -> dict[str, str]:
    return {**os.environ, **dict(re.findall(r"^(\w+)=(.*)", text, re.M))}


@functools.cache
def certificates() -> str:
    os.mkdir(folder := scratch("pki"))
    subprocess.run(["sh", CONFIGS / "pki/certificates.sh", "--peer-ca", "127.0.0.1"], cwd=folder, check=True, capture_output=True)
    return folder


def enter_new_directory() -> None:
    os.chdir(shutil.copytree(certificates(), scratch("work")))


def start(score: Score, *flags: str, env: dict[str, str] | None = None, port: int = 2379) -> FrontProcess:
    code, _, err = run([OURS, *flags, "--check-config"], env=env)
    score.check("--check-config accepts every setting", code == 0 and not re.search("key usage|unknown|unrecognized", err), err)
    return FrontProcess([OURS, *flags], port, env=env)


def succeeds(*words: str) -> bool:
    return until(lambda: run([OURCTL, *words])[0] == 0, 60)


def add_tenant_files() -> None:
    shutil.copytree(CONFIGS / "tenants", ".", dirs_exist_ok=True)
    for command in commands("tenants/proxy.yml")[:2]:
        code, _, err = run(["sh", "-ec", command], env={"CONFIGS": str(CONFIGS)})
        assert code == 0, err


def add_users(port: int) -> None:
    assert succeeds(*as_user("root", port), "endpoint", "health")
    for command in commands("tenants/users.yml"):
        code, _, err = run([OURCTL, *command.replace(":2379", f":{port}").split()[1:]])
        assert code == 0, err


def as_user(user: str, port: int) -> list[str]:
    return [f"--endpoints=https://127.0.0.1:{port}", "--cacert=ca.pem", f"--cert={user}.pem", f"--key={user}-key.pem"]


def coverage(score: Score) -> None:
    texts: dict[str, str] = {str(path.relative_to(CONFIGS)): path.read_text() for path in CONFIGS.rglob("*") if path.is_file()}
    for name in sorted({*texts, *COVERED}):
        found: list[str] = [key for _, key in SETTING.findall(texts[name])] + [command.split()[0] for command in commands(name)]
        score.equal(f"every example in {name} is tested", found, COVERED.get(name, "").split())


def proxy_file(score: Score) -> None:
    enter_new_directory()
    url: str = "https://127.0.0.1:12379"
    FrontProcess([OURS, *f"""--listen-client-urls={url} --advertise-client-urls={url}
        --cert-file=server.pem --key-file=server-key.pem --trusted-ca-file=ca.pem --client-cert-auth""".split()], 12379)
    assert succeeds(f"--endpoints={url}", *CLIENT[1:], "put", "a", "1")
    Path("proxy.yml").write_text(uncommented("proxy.yml"))
    proxy: FrontProcess = start(score, "proxy", "--config-file=proxy.yml")
    score.check("client.pem reads through the proxy", until(lambda: run([OURCTL, *CLIENT, "get", "a"])[1] == "a\n1\n"), proxy.tail())
    score.check("and cannot write", "readonly" in run([OURCTL, *CLIENT, "put", "a", "2"])[2])
    curl: list[str] = ["curl", "-sf", "--cacert", "ca.pem", "https://127.0.0.1:2379/metrics"]
    score.check("a client needs a certificate", run(curl)[0])
    score.check("the mirror follows", until(lambda: "\netcd_proxy_mirror_following 1" in run([*curl, "--cert", "client.pem", "--key", "client-key.pem"])[1]))


def readonly_proxy(score: Score) -> None:
    enter_new_directory()
    client, peer = "https://127.0.0.1:12379", "https://127.0.0.1:12380"
    FrontProcess([OURS, *f"""--name=m1 --initial-cluster=m1={peer} --listen-peer-urls={peer} --initial-advertise-peer-urls={peer}
        --listen-client-urls={client} --advertise-client-urls={client}
        --cert-file=server.pem --key-file=server-key.pem --trusted-ca-file=ca.pem --client-cert-auth
        --peer-cert-file=peer.pem --peer-key-file=peer-key.pem --peer-trusted-ca-file=peer-ca.pem --peer-client-cert-auth""".split()], 12379)
    assert succeeds(f"--endpoints={client}", *CLIENT[1:], "put", "a", "1")
    Path("proxy.yml").write_text(uncommented("proxy-readonly.yml").replace("http://", "https://"))
    proxy: FrontProcess = start(score, "--config-file=proxy.yml")
    score.check("client.pem reads through the proxy", until(lambda: run([OURCTL, *CLIENT, "get", "a"])[1] == "a\n1\n"), proxy.tail())
    score.check("and cannot write", "readonly" in run([OURCTL, *CLIENT, "put", "a", "2"])[2])
    score.check("a client needs a certificate", run(["curl", "-sf", "--cacert", "ca.pem", "https://127.0.0.1:2379/version"])[0])


def start_member(score: Score) -> FrontProcess:
    text: str = re.sub("/data/etcd(/pki)?", os.getcwd(), uncommented("etcd.env")).replace("CLIENT_URLS=http:", "CLIENT_URLS=https:")
    return start(score, env=variables(text))


def member_variables(score: Score) -> None:
    enter_new_directory()
    member: FrontProcess = start_member(score)
    score.check("client.pem writes", succeeds(*CLIENT, "put", "a", "1"), member.tail())
    score.check("a client needs a certificate", run(["curl", "-sf", "--cacert", "ca.pem", "https://127.0.0.1:2379/version"])[0])
    score.check("the WAL has its own directory", list(Path("wal").glob("*.wal")))
    score.check("the log is JSON", '{"level":"info"' in member.tail(), member.tail())
    score.equal("the metrics port answers", fetch("http://127.0.0.1:2381/metrics")[0], 200)


def tenants(score: Score) -> None:
    def ctl(user: str, *words: str) -> str:
        return "".join(run([OURCTL, *as_user(user, 23790), *words])[1:])

    enter_new_directory()
    add_tenant_files()
    for name, reason in (("ca", "already exists"), ("ca-key", "already exists"), ("a/b", "only letters")):
        score.check(f"no certificate is issued for {name}", reason in run(["sh", CONFIGS / "pki/named-certificate.sh", name])[2])
    start_member(score)
    add_users(2379)
    Path("proxy.yml").write_text(uncommented("tenants/proxy.yml"))
    proxy: FrontProcess = start(score, *commands("tenants/proxy.yml")[2].split()[1:], port=23790)
    assert succeeds(*as_user("root", 23790), "tenant", "list"), proxy.tail()
    score.equal("two tenants write the same key", [ctl("apiserver-" + name, "put", "a", name) for name in ("blue", "green")], ["OK\n"] * 2)
    score.equal("the readers see blue's value", ctl("dashboard", "get", "a"), "a\nblue\n")
    score.check("and cannot write", "readonly" in ctl("dashboard", "put", "a", "2"))
    for user, names in (("root", ["blue", "blue-readers", "green"]), ("apiserver-green", ["green"])):
        score.equal(f"the tenants that {user} can list", [line.split(",")[0] for line in ctl(user, "tenant", "list").splitlines()[1:]], names)
    score.check("another certificate lists none", "use --user or --cert" in ctl("client", "tenant", "list"))

    Path("tenants.yml").write_text(Path("tenants.yml").read_text().replace("128MiB", "15"))
    proxy.process.send_signal(signal.SIGHUP)
    score.check("SIGHUP applies a new limit", until(lambda: "13 B of 15 B" in ctl("root", "tenant", "list")), proxy.tail())
    if not shutil.which("promtool"):
        return print("SKIPPED: promtool of prometheus is missing")
    score.equal("the metrics port feeds the alert", alerts.firing(fetch("http://127.0.0.1:23791/metrics")[1]), {"etcdTenantNearQuota"})


def join_variables(score: Score) -> None:
    """With a cluster of one, and the secret that the Compose file's command creates."""
    enter_new_directory()
    subprocess.run(commands("compose/compose.yaml")[0], shell=True, check=True)
    Names("local=/example.com/", "host-record=etcd.example.com,10.77.0.1")
    env: dict[str, str] = variables(uncommented("etcd-join.env").replace("/etc/etcd/", "").replace("SIZE=3", "SIZE=1"))
    member: FrontProcess = start(score, "--initial-advertise-peer-urls=http://10.77.0.1:2380", "--advertise-client-urls=http://10.77.0.1:2379", env=env)
    score.check("the cluster bootstraps", succeeds("cluster", "init", "--join-secret-file=join.secret") and succeeds("put", "a", "1"), member.tail())


def sample_file(score: Score) -> None:
    enter_new_directory()
    Path("etcd.conf.yml").write_text(uncommented("etcd.conf.yml"))
    serve, check = (command.split()[1:] for command in commands("etcd.conf.yml"))
    score.equal("the command that checks it", run([OURS, *check])[0], 0)
    member: FrontProcess = start(score, *serve)
    score.check("the member serves", succeeds("put", "a", "1"), member.tail())


def kubernetes_secret(score: Score) -> None:
    if not shutil.which("kubectl"):
        return print("SKIPPED: kubectl is missing")
    secret: dict = json.loads(run(["sh", "-c", commands("kubernetes/etcd.yaml")[0] + " --dry-run=client -o json"])[1])
    manifests: str = (CONFIGS / "kubernetes/etcd.yaml").read_text()
    key: str = re.search(r"ETCD_JOIN_SECRET_FILE, value: \S*/(\w+)", manifests)[1]
    score.check("the pods mount the secret that the command creates",
                f"secretName: {secret['metadata']['name']}" in manifests and len(base64.b64decode(secret["data"][key])) == 64, secret)


if __name__ == "__main__":
    need("/usr/bin/cfssl", "Debian's golang-cfssl")
    if not os.environ.get("INSIDE") and "--list" not in sys.argv:
        sys.exit(within())
    os.environ.update(PATIENT_ETCDCTL)
    Score("config_examples").run([coverage, proxy_file, readonly_proxy, member_variables, tenants, join_variables, sample_file, kubernetes_secret])
