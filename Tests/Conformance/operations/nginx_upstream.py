"""Debian's nginx in front of three registered services, set up as the guide says: with the package's units, TLS, users and two mirrors.

Requests flow through nginx while the cluster, the passwords and the services change. None may fail, and nginx is reloaded only when the list has changed.

usage: nginx_upstream.py
"""
import json
import re
import sys
import threading
import time
import urllib.request
from pathlib import Path

from packages import INSTALL, SECURED_SERVICES, Operator, apt, prepare
from support import zones
from support.lib import Score, need, until
from support.machines import NETWORK, Machine, command, within
from support.workstation import blocks, manual_text

score = Score("nginx_upstream")
GUIDE = "service-discovery.md#put-nginx-in-front-of-a-service"
ROTATION = "service-discovery.md#rotate-the-passwords"
HOSTS: dict[str, int] = {"proxy1": 4, "proxy2": 5, "web1": 6, "web2": 7, "web3": 8, "lb": 9}
PROXIES, WEB = ["proxy1", "proxy2"], ["web1", "web2", "web3"]
# A fault must last longer than the default TTL of `register` and an election together, or it could not cost a registration.
FAULT_SECONDS = 20
# It sends each response with one write, so that stopping it cannot cut one short.
WEB_SERVER = r"""
import socket
listener = socket.create_server(("", 8080))
while True:
    connection, _ = listener.accept()
    with connection:
        try:
            connection.recv(65536)
            connection.sendall(b"HTTP/1.0 200 OK\r\n\r\n" + connection.getsockname()[0].encode())
        except OSError:
            pass
"""
WEB_UNIT = "[Service]\nExecStart=/usr/bin/python3 /srv/web.py\n[Install]\nWantedBy=multi-user.target\n"
MIRROR_USER = """etcdctl user add mirror:first && etcdctl role add mirror && etcdctl user grant-role mirror mirror
etcdctl role grant-permission mirror read --from-key ''"""


def get(machine: Machine) -> str:
    """The address of the service that has answered, or the error."""
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{machine.address}/", timeout=30) as reply:
            return reply.read().decode()
    except OSError as error:
        return repr(error)


class Traffic(threading.Thread):
    def __init__(self, balancer: Machine) -> None:
        super().__init__(daemon=True)
        self.balancer = balancer
        self.answers: list[str] = []
        self.is_over = threading.Event()
        self.start()

    def run(self) -> None:
        while not self.is_over.wait(0.02):
            self.answers.append(get(self.balancer))

    def take(self, count: int = 30) -> list[str]:
        """The answers since the last call, after `count` further ones."""
        wanted = len(self.answers) + count
        assert until(lambda: len(self.answers) >= wanted, 120), "nginx does not answer"
        taken = self.answers[:wanted]
        del self.answers[:wanted]
        return taken


def installed_image() -> str:
    machine = Machine(10)
    machine.must(blocks(manual_text(INSTALL))[0] + "systemctl disable --now etcd")
    apt(machine, "install python3-minimal")
    Path(machine.root, "etc/resolv.conf").write_text(f"nameserver {NETWORK}254\n")
    return machine.image()


class Site(Operator):
    """The secured cluster of the manual, its two mirrors, and the machines of the guide."""

    def __init__(self) -> None:
        self.image = installed_image()
        super().__init__(others=HOSTS.values(), image=self.image)
        self.score = score
        for name, number in HOSTS.items():
            self.machines[name] = self.machines.pop(f"m{number}")
        self.write_scp()
        self.balancer = self.machines["lb"]
        self.cluster: list[str] = ["m1", "m2", "m3"]
        self.names = zones.Names()
        self.publish()
        # Only this script's mount namespace sees the change.
        command(["mount", "--bind", self.image + "/etc/resolv.conf", "/etc/resolv.conf"])
        self.start_cluster()
        self.start_services()

    def publish(self) -> None:
        records = [f"host-record=etcd.example.com,{self.machines[name].address}" for name in self.cluster]
        records += [f"host-record={name}.example.com,{self.machines[name].address}" for name in PROXIES]
        self.names.set(f"listen-address={NETWORK}254", "local=/example.com/", "srv-host=_etcd-client-ssl._tcp.example.com,etcd.example.com,2379", *records)

    def start_members(self, *names: str) -> None:
        self.carry_out("The members", " ".join(names), blocks(manual_text(SECURED_SERVICES))[0])

    def start_cluster(self) -> None:
        """The first mirror loads the keys as the user of its certificate, and the second with a password file."""
        self.follow(["deploy.md#create-the-secret", "deploy.md#connect-as-root"])
        self.start_members(*self.cluster)
        self.must("until etcdctl endpoint health --cluster; do sleep 1; done\n" + MIRROR_USER)
        self.must("etcdctl cert edge --proxy --host proxy1.example.com --host proxy2.example.com; scp -r edge root@proxy1:; scp -r edge root@proxy2:")
        self.machines["proxy2"].must("echo first | install -D -m 400 -o etcd /dev/stdin /etc/etcd/mirror.password")
        for name, flags in (("proxy1", ""), ("proxy2", " --mirror-user mirror --mirror-password-file /etc/etcd/mirror.password")):
            self.carry_out("A mirror", name, blocks(manual_text(SECURED_SERVICES))[1].replace("--stale 1h", "--stale 1h --cache-credentials" + flags))

    def start_services(self) -> None:
        for name in WEB:
            machine = self.machines[name]
            Path(machine.root, "srv/web.py").write_text(WEB_SERVER)
            Path(machine.root, "etc/systemd/system/web.service").write_text(WEB_UNIT)
            machine.must("systemctl enable --now web")
        apt(self.balancer, "install nginx")
        self.balancer.must("echo 'error_log /var/log/nginx/notices notice;' >> /etc/nginx/nginx.conf && systemctl restart nginx")

    def addresses(self, names: list[str]) -> list[str]:
        return [self.machines[name].address for name in names]

    def has_list(self, names: list[str]) -> bool:
        file = Path(self.balancer.root, "etc/nginx/web.servers")
        return file.exists() and file.read_text() == "".join(f"server {address}:8080;\n" for address in self.addresses(names))

    def reloads(self) -> int:
        """As nginx itself counts them."""
        return len(re.findall(r": reconfiguring$", Path(self.balancer.root, "var/log/nginx/notices").read_text(), re.M))

    def keys(self) -> dict[str, int]:
        """The revision of each registration, which rises if its key was gone for however short a time."""
        return {kv["key"]: kv["mod_revision"] for kv in json.loads(self.must("etcdctl get --prefix /services/web/ -w json")).get("kvs", [])}

    def agents(self) -> list[str]:
        units = [(name, "etcd-register@web") for name in WEB] + [("lb", "etcd-follow@nginx")]
        return [self.machines[name].must("systemctl show -p MainPID -p ActiveState " + unit) for name, unit in units]

    def journal(self, name: str) -> str:
        return self.machines[name].must("journalctl --no-pager -o short-precise -n 40 -u 'etcd-register@*' -u 'etcd-follow@*' -u etcd-proxy")

    def journals(self) -> str:
        return "\n" + "".join(map(self.journal, HOSTS))

    def is_following(self, proxy: str) -> bool:
        return "\netcd_proxy_mirror_following 1" in self.here(f"curl -sS --noproxy '*' --cacert edge/ca.crt https://{proxy}.example.com:2379/metrics")[1]


class Trial:
    """What happens to a site that serves requests."""

    def __init__(self, site: Site) -> None:
        self.site = site
        self.serving: list[str] = WEB
        self.await_list()
        # The services may have registered one by one, and the last reload may still be due.
        assert until(lambda: not Path(site.balancer.root, "etc/nginx/.web.servers.pending").exists()), site.journals()
        self.await_workers()
        self.reloads = site.reloads()
        self.traffic = Traffic(site.balancer)

    def await_list(self) -> None:
        assert until(lambda: self.site.has_list(self.serving), 90), f"the file does not list {self.serving}" + self.site.journals()

    def await_workers(self) -> None:
        """Waits until nginx sends requests to exactly the services that are serving."""
        wanted = set(self.site.addresses(self.serving))
        assert until(lambda: {get(self.site.balancer) for _ in range(30)} == wanted, 90), f"nginx does not use {self.serving}" + self.site.journals()

    def verify(self, title: str, serving: list[str] | None = None) -> None:
        """`serving` is the new list, if it has changed."""
        site = self.site
        allowed = set(site.addresses(self.serving + (serving or [])))
        if serving:
            self.serving = serving
            self.reloads += 1
            self.await_list()
            until(lambda: site.reloads() >= self.reloads)
            self.await_workers()
        answers = self.traffic.take()
        passed = [score.equal(f"{title}: no request fails", [answer for answer in answers if answer not in allowed], []),
                  score.check(f"{title}: the file lists the running services", site.has_list(self.serving)),
                  score.equal(f"{title}: nginx is reloaded once for each change of the list", site.reloads(), self.reloads)]
        print(f"({title}: {len(answers)} requests)" + ("" if all(passed) else site.journals()), flush=True)

    def replace_members(self) -> None:
        """Each machine loses power, and its successor has another name and address."""
        site = self.site
        for old, number in zip(list(site.cluster), (11, 12, 13)):
            new, identifier = f"m{number}", site.members()[old]["ID"]
            site.machines[new] = Machine(number, site.image)
            site.write_scp()
            site.must(f"scp join.secret root@{new}:")
            site.retire(old)
            site.cluster = [name for name in site.cluster if name != old] + [new]
            site.publish()
            site.start_members(new)
            site.must(f"until etcdctl member list > list && ! grep ' {old},' list; do etcdctl member remove {identifier:x} || sleep 1; done")
            site.must(f"until etcdctl member list | grep ' {new},.*false$' && etcdctl endpoint health --cluster; do sleep 1; done")
            self.verify(f"{new} replaces {old}")
        score.equal("no member of the first cluster is left", sorted(site.members()), site.cluster)

    def freeze_members(self) -> None:
        """One at a time, so that the leader and the member of each service are among them."""
        for name in self.site.cluster:
            self.site.machines[name].must("systemctl kill --signal=STOP etcd")
            time.sleep(FAULT_SECONDS)
            self.verify(f"{name} is frozen")
            self.site.machines[name].must("systemctl kill --signal=CONT etcd")
            self.site.must("until etcdctl endpoint health --cluster; do sleep 1; done")

    def rotate_passwords(self) -> None:
        site = self.site
        site.must("cp web.password old.password")
        site.follow([ROTATION])
        site.machines["proxy2"].must("echo second > /etc/etcd/mirror.password")
        site.must("echo second | etcdctl user passwd mirror --interactive=false")
        error = site.here("etcdctl --user web --password-file old.password get /services/web/")[2]
        score.check("the old password is refused", "authentication failed" in error, error)
        time.sleep(FAULT_SECONDS)
        site.carry_out("The logins", "here", blocks(manual_text(GUIDE).replace(manual_text(ROTATION), ""))[-1])
        for name in PROXIES:
            score.check(f"{name} follows the new members with the new password", until(lambda: site.is_following(name)), site.journal(name))
        self.verify("the passwords are rotated")

    def publish_bad_values(self) -> None:
        site = self.site
        for key, value, logged in (("typo", f"{NETWORK}6:80800", "invalid port"), ("injection", f"{NETWORK}6:8080; server {NETWORK}254:80", "/injection")):
            site.must(f"etcdctl put /services/web/{key} '{value}'")
            score.check(f"the log reports the {key}", until(lambda: logged in site.journal("lb")), site.journal("lb"))
            self.await_list()
            score.equal(f"nginx could start despite the {key}", site.balancer.run("nginx -t")[0], 0)
            self.verify(f"the {key} is published")
            site.must(f"etcdctl del /services/web/{key}")

    def stop_cluster(self) -> None:
        """Either mirror alone serves a `follow` that starts during the outage."""
        site = self.site
        for name in site.cluster:
            site.machines[name].must("systemctl stop etcd")
        time.sleep(FAULT_SECONDS)
        self.verify("the cluster is stopped")
        for name in PROXIES:
            site.machines[name].must("systemctl stop etcd-proxy")
            score.check(f"follow starts without the cluster and {name}", site.balancer.run("systemctl restart etcd-follow@nginx")[0] == 0, site.journal("lb"))
            site.machines[name].must("systemctl start etcd-proxy")
        self.verify("follow is restarted during the outage")
        for name in site.cluster:
            site.machines[name].must("systemctl start --no-block etcd")
        site.must("until etcdctl endpoint health --cluster; do sleep 1; done")
        time.sleep(FAULT_SECONDS)
        self.verify("the cluster is back")

    def run(self) -> None:
        site = self.site
        keys, agents = site.keys(), site.agents()
        for step in (self.replace_members, self.freeze_members, self.rotate_passwords, self.publish_bad_values):
            step()
            if not score.equal(f"{step.__name__}: no registration was interrupted", site.keys(), keys):
                print(site.journals())
        score.equal("no agent was restarted", site.agents(), agents)
        site.machines["web3"].must("systemctl stop web")
        self.verify("a service is stopped", WEB[:2])
        keys = site.keys()
        self.stop_cluster()
        score.equal("the registrations have outlasted the outage", site.keys(), keys)
        site.machines["web3"].must("systemctl start web")
        self.verify("the service is started again", WEB)
        self.traffic.is_over.set()


def guide() -> None:
    need(zones.DNSMASQ, "Debian's dnsmasq")
    site = Site()
    site.follow([GUIDE], [ROTATION])
    Trial(site).run()
    site.balancer.kill()
    site.machines["web1"].must("systemctl stop web")
    site.balancer.start()
    score.check("after a power cut, nginx starts with the current list", site.has_list(WEB[1:]) and get(site.balancer) in site.addresses(WEB[1:]),
                site.journal("lb"))


if "--list" not in sys.argv:
    within(prepare)
score.run([guide])
