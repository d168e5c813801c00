"""The Kubernetes manifests and the Compose file of configs/: validated by a real API server, and their commands and probes run on hosts.

usage: join_manifests.py [CASE ...]
"""
import os
import pathlib
import shutil
import socket
import sys

import yaml

from support import kubernetes
from support.clusters import STEADY
from support.fleet import PATIENCE_SECONDS, SECRET, Fleet, Host, await_voters, enter
from support.lib import OURS, ROOT, Score, run, until

MANIFESTS = list(yaml.safe_load_all(pathlib.Path(ROOT, "configs/kubernetes/etcd.yaml").read_text()))
AS_ROOT = "--user=root:secret"


def validation(score):
    api = kubernetes.Kubernetes(kubernetes.Etcd(OURS, STEADY).urls).api
    api.call("POST", "/api/v1/namespaces", {"metadata": {"name": "trial"}})
    for manifest in MANIFESTS:
        group, plural = manifest["apiVersion"], (manifest["kind"].lower() + "s").replace("policys", "policies")
        created = api.call("POST", "/%s/%s/namespaces/trial/%s?fieldValidation=Strict" % ("apis" if "/" in group else "api", group, plural), manifest)
        score.equal("the API server accepts the %s %s" % (manifest["kind"], manifest["metadata"]["name"]), created["kind"], manifest["kind"])


class Workload:
    def __init__(self, kind):
        self.spec = next(manifest for manifest in MANIFESTS if manifest["kind"] == kind)["spec"]
        pod = self.spec["template"]["spec"]
        self.container, self.user = pod["containers"][0], pod["securityContext"]["runAsUser"]
        variables = ["%(name)s=%(value)s" % variable for variable in self.container.get("env", [])]
        self.command = ["env", *variables, "setpriv", "--reuid=%d" % self.user, "--regid=%d" % self.user, "--clear-groups", *self.container["command"]]

    def start(self, host):
        os.chown(host.volume, self.user, self.user)
        host.start()

    def passes(self, name, host):
        probe = self.container[name + "Probe"]
        ports = {port["name"]: port["containerPort"] for port in self.container["ports"]}
        if "httpGet" in probe:
            return host.get(probe["httpGet"]["path"], ports[probe["httpGet"]["port"]])[0] == 200
        with socket.socket() as connection:
            return connection.connect_ex((host.address, ports[probe["tcpSocket"]["port"]])) == 0


def enable_authentication(host):
    host.must("user", "add", "root:secret")
    host.must("auth", "enable")


def pods(score):
    members, proxies = Workload("StatefulSet"), Workload("Deployment")
    mount = next(mount["mountPath"] for mount in members.container["volumeMounts"] if mount["name"] == "join")
    os.mkdir(mount)
    shutil.copy(SECRET, mount + "/secret")
    fleet = Fleet(command=members.command, name=members.spec["serviceName"] + ".test")
    hosts = fleet.add(*("etcd-%d" % number for number in range(members.spec["replicas"])), starts=False)
    proxy = Host("proxy", proxies.command)
    for workload, host in ((proxies, proxy), (members, hosts[0])):
        workload.start(host)
        score.check("%s is live and not ready without a cluster" % host,
                    until(lambda: workload.passes("liveness", host)) and not workload.passes("readiness", host))
    for host in hosts[1:]:
        members.start(host)
    await_voters(hosts)[0].must("put", "key", "value")
    hosts[0].wipe()
    hosts[0].new_address()
    fleet.publish()
    members.start(hosts[0])
    for workload, host in [(members, host) for host in await_voters(hosts)] + [(proxies, proxy)]:
        score.check("%s passes both probes" % host, until(lambda: workload.passes("liveness", host) and workload.passes("readiness", host)))
    score.equal("the proxy reads and does not write", (proxy.must("get", "key"), proxy.ctl("put", "key", "other")[0]), ("key\nvalue\n", 1))
    enable_authentication(hosts[1])
    for workload, host in ((members, hosts[0]), (proxies, proxy)):
        host.wipe()
        workload.start(host)
    for workload, host in [(members, host) for host in hosts] + [(proxies, proxy)]:
        score.check("%s passes both probes with authentication" % host,
                    until(lambda: workload.passes("liveness", host) and workload.passes("readiness", host), PATIENCE_SECONDS))
    score.equal("the proxy serves only users", (proxy.must(AS_ROOT, "get", "key"), proxy.ctl("get", "key")[0]), ("key\nvalue\n", 1))


def compose(score):
    services = yaml.safe_load(pathlib.Path(ROOT, "configs/compose/compose.yaml").read_text())["services"]
    environment = ["env", *("%s=%s" % pair for pair in services["etcd"]["environment"].items())]

    def is_healthy(host):
        return run(host.inside(environment + services["etcd"]["healthcheck"]["test"][1:]))[0] == 0
    fleet, proxy = Fleet(command=environment + services["etcd"]["command"]), Host("proxy", services["proxy"]["command"])
    proxy.start()
    for _ in range(2):
        # Compose recreates a container with a new host name and its old volume.
        for host in fleet.hosts or fleet.add(*["new"] * services["etcd"]["deploy"]["replicas"], starts=False):
            host.kill()
            host.name = os.urandom(6).hex()
            host.start()
        for host in await_voters(fleet.hosts):
            score.check("the health check passes", until(lambda: is_healthy(host)))
        assert until(lambda: proxy.get("/health", headers={"Host": "proxy:2379"})[0] == 200, PATIENCE_SECONDS)
        proxy.must("put", fleet.hosts[0].name, "")
    score.equal("one cluster has both writes", len(proxy.must("get", "", "--prefix").split()), 2)
    enable_authentication(proxy)
    for host in fleet.hosts:
        score.check("the health check passes with authentication", until(lambda: is_healthy(host)))
    score.equal("the proxy serves only users", (proxy.ctl(AS_ROOT, "put", "a", "b")[0], proxy.ctl("put", "a", "b")[0]), (0, 1))
    for host in fleet.hosts[1:]:
        host.kill()
    score.check("the health check fails without a quorum", not is_healthy(fleet.hosts[0]))


if __name__ == "__main__":
    if "--list" not in sys.argv:
        kubernetes.need_kubernetes()
    enter()
    Score("join_manifests").run([validation, pods, compose])
