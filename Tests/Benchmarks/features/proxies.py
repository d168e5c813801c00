"""The rows of proxies."""
import json
import os
import shutil
import time

from features.clients import AUTH, Client, KV, Web, b64, connect, key_name, message, prefix, put, raw_request, read_replies, txn
from features.lab import cpu_of, group, wait_for
from features.members import add_users, enable_authentication, grant, log_in, renew, watcher_rows
from support.lib import free_port


@group(5_000, go=False)
def shared_watchers(lab, n):
    member = lab.member()
    watcher_rows(lab, n, member, lab.proxy(member, "--share").start(), "--share: ")


@group(5_000, go=False)
def mirrored_watchers(lab, n):
    member = lab.member()
    watcher_rows(lab, n, member, lab.mirror(member), "mirror: ")


@group(1_000)
def shared_reads(lab, n):
    member = lab.member()
    member.client().fill(n)
    proxy = lab.proxy(member, "--share").start()
    client, before = proxy.client(), cpu_of(member.pid)
    with lab.row("--share: 20,000 serializable gets of N keys", proxy):
        client.calls(KV + "Range", [message(1, key_name(i // 2 % n), 7, 1) for i in range(20_000)])
    lab.note("--share: 20,000 serializable gets of N keys: member", cpu_of(member.pid) - before)
    if lab.is_ours:
        grant(member.client(), n)
        with lab.row("--share: renew N leases", proxy):
            renew(client, n)
    member.client().fill(10 * n, "/ns/k/")
    proxy = lab.proxy(member, "--namespace", "/ns").start()
    client = proxy.client()
    client.keeps = False
    with lab.row("--namespace: range of 10 N keys", proxy):
        client.call(KV + "Range", prefix("/k/"))


@group(20_000, go=False)
def mirror(lab, n):
    member = lab.member()
    client = member.client()
    client.fill(n)
    proxy = lab.proxy(member, "--mirror", "all", "--stale", "1h")
    lab.started("mirror: load N keys", proxy, proxy.follows)
    with lab.row("mirror: N / 2 changes", proxy, settles=True):
        client.fill(n // 2)
    reader, web = proxy.client(), Web(proxy.port)
    reader.keeps = False
    with lab.row("mirror: range of N keys", proxy):
        reader.call(KV + "Range", prefix("/k/"))
    with lab.row("mirror: JSON range of N keys", proxy):
        web.post("kv/range", key=b64("/k/"), range_end=b64("/k0"))
    with lab.row("mirror: /kv/ pages of all N keys", proxy):
        path = "/kv/k/?prefix&limit=1000"
        while path:
            path = json.loads(web(path)).get("next")
    reader.close()
    proxy.stop()
    lab.started("mirror: restart with N keys", proxy, proxy.follows)
    with lab.row("mirror: deletion of N keys", proxy, settles=True):
        client.call(KV + "DeleteRange", prefix("/k/"))
        proxy.client().count("/k/")


def wait_at(proxy, path, count):
    """Connections that wait for a change of `path`, which ends with ? or &. They arrive one by one."""
    web, links = Web(proxy.port), []
    web(path)
    request = raw_request("GET", path + "wait=300s", headers=f"If-None-Match: {web.reply.headers['etag']}\r\n")
    for i in range(count):
        links.append(connect(proxy.port, request))
        if i % 25 == 24:
            web(path)
    return links


@group(200, go=False)
def kv_waiters(lab, n):
    member = lab.member()
    client = member.client()
    client.fill(1000)
    shapes = [("a key", "/kv/small?", "/small", 10), ("a key of 200 kB", "/kv/large?", "/large", 100_000),
              ("a list of 1,000 keys", "/kv/k/?prefix&limit=1000&", key_name(0), 128)]
    for kind in "plain proxy", "mirror":
        for what, path, key, size in shapes:
            client.call(KV + "Put", put(key, os.urandom(size).hex()))
            proxy = lab.mirror(member) if kind == "mirror" else lab.proxy(member).start()
            with lab.row(f"/kv/, {kind}: N clients begin to wait for {what}", proxy, settles=True):
                links = wait_at(proxy, path, n)
            with lab.row(f"/kv/, {kind}: one change wakes N clients of {what}", proxy):
                client.call(KV + "Put", put(key, os.urandom(size).hex()))
                read_replies(links)
            proxy.process.kill()
            for link in links:
                link.close()


def copied_by_nginx(lab, body, count):
    """The CPU time that one worker of nginx needs to send the body from a file to each connection, without sendfile."""
    port = free_port()
    with open(lab.folder + "/list", "wb") as file:
        file.write(body)
    with open(lab.folder + "/nginx.conf", "w") as file:
        file.write(f"""daemon off; master_process off; pid nginx.pid; events {{ worker_connections {2 * count + 100}; }}
            http {{ access_log off; client_header_timeout 300s; server {{ listen 127.0.0.1:{port} backlog=4096; root {lab.folder}; }} }}""")
    nginx = lab.spawn(["nginx", "-p", lab.folder, "-e", "nginx.log", "-c", "nginx.conf"])
    wait_for(lambda: Web(port)("/list"))
    links = [connect(port) for _ in range(count)]
    time.sleep(1)
    before = cpu_of(nginx.pid)
    for start in range(0, count, 500):
        for link in links[start:start + 500]:
            link.sendall(raw_request("GET", "/list"))
        read_replies(links[start:start + 500], 120)
    return cpu_of(nginx.pid) - before


@group(900, go=False)
def fleet(lab, n):
    member, path = lab.member(), "/kv/k/?prefix&limit=1000&"
    member.client().fill(1000)
    proxy = lab.mirror(member)
    links = wait_at(proxy, path, n)
    proxy.settle()
    with lab.row("one change reaches N waiters of a list of 1,000 keys", proxy):
        member.client().call(KV + "Put", put(key_name(0), os.urandom(128).hex()))
        read_replies(links, 120)
    for link in links:
        link.close()
    if shutil.which("nginx"):
        lab.note("the same bytes from nginx", copied_by_nginx(lab, Web(proxy.port)(path), n))


@group(500, go=False)
def tenants(lab, n):
    flags, context = lab.certificates()
    member = lab.member(*flags, "--client-cert-auth", "--identity-proxies", "user", tls=context)
    member.client().calls(KV + "Txn", [txn(put(f"/t/{i}/{j}") for j in range(10)) for i in range(n)])

    def write(most):
        with open(lab.folder + "/tenants.yml", "w") as file:
            file.write("admins: [user]\ntenants:\n" + "".join(
                f"  - {{name: t{i}, users: [{f'u{i}' if i else 'user'}], prefix: /t/{i}/, max-keys: {most}}}\n" for i in range(n)))
    write(1000)
    metrics, identity = free_port(), "--cert cert.pem --key key.pem --cacert cert.pem".split()
    proxy = lab.proxy(member, *flags, *identity, "--tenants-file", "tenants.yml", "--forward-identity", "--metrics-addr", f"127.0.0.1:{metrics}",
                      tls=context)
    lab.started("N tenants: start", proxy)
    client = proxy.client()
    client.call(KV + "Put", put("first"))
    time.sleep(1.5)
    with lab.row("N tenants: 3 s idle, member", member), lab.row("N tenants: 3 s idle, proxy", proxy):
        time.sleep(3)
    with lab.row("N tenants: 2,000 puts of one", proxy):
        client.calls(KV + "Put", [put(f"key{i % 10}") for i in range(2000)])
    with lab.row("N tenants: /metrics", proxy):
        Web(metrics)("/metrics")
    with lab.row("N tenants: tenant list, proxy", proxy):
        lab.tool("N tenants: tenant list -w table", "etcdctl", "--endpoints", "https://" + proxy.address, *identity, "tenant", "list", "-w", "table")
    write(1001)
    with lab.row("N tenants: reload", proxy):
        lab.tool(None, "etcd", "reload", proxy.pid)


@group(10, go=False)
def cached_credentials(lab, n):
    member = lab.member()
    add_users(member.client(), n)
    root = enable_authentication(member)
    proxy = lab.mirror(member, "--stale", "1h", "--cache-credentials", "--mirror-user", "root:secret")
    with lab.row("--cache-credentials: N users log in", proxy, settles=True):
        log_in(Client(proxy.port), [f"user{i}" for i in range(n)])
        time.sleep(1)
    with lab.row("--cache-credentials: one new role, member", member), lab.row("--cache-credentials: one new role, proxy", proxy):
        root.call(AUTH + "RoleAdd", message(1, "new"))
        time.sleep(6)
