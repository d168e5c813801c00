"""The rows of three members, of the join secret, and of an outage."""
import contextlib
import os
import ssl
import time

from features.clients import Client, KV, key_name, message, prefix, put, watch
from features.lab import group, wait_for
from features.members import add_users, enable_authentication, grant, log_in, renew, together


def leader_and_follower(lab, *flags):
    members = [each.wait() for each in lab.members(3, *flags)]
    leader = next(each for each in members if each.metric("etcd_server_is_leader"))
    return leader, next(each for each in members if each is not leader)


@group(2_000)
def three_members(lab, n):
    leader, follower = leader_and_follower(lab)
    client = follower.client()

    @contextlib.contextmanager
    def rows(name):
        with lab.row(f"three members, {name}: leader", leader), lab.row(f"three members, {name}: follower", follower):
            yield
    with rows("N puts at a follower"):
        client.calls(KV + "Put", [put(key_name(i)) for i in range(n)])
    with rows("N gets at a follower"):
        client.calls(KV + "Range", [message(1, key_name(i)) for i in range(n)])
    grant(client, n)
    with rows("N renewals at a follower"):
        renew(client, n)
    watching = follower.client()
    watching.keeps = False
    watching.watch_all([watch("/one/", "/one0")] * n)
    with rows("5 events for N watchers at a follower"):
        for _ in range(5):
            goal = watching.messages + n
            client.call(KV + "Put", put("/one/x"))
            watching.until(lambda: watching.messages >= goal)
    client.fill(500, "/page/")
    with rows("N / 20 clients list 500 keys at a follower"):
        together(follower, n // 20, KV + "Range", prefix("/page/"))


@group(50, go=False)
def join_secret(lab, n):
    """A member whose only security setting is the secret."""
    with open(os.open(lab.folder + "/secret", os.O_WRONLY | os.O_CREAT, 0o600), "w") as file:
        file.write(os.urandom(32).hex())
    member = lab.members(1, "--join-secret-file", "secret", tls=True)[0]
    root = ["etcdctl", "--endpoints", member.address, "--join-secret-file", "secret"]
    wait_for(lambda: "ready to serve client requests" in open(member.log).read())
    lab.tool("join secret: etcdctl cert", *root, "cert", "shop", "--read", "/k/", "--write", "/k/")
    lab.tool("join secret: 20 starts of etcdctl with the secret", *root, "get", "none", times=20)
    lab.tool("join secret: 20 starts of etcdctl with issued files", "etcdctl", "--certs-dir", "shop", "get", "/k/none", at=member, times=20)
    member.tls = ssl.create_default_context(cafile=lab.folder + "/shop/ca.crt")
    member.tls.load_cert_chain(lab.folder + "/shop/tls.crt", lab.folder + "/shop/tls.key")
    member.tls.set_alpn_protocols(["h2"])
    with lab.row("join secret: N handshakes with an issued certificate", member):
        for _ in range(n):
            member.client().call(KV + "Range", message(1, "/k/none"))
    with lab.row("join secret: 20 N puts with an issued certificate", member):
        member.client().calls(KV + "Put", [put(key_name(i)) for i in range(20 * n)])


@group(20, go=False)
def outage(lab, n):
    member = lab.member()
    add_users(member.client(), n)
    root = enable_authentication(member)
    root.calls(KV + "Put", [put(f"/u/{i}/key") for i in range(n)])
    proxy = lab.mirror(member, "--stale", "1h", "--cache-credentials", "--mirror-user", "root:secret")
    users = [f"user{i}" for i in range(n)]
    readers = [Client(proxy.port, token=token) for token in log_in(Client(proxy.port), users)]

    def read():
        for i, reader in enumerate(readers):
            reader.calls(KV + "Range", [message(1, f"/u/{i}/key")] * 100)
    read()
    proxy.client().call(KV + "Range", message(1, "probe"))
    time.sleep(3)
    member.process.kill()
    with lab.row("outage: it begins beside N users", proxy):
        time.sleep(4)
    with lab.row("outage: N users read 100 times each", proxy):
        read()
