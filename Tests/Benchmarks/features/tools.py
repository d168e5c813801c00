"""The rows of `etcdctl` and `etcdutl`."""
import os
import time

from features.clients import KV, MAINTENANCE, b64, message, prefix, put, revision
from features.lab import anonymous, cpu_of, ends_with, group, wait_for


@group(10_000)
def etcdctl(lab, n):
    member = lab.member()
    client = member.client()
    client.fill(n)
    lab.tool("etcdctl: 20 starts with one get", "etcdctl", "get", "none", at=member, times=20)
    for flags in ("", "-w json", "-w fields", "-w protobuf", "--hex", "--keys-only", "--sort-by MODIFY"):
        lab.tool(f"etcdctl get --prefix {flags}", "etcdctl", "get", "--prefix", "/k/", *flags.split(), at=member)
    client.call(KV + "Put", put("/k/last", "end"))
    for flags in ("", "-w json", "-w fields"):
        lab.tool(f"etcdctl watch --rev 1 {flags}", "etcdctl", "watch", "--prefix", "/k/", "--rev", 1, *flags.split(), at=member,
                 done=ends_with("/k/last", b64("/k/last")))
    for flags in ("", "-w json"):
        lab.tool(f"etcdctl txn with a get of all keys {flags}", "etcdctl", "txn", *flags.split(), at=member, stdin=b"\nget --prefix /k/\n\n\n")
    lab.tool("etcdctl put of 14 N bytes from standard input, 5 times", "etcdctl", "put", "large", at=member, stdin=b"x" * (n * 14), times=5)
    lab.tool("etcdctl del --prev-kv -w json", "etcdctl", "del", "--prefix", "/k/", "--prev-kv", "-w", "json", at=member)


@group(500)
def make_mirror(lab, n):
    source, target = lab.member(), lab.member()
    client, copy = source.client(), target.client()
    last = client.fill(n)
    lab.tool("make-mirror: copy N keys", "etcdctl", "make-mirror", target.address, at=source, done=lambda _: copy.count("/k/") == n)
    client.fill(4 * n, "/l/")
    lab.tool("make-mirror: 4 N changes", "etcdctl", "make-mirror", "--rev", last + 1, target.address, at=source,
             done=lambda _: copy.count("/l/") == 4 * n)


@group(20_000)
def snapshots(lab, n):
    member = lab.member()
    member.client().fill(n)
    member.settle()
    with lab.row("snapshot save: member", member):
        lab.tool("snapshot save: tool", "etcdctl", "snapshot", "save", "saved.db", at=member)
    lab.tool("etcdutl snapshot status", "etcdutl", "snapshot", "status", "saved.db")
    lab.tool("etcdutl snapshot restore", "etcdutl", "snapshot", "restore", "saved.db", "--data-dir", "restored")
    for name, method in ("HashKV", "HashKV"), ("defragmentation", "Defragment"):
        with lab.row(name, member):
            member.client().call(MAINTENANCE + method)
    member.stop()
    lab.started("restart of a member", member)
    member.stop()
    lab.tool("etcdutl hashkv", "etcdutl", "hashkv", member.data + "/member/snap/db")
    lab.tool("etcdutl defrag", "etcdutl", "defrag", "--data-dir", member.data)
    if lab.is_ours:
        lab.tool("etcdutl migrate to Go", "etcdutl", "migrate", "--data-dir", member.data, "--target-version", "3.7")
        lab.started("first start on a store in Go's format", member)


@group(10_000, go=False)
def backups(lab, n):
    os.mkdir(lab.folder + "/target")
    member = lab.member("--backup-dir", "target")
    client = member.client()
    wait_for(lambda: member.metric("etcd_backup_last_success_timestamp_seconds"), pause=0.5)
    with lab.row("writes of N keys with a continuous backup", member):
        last = client.fill(n)
    deletion = revision(client.call(KV + "DeleteRange", prefix("/k/")))
    member.settle()
    with lab.row("undelete: member", member):
        lab.tool("undelete: tool", "etcdctl", "undelete", "/k/", at=member)
    lab.tool("undelete --dry-run -w json", "etcdctl", "undelete", "/k/", "--rev", last, "--dry-run", "-w", "json", at=member)
    with lab.row("space: member", member):
        lab.tool("space: tool", "etcdctl", "space", at=member)
    with lab.row("doctor: member", member):
        lab.tool("doctor: tool", "etcdctl", "doctor", at=member, may_fail=True)
    client.call(KV + "Compact", message(1, revision(client.call(KV + "DeleteRange", prefix("/k/"))), 2, 1))
    lab.tool("undelete --from a backup", "etcdctl", "undelete", "/k/", "--deletion", deletion, "--from", "target", at=member)
    member.stop()
    lab.tool("backup list", "etcdctl", "backup", "list", "target")
    lab.tool("backup verify", "etcdctl", "backup", "verify", "target")
    lab.tool("restore to a revision", "etcdctl", "snapshot", "restore", "--from", "target", "--revision", last, "--data-dir", "restored")


@group(2_000, go=False)
def follow(lab, n):
    member = lab.member()
    client = member.client()
    client.fill(n)
    lab.tool("follow --prefix --once", "etcdctl", "follow", "--once", "--prefix", "/k/", "once.json", at=member)
    follower = lab.spawn([lab.programs + "/etcdctl", "--endpoints", member.address, "follow", "--prefix", "/k/", "keys.json"])
    wait_for(lambda: os.path.exists(lab.folder + "/keys.json"))
    before = cpu_of(follower.pid)
    with lab.row("follow --prefix of N keys, 10 changes: member", member):
        for i in range(10):
            client.call(KV + "Put", put("/k/z", f"change {i}"))
            wait_for(lambda: ends_with(f"change {i}")(lab.folder + "/keys.json"))
    lab.note("follow --prefix of N keys, 10 changes: tool", cpu_of(follower.pid) - before, anonymous(follower.pid))


@group(10, go=False)
def register(lab, n):
    member = lab.member()
    client = member.client()
    tools = [lab.spawn([lab.programs + "/etcdctl", "--endpoints", member.address, "register", f"/s/{i}", "address"]) for i in range(n)]
    wait_for(lambda: client.count("/s/") == n)
    before = sum(cpu_of(each.pid) for each in tools)
    with lab.row("N register processes for 5 s: member", member):
        time.sleep(5)
    lab.note("N register processes for 5 s: tools", sum(cpu_of(each.pid) for each in tools) - before, sum(anonymous(each.pid) for each in tools))
