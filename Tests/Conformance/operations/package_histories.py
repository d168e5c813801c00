"""The Debian package on machines that have a history. Each goes through installation, upgrade and removal, with reboots in between.

usage: package_histories.py [case ...]
"""
import functools
import glob
import os
import pathlib
import re
import shutil
import sys

from packages import EXAMPLE_CLUSTER, FILL, SERVICES, Operator, apt, prepare, restart_with
from support import own_releases
from support.lib import ROOT, Score, need, scratch, until
from support.machines import NETWORK, Machine, command, within

score = Score("package_histories")
INSTALL, UPGRADE = "install ./etcd-swift_*.deb", "install --reinstall ./etcd-swift_*.deb"
MAIN_PID = "systemctl show -p MainPID --value etcd"
# As in the common deployment guides.
OWN_UNIT = """[Service]
Type=notify
User=root
Environment=PLACE=/var/lib/etcd
ExecStart=/usr/bin/etcd --name node1 --data-dir=${PLACE} \\
  --snapshot-count 5000
SystemCallFilter=@system-service mincore
[Install]
WantedBy=multi-user.target
"""


def serves(machine, step, is_ours=True):
    keys = "ETCDCTL_API=3 etcdctl get key --prefix --keys-only | grep -c key"
    score.check(f"the keys are served after {step}", until(lambda: machine.run(keys)[1] == "100\n", 60), machine.run("journalctl -u etcd -n 20 --no-pager")[1])
    score.equal(f"by the installed program after {step}", (machine.run(f"readlink /proc/$({MAIN_PID})/exe")[1], "etcd-swift" in machine.must("etcd --version")),
                ("/usr/bin/etcd\n", is_ours))


def reboot(machine):
    machine.kill()
    machine.start()


def life(machine, kept="true", after_installation="true"):
    """The member has the keys, or gets them after the installation. `kept` is a command whose output must not change."""
    before, has_keys = machine.must(kept), machine.run("command -v etcd")[0] == 0
    apt(machine, INSTALL)
    machine.must(after_installation)
    if not has_keys:
        machine.must(FILL)
    steps = {"the installation": lambda: None, "a reboot": lambda: reboot(machine), "the upgrade": lambda: apt(machine, UPGRADE),
             "another reboot": lambda: reboot(machine)}
    for step, act in steps.items():
        act()
        serves(machine, step)
        score.equal(f"the administrator's files after {step}", machine.must(kept), before)
    apt(machine, "remove etcd-swift")
    score.equal("no member outlives its package", machine.must(MAIN_PID), "0\n")
    apt(machine, "install etcd-server etcd-client")
    serves(machine, "the return to Go etcd", is_ours=False)
    machine.must("dpkg --purge etcd-swift")
    reboot(machine)
    serves(machine, "a purge of etcd-swift", is_ours=False)
    score.equal("the administrator's files at the end", machine.must(kept), before)


def with_go_etcd(preparation="true"):
    machine = Machine(1)
    machine.must(preparation)
    apt(machine, "install etcd-server etcd-client")
    return machine


def fresh():
    life(Machine(1))


def debian():
    """Its packages are purged while ours uses their data, user and settings."""
    machine = with_go_etcd()
    machine.must("echo ETCD_DATA_DIR=/var/lib/etcd/other >> /etc/default/etcd; systemctl restart etcd; " + FILL)
    life(machine, "stat -c '%F %i' /var/lib/etcd; tail -n 1 /etc/default/etcd", after_installation="dpkg --purge etcd-server")


def with_own_unit():
    machine = with_go_etcd()
    machine.must("systemctl disable --now etcd; rm -r /var/lib/etcd/*; cat > /etc/systemd/system/etcd.service; systemctl daemon-reload; "
                 "systemctl enable --now etcd; " + FILL, input=OWN_UNIT)
    return machine


UNIT_SETTINGS = "systemctl show -p User -p SystemCallFilter etcd"


def own_unit():
    life(with_own_unit(), UNIT_SETTINGS)


def wrapper():
    """The unit does not show where the data is."""
    machine = with_go_etcd()
    machine.must("printf '#!/bin/sh\\nexec /usr/bin/etcd --data-dir /srv/kv\\n' > /opt/run; chmod +x /opt/run; "
                 "printf '[Service]\\nExecStart=/opt/run\\n[Install]\\nWantedBy=multi-user.target\\n' > /etc/systemd/system/etcd.service; "
                 "systemctl daemon-reload; systemctl reenable etcd; systemctl restart etcd; " + FILL)
    apt(machine, INSTALL)
    serves(machine, "the installation")
    machine.must("sed -i 's/^exec //' /opt/run; systemctl restart etcd")
    assert until(lambda: machine.run("etcdctl endpoint health")[0] == 0)
    before = machine.must(MAIN_PID)
    said = machine.must(f"apt-get -y {UPGRADE} 2>&1")
    score.check("an upgrade asks the member behind the wrapper", machine.must(MAIN_PID) != before, said)
    assert until(lambda: machine.run("etcdctl endpoint health")[0] == 0)
    machine.must("sed -i 's,^/usr,exec &,' /opt/run")
    apt(machine, "install etcd-server etcd-client")
    serves(machine, "the return to Go etcd", is_ours=False)


def linked():
    machine = Machine(1)
    machine.must("mkdir -p /data/etcd && ln -s /data/etcd /var/lib/etcd")
    life(machine, "readlink /var/lib/etcd")


def mounted():
    machine = Machine(1)
    machine.must("mkdir -p /disk/lost+found /var/lib/etcd && echo /disk /var/lib/etcd none bind >> /etc/fstab && mount -a")
    life(machine, "mountpoint /var/lib/etcd; stat -c %U /disk/lost+found")


@functools.cache
def earlier_package(commit):
    """Made by that release's own scripts. Its programs are debug builds, which load the Swift runtime from the toolchain."""
    programs, source, tools = os.path.dirname(own_releases.program(commit)), scratch("source"), scratch("tools")
    need(programs + "/etcdutl", "the release " + commit)
    command(["sh", "-ec", 'mkdir "$2" "$3"; git -C "$0" archive "$1" | tar -x -C "$2"', ROOT, commit, source, tools])
    pathlib.Path(tools, "dpkg-shlibdeps").write_text("#!/bin/sh\necho shlibs:Depends=libc6\n")
    os.chmod(tools + "/dpkg-shlibdeps", 0o755)
    script = pathlib.Path(source, "packaging/package.sh")
    script.write_text(script.read_text().partition("\ndeb\n")[0] + "\ndeb\n")
    command([str(script)], env=dict(os.environ, PATH=f"{tools}:{os.environ['PATH']}", PROGRAMS=programs, DPKG_DEB_COMPRESSOR_TYPE="none"))
    return glob.glob(source + "/dist/*.deb")[0], re.findall(r"=> (\S+)", command(["ldd", *glob.glob(programs + "/*")]))


def provide(machine, commit):
    """Returns the arguments with which apt installs that release."""
    package, libraries = earlier_package(commit)
    for library in libraries:
        if not os.path.exists(machine.root + library):
            os.makedirs(os.path.dirname(machine.root + library), exist_ok=True)
            shutil.copy(library, machine.root + library)
    shutil.copy(package, machine.home + "/earlier.deb")
    return "install ./earlier.deb"


def last_release():
    """It has left the sandbox off, and keeps the data behind a link, as after an upgrade from an older package."""
    machine = Machine(1)
    machine.must("mkdir /var/lib/etcd-swift; ln -s etcd-swift /var/lib/etcd")
    apt(machine, provide(machine, own_releases.LAST_RELEASE))
    machine.must("install -D /usr/share/etcd-swift/unfiltered.conf /etc/systemd/system/etcd.service.d/00-unfiltered.conf; "
                 "systemctl daemon-reload; systemctl restart etcd; " + FILL)
    sandbox = f"grep -c '^Seccomp:.2' /proc/$({MAIN_PID})/status || true"
    score.equal("the sandbox is off at first", machine.must(sandbox), "0\n")
    for step, words in {"the upgrade": INSTALL, "the rollback": "install --allow-downgrades ./earlier.deb"}.items():
        apt(machine, words)
        serves(machine, step)
        score.equal(f"the sandbox is on after {step}", machine.must(sandbox), "1\n")
    life(machine, "readlink /var/lib/etcd")


def too_old():
    machine = Machine(1)
    apt(machine, INSTALL)
    machine.must("sed -i '/^Package: etcd-swift$/,/^$/s/^Version: .*/Version: 0.5.0-1/' /var/lib/dpkg/status; " + FILL)
    code, out, err = machine.run("dpkg -i etcd-swift_*.deb")
    score.check("an upgrade from 0.5.0 is refused", code != 0 and "Install etcd-swift 0.6.0 first" in out + err, out + err)
    serves(machine, "the refusal")


RECORD = "/var/cache/etcd-swift/directories"
# systemd accepts indentation, trailing blanks, CRLF and continued lines. The service's working directory is /.
UNUSUAL_SETTINGS = '  ETCD_WAL_DIR="/srv/my wal" \r\nDAEMON_ARGS="--name m \\\n  --data-dir srv/data"\n'


def stopped_member():
    """A removal converts what the member has recorded, and nothing else."""
    machine = Machine(1)
    apt(machine, INSTALL)
    machine.must("chown etcd /srv; cat > /etc/default/etcd; systemctl restart etcd; " + FILL, input=UNUSUAL_SETTINGS)
    stores = "cksum /srv/*/member/snap/db /var/lib/etcd/default/member/snap/db"
    for title, change in {
            "no record": "rm " + RECORD,
            "a record that is a pipe": f"rm {RECORD}; runuser -u etcd mkfifo {RECORD}",
            "a replaced directory": "mv /srv/data /srv/old; cp -a /srv/old /srv/data",
            "a record of another user's data": f"chown -R root /srv/old; stat -c '%i %n' /srv/old/member '/srv/my wal' > {RECORD}",
            "a later start that failed": "mkdir -p /data/etcd; echo DAEMON_ARGS=--unknown > /data/etcd/etcd.conf; "
                                         "systemctl start etcd; systemctl stop etcd; rm /data/etcd/etcd.conf"}.items():
        before = machine.must(f"systemctl stop etcd; {change}; {stores}")
        said = apt(machine, "remove etcd-swift")
        score.check(f"with {title}, the removal converts nothing and prints the command",
                    machine.must(stores) == before and "etcdutl migrate --data-dir" in said, said)
        apt(machine, INSTALL)
        serves(machine, title)
    machine.must("systemctl disable --now etcd")
    reboot(machine)
    said = apt(machine, "install etcd-server etcd-client")
    score.check("the recorded data is converted", "/srv/data for Go" in said and "3.4 can start" in said, said)
    # Go etcd refuses flags that its unit also sets as variables.
    machine.must("cat > /etc/default/etcd; systemctl restart etcd", input='ETCD_DATA_DIR=/srv/data\nETCD_WAL_DIR="/srv/my wal"\n')
    serves(machine, "the return to Go etcd", is_ours=False)


CHECK = "/usr/share/etcd-swift/check-service etcd"
# Only the process shows these settings: the drop-in is deleted after the start, and the file has a relative path.
REFUSED_MEMBER = """mkdir -p /run/systemd/system/etcd.service.d; cd $_
printf '[Service]\\nWorkingDirectory=/srv\\nEnvironment="ETCD_CONFIG_FILE=my settings"\\n' > test.conf
printf '%s\\n' 'data-dir: /var/lib/etcd/default' 'initial-cluster-token: confidential' \
  'client-transport-security: {client-cert-auth: true}' > '/srv/my settings'
systemctl daemon-reload; systemctl restart etcd; rm test.conf"""
# Its check needs the process's mounts and supplementary group, and lacks the capability for its port.
CONFINED_PROXY = """[Service]
SupplementaryGroups=staff
BindReadOnlyPaths=/etc/hidden:/mnt
AmbientCapabilities=CAP_NET_BIND_SERVICE
ExecStart=
ExecStart=/usr/bin/etcd proxy --listen-addr 127.0.0.1:379 --namespace "a b/" --namespace-isolation --advertise-self --config-file /mnt/proxy.yml
"""


def changed_defaults():
    """Release 0.6.0 accepts client certificates without TLS, and its readonly proxy lists the members."""
    machine = Machine(1)
    apt(machine, provide(machine, own_releases.LAST_RELEASE))
    machine.must("set -e; " + REFUSED_MEMBER)
    machine.must("mkdir /etc/hidden; echo 'endpoints: [127.0.0.1:2379]' | install -m 040 -g staff /dev/stdin /etc/hidden/proxy.yml; " + FILL)
    restart_with(machine, CONFINED_PROXY, ["etcd-grpc-proxy"])
    machine.must("echo GATEWAY_FLAGS=--threads=1 > /etc/default/etcd-gateway; systemctl start etcd-proxy etcd-gateway")

    def outdated():
        return [name for name in SERVICES if machine.must(f"readlink /proc/$(systemctl show -p MainPID --value {name})/exe") != "/usr/bin/etcd\n"]

    said = machine.must(f"apt-get -y {INSTALL} 2>&1")
    score.equal("only the affected services keep the old program", outdated(), ["etcd", "etcd-proxy", "etcd-gateway"])
    score.check("the package gives the member's reason", re.search("(?s)client-cert-auth.*etcd.service still runs", said), said)
    score.check("and names the proxy's setting", re.search("advertise-self from false to true.*\\s+etcd-proxy.service still runs", said), said)
    score.check("and the successor of a removed flag", "etcd proxy --tcp --threads" in said, said)
    score.check("it prints no other settings", "confidential" not in said, said)
    said = machine.must("sed -i /client-transport/d '/srv/my settings'; rm /etc/default/etcd-gateway; "
                        "systemctl restart etcd-proxy etcd-gateway; dpkg-reconfigure etcd-swift 2>&1")
    score.check("proxies that already run this release pass the check", "still runs" not in said, said)
    score.equal("after the remedies, all run the new program", outdated(), [])
    serves(machine, "the upgrade")
    machine.must("printf '#!/bin/sh\\netcd --data-dir /var/lib/etcd/new --join m1 --cluster-size 3 --join-secret-file /opt/secret\\n' > /opt/run; "
                 "chmod +x /opt/run; printf %032d 0 > /opt/secret")
    restart_with(machine, "[Service]\nType=simple\nExecStart=\nExecStart=/opt/run\n")
    assert until(lambda: "members have started" in machine.must("journalctl --no-pager -u etcd"))
    score.equal("the ports of a process that waits to join are no obstacle", machine.run(CHECK), (0, "", ""))
    score.check("a process behind a wrapper is checked", "/opt/secret" in machine.run("chmod 600 /opt/secret; " + CHECK)[2])


def surroundings():
    """A socket unit, a restart of the journal's socket, policy-rc.d, and a purge that meets a link."""
    machine = Machine(1)
    machine.must("mkdir -p /data/etcd && ln -s /data/etcd /var/lib/etcd")
    apt(machine, INSTALL)
    machine.must("systemctl stop systemd-journald{.socket,.service} && systemctl start systemd-journald{.socket,.service} && systemctl reload etcd")
    score.check("the member still logs", until(lambda: "received SIGHUP" in machine.must("journalctl --no-pager -u etcd"), 20))
    machine.must("systemctl start etcd-proxy; printf '#!/bin/sh\\nexit 101\\n' > /usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d")
    apt(machine, UPGRADE)
    score.check("policy-rc.d protects a proxy", "upgrade" not in machine.must("journalctl --no-pager -u etcd-proxy; rm /usr/sbin/policy-rc.d"))
    machine.must("printf '[Socket]\\nListenStream=127.0.0.1:2379\\n' > /etc/systemd/system/etcd.socket; systemctl daemon-reload; "
                 "systemctl stop etcd; systemctl start etcd.socket etcd; " + FILL)
    apt(machine, "purge etcd-swift")
    score.equal("a removal stops the socket", machine.run("systemctl is-active etcd.socket etcd.service")[1], "inactive\ninactive\n")
    score.equal("a purge leaves the link and its data", machine.run("test -L /var/lib/etcd -a -e /var/lib/etcd/default/member")[0], 0)


def upgrade_with_one_down(machines):
    before = machines[0].must(MAIN_PID)
    apt(machines[0], UPGRADE)
    score.check("an upgrade restarts a member of a healthy cluster", machines[0].must(MAIN_PID) not in (before, "0\n"))
    machines[2].must("systemctl stop etcd")
    for machine in machines[:2]:
        before = machine.must(MAIN_PID)
        said = machine.must(f"apt-get -y {UPGRADE} 2>&1")
        score.check(f"with one member down, it leaves {machine.name} running", machine.must(MAIN_PID) == before and "would stop the cluster" in said, said)


def needed_member():
    """The cluster is set up as /etc/default/etcd says, at first without the deletion."""
    machines = [Machine(number) for number in (1, 2, 3)]
    for number, machine in enumerate(machines, 1):
        apt(machine, INSTALL)
        machine.must(f"sed -i 's/^#ETCD/ETCD/; /INITIAL_CLUSTER=/!s/m1/m{number}/; /INITIAL_CLUSTER=/!s/0.0.1:23/0.0.{number}:23/g; "
                     f"s/127.0.0.{number}/127.0.0.1/; s/10.0.0./{NETWORK}/g' /etc/default/etcd; systemctl restart etcd")
        score.check("the member warns of its ignored settings",
                    until(lambda machine=machine: "To form the listed cluster" in machine.must("journalctl -u etcd")))
        machine.must("sed -n 's/^#   //p' /etc/default/etcd | sh")
    score.check("the instructions form one cluster", until(lambda: machines[0].run("etcdctl endpoint health --cluster 2>&1")[1].count("is healthy") == 3))
    upgrade_with_one_down(machines)


def needed_member_with_tls():
    operator = Operator()
    operator.follow(EXAMPLE_CLUSTER)
    upgrade_with_one_down(list(operator.machines.values()))


if "--list" not in sys.argv:
    within(prepare)
score.run([fresh, debian, own_unit, wrapper, linked, mounted, last_release, too_old, stopped_member, changed_defaults,
           surroundings, needed_member, needed_member_with_tls])
