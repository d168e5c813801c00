"""What `make package` and `make install` give, installed on machines with a bare Debian 12; and the operations guides, followed on several of them.

usage: packages.py [--prepare | case ...]

  --prepare    only makes the packages and the machines' common root file system. Otherwise the first case does it
"""
import concurrent.futures
import pathlib
from support import own_releases, zones
from support.lib import Process
from support.workstation import *

score = Score("packages")
# The case `guide` follows these in order. Each guide continues with the cluster that the previous one leaves.
# The other guides have their own cases.
INSTALL = "install.md#install-the-debian-package"
EXAMPLE_CLUSTER = [INSTALL, "deploy-cluster.md", "users.md#enable-authentication"]
SECURED_SERVICES = "install.md#run-a-secured-cluster-as-services"
PROXY = "proxies.md#deploy-a-proxy"
LOST_QUORUM = "recovery.md#recover-from-a-lost-quorum"
GUIDES = [*EXAMPLE_CLUSTER, PROXY, "tls.md#rotate-a-ca", "monitoring.md", "backup.md#save-and-restore-a-snapshot", "members.md#replace-a-member",
          "witness.md", LOST_QUORUM, "go-etcd.md"]
# These sections do not use the package. guides.py covers them in its cases `replace` and `moving`.
SKIPPED_SECTIONS = ["members.md#practice-on-one-machine", "go-etcd.md#convert-a-data-directory-manually"]


def prepare():
    """Makes the packages, and fetches what the machines need to install them. Side by side, one process does it for all."""
    need_machines()
    os.makedirs(os.path.dirname(DIST), exist_ok=True)
    with open(DIST + ".lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not is_fresh():
            package()


def is_fresh():
    """Whether the packages are newer than all that they are made of."""
    parts = [OURS, OURCTL, OURUTL, *glob.glob(os.path.join(ROOT, "*.md"))]
    for folder in ("packaging", "systemd", "docs", "configs"):
        parts += glob.glob(os.path.join(ROOT, folder, "**"), recursive=True)
    done = os.path.join(DIST, "done")
    return os.path.exists(done) and os.path.getmtime(done) > max(os.path.getmtime(part) for part in parts)


def package():
    shutil.rmtree(DIST, ignore_errors=True)
    command([os.path.join(ROOT, "packaging", "package.sh")],
            env=dict(os.environ, PROGRAMS=os.path.dirname(OURS), DIST=DIST, DPKG_DEB_COMPRESSOR_TYPE="none"))
    for old in glob.glob(base() + HOME + "/*.deb"):
        os.remove(old)
    made_package = shutil.copy(made("*.deb"), BASE + HOME)
    for packages in (["%s/%s" % (HOME, os.path.basename(made_package))], ["etcd-server", "etcd-client"], ["podman", "crun", "dbus"],
                     ["nginx", "python3-minimal"]):
        download(*packages)
    open(os.path.join(DIST, "done"), "w").close()


def made(pattern):
    found, = glob.glob(os.path.join(DIST, pattern))
    return found


def apt(machine, words):
    """An operator who keeps the settings when dpkg asks."""
    return machine.must("apt-get -y --no-install-recommends " + words, timeout=300, input="N\n" * 9)


FILL = "export ETCDCTL_API=3; for n in $(seq 100); do etcdctl put key$n value$n; done | sort | uniq -c"


def holds(machine, title, version):
    """Whether a member of that version serves what `FILL` wrote."""
    ctl = "ETCDCTL_API=3 etcdctl "
    ready = until(lambda: machine.run(ctl + "endpoint health")[0] == 0, 60)
    found = machine.run("etcd --version | head -1; %s get key --prefix --keys-only | grep -c key; %s get key100 --print-value-only" % (ctl, ctl))[1].split("\n")[:3]
    log = "" if ready else machine.run("journalctl -u etcd -n 20 --no-pager")[1]
    score.check(title, found == ["etcd Version: " + version, "100", "value100"], "%s\n%s" % (found, log))


SERVICES = ["etcd", "etcd-proxy", "etcd-gateway", "etcd-grpc-proxy"]
AGENTS = ["etcd-register@web", "etcd-follow@web"]
# What a machine is: without caches, logs and the package manager's own lists.
FILES = "find / -xdev \\( -path /var/cache -o -path /var/log -o -path /var/lib/dpkg -o -path /var/lib/apt -o -path /var/lib/systemd \\) -prune -o -print"


def part_services():
    """All services start as installed, and none as root. A purge leaves nothing."""
    machine = Machine(1)
    before = machine.must(FILES).split("\n")
    apt(machine, "install ./etcd-swift_*.deb")
    score.equal("the files are those of the package", machine.run("dpkg --verify etcd-swift")[:2], (0, ""))
    score.equal("systemd has nothing to say about the services",
                machine.run("systemd-analyze --man=no verify %s" % " ".join(name + ".service" for name in SERVICES + AGENTS)), (0, "", ""))
    score.equal("the member runs", machine.run("systemctl is-active etcd; systemctl is-enabled etcd")[1].split(), ["active", "enabled"])
    machine.must(FILL)
    holds(machine, "the member serves", VERSION)
    agents(machine)
    fronts(machine)
    proxy_with_file(machine)
    customized_member(machine)
    sandboxes(machine)
    score.check("there are manual pages", "member, proxy and gateway" in machine.run("zcat /usr/share/man/man1/etcd.1.gz")[1])
    score.equal("the manual includes the internals", machine.run("cd /usr/share/doc/etcd-swift && ls ARCHITECTURE.md docs/internals/threads.md")[0], 0)
    score.check("there are release notes", machine.run("zcat /usr/share/doc/etcd-swift/changelog.Debian.gz")[1].startswith("etcd-swift ("))
    machine.must("apt-get purge -y --autoremove etcd-swift")
    left = [path for path in set(machine.must(FILES).split("\n")) - set(before) if "etcd" in path]
    score.equal("a purge leaves nothing", (left, machine.run("getent passwd etcd etcd-agent")[1]), ([], ""))


def agents(machine):
    """The template units. A service that has the name of the instance loses its key before it stops."""
    machine.must("""mkdir -p /etc/etcd/register /etc/etcd/follow
echo 'REGISTER_ARGS="/web/1 here --ttl 10m"' > /etc/etcd/register/web.env
echo "FOLLOW_ARGS=\\"--prefix /web/ /run/web.json -- sh -c 'cp /run/web.json /run/loaded'\\"" > /etc/etcd/follow/web.env
printf '[Service]\\nExecStart=sleep 600\\nExecStop=sh -c "etcdctl get /web/1 > /run/at-stop"\\n' > /run/systemd/system/web.service
systemctl daemon-reload; systemctl start web """ + " ".join(AGENTS))
    score.check("the agents list a service in a file", until(lambda: "here" in machine.run("cat /run/loaded")[1]), machine.must("journalctl -n 40"))
    score.equal("register has a user of its own", machine.must("stat -c %U /proc/$(systemctl show -p MainPID --value etcd-register@web)"), "etcd-agent\n")
    score.equal("the key goes before the service", machine.must("systemctl stop web; cat /run/at-stop"), "")
    machine.must("systemctl stop etcd-follow@web; rm -r /etc/etcd/register /etc/etcd/follow; rmdir --ignore-fail-on-non-empty /etc/etcd")


DROP_INS = "/usr/share/doc/etcd-swift/configs/systemd/"
CUSTOMIZED = """[Service]
Environment=ETCD_DATA_DIR=/home ETCD_WAL_DIR=/usr/local/own/wal ETCD_LOGGER=zap ETCD_LOG_OUTPUTS=/etc/own/log,/tmp/own/log
Environment=ETCD_LISTEN_CLIENT_URLS=http://127.0.0.1:379 ETCD_ADVERTISE_CLIENT_URLS=http://127.0.0.1:379
ExecStart=
ExecStart=/usr/bin/nice -n 1 ionice -c2 -n0 /usr/bin/etcd
"""


def restart_with(machine, drop_in, services=("etcd",)):
    """Restarts the services with this drop-in instead of the previous one."""
    for name in services:
        machine.must("mkdir -p /run/systemd/system/%s.service.d && cat > $_/test.conf" % name, input=drop_in)
    machine.must("systemctl daemon-reload; systemctl reset-failed; systemctl restart %s || ! journalctl -n 40 --no-pager" % " ".join(services))


def customized_member(machine):
    """The sandbox allows unusual paths, a low port, wrappers and a volume that the unit mounts."""
    folders = "{/usr/local,/etc,/tmp}/own"
    for user, prefix in (("etcd", "+"), ("root", "")):
        machine.must("install -d -o etcd " + folders)
        restart_with(machine, CUSTOMIZED + "User=%s\nAmbientCapabilities=CAP_NET_BIND_SERVICE\nExecStartPre=%s/bin/mount -t tmpfs own /home\n" % (user, prefix))
        code, out, err = machine.run("etcdctl --endpoints 127.0.0.1:379 put a 1 && cd /home && ls member /usr/local/own/wal/*.wal {/etc,/tmp}/own/log")
        score.check("a customized member serves as " + user, code == 0, out + err)
        machine.must("systemctl stop etcd && umount /home && rm -r " + folders)
    machine.must("install -m 4755 /usr/bin/id /usr/local/bin/setuid-id")
    restart_with(machine, machine.must("cat %sunfiltered.conf" % DROP_INS) + "ExecStartPre=/bin/sh -c 'setuid-id -un > /tmp/user'\n")
    score.equal("unfiltered.conf allows setuid helpers", machine.must("cat /tmp/user"), "root\n")


def sandboxes(machine):
    """The services work with the default filter, with what systemd 238 reads of it, and with the strict drop-in."""
    machine.must("sed -i 's/^PROXY_ARGS/#&/' /etc/default/etcd-proxy")
    older = "[Service]\nSystemCallFilter=\n" + machine.must("sed -n 's/@system-service //; /^SystemCallFilter=/p' /lib/systemd/system/etcd.service")
    # dmesg calls syslog(2), which the filter excludes.
    probe = "Environment=ETCD_ENABLE_PPROF=true\nExecStartPre=/bin/sh -c 'dmesg --syslog 2>&1 | grep -q \"Function not implemented\"'\n"
    for title, drop_in in (("default", "[Service]\n"), ("older", older), ("strict", machine.must("cat %sstrict.conf" % DROP_INS))):
        # ProtectKernelLogs= answers with another error.
        drop_in += probe.replace("Function not implemented", "failed") if title == "strict" else probe
        restart_with(machine, drop_in)
        restart_with(machine, drop_in, SERVICES[1:])
        modes = machine.must("for pid in $(%s etcd); do grep ^Seccomp: /proc/$pid/status; done" % PROXY_PIDS)
        score.equal(title + ": all services are filtered", modes, "Seccomp:\t2\n" * 4)
        machine.must("etcdctl put a 2 && etcdctl defrag")
        holds(machine, title + ": the member serves", VERSION)
        status = machine.must(r"exec 3<> /dev/tcp/127.0.0.1/2379; printf 'GET /debug/pprof/profile?seconds=1 HTTP/1.0\r\n\r\n' >&3; head -1 <&3")
        score.check(title + ": the profiler answers", " 200 " in status, status)
        # `fronts` must not find the log lines of an earlier upgrade.
        machine.must("journalctl --rotate && find /var/log /run/log -name '*@*.journal' -delete")
        fronts(machine)


def fronts(machine):
    """The proxies and the gateway in front of the machine's member, as installed."""
    for name, port in zip(SERVICES[1:], (23791, 23790, 23792)):
        code, out, err = machine.run("systemctl start " + name)
        score.check("%s starts as installed" % name, code == 0, out + err + machine.run("journalctl -n 20 --no-pager -u " + name)[1])
        state, journal = "systemctl show -p MainPID -p ActiveState " + name, "journalctl --no-pager -u " + name
        before = machine.must(state)
        machine.must("systemctl kill --signal=USR2 " + name)
        score.check("it is upgraded in place", until(lambda: "upgrade complete" in machine.must(journal) and machine.must(state) == before), machine.must(journal))
        code, out, err = machine.run("etcdctl --endpoints 127.0.0.1:%d get key1 --print-value-only" % port)
        score.equal("and a client reads through it", (code, out), (0, "value1\n"))
    score.equal("all services reload", machine.run("systemctl reload " + " ".join(SERVICES)), (0, "", ""))
    users = machine.must("for unit in %s; do stat -c %%u /proc/$(systemctl show -p MainPID --value $unit); done" % " ".join(SERVICES)).split()
    score.check("no service runs as root", len(users) == 4 and "0" not in users, users)


PROXY_PIDS = "systemctl show -p MainPID --value " + " ".join(SERVICES[1:])


def proxy_with_file(machine):
    """`etcd proxy`, set up as /etc/default/etcd-proxy describes it, through reloads and a package upgrade."""
    file, put = "/etc/etcd/proxy.yml", "etcdctl --endpoints 127.0.0.1:23791 put a 1"
    machine.must("mkdir -p /etc/etcd && sed -n 's/10.0.0.1.*2379/127.0.0.1:2379/; /readonly/d; s/^#   //p' /etc/default/etcd-proxy > " + file)
    machine.must("sed -i 's/^#PROXY_ARGS/PROXY_ARGS/' /etc/default/etcd-proxy && systemctl restart etcd-proxy")
    before = machine.must(PROXY_PIDS)
    score.check("the service is readonly by default", "readonly" in machine.run(put)[2])
    score.equal("a reload fails for a bad file", machine.run("echo 'readonly: maybe' >> %s; systemctl reload etcd-proxy" % file)[0], 1)
    machine.must("sed -i s/maybe/false/ %s && systemctl reload etcd-proxy" % file)
    score.equal("a good file is in effect at once", machine.run(put)[1], "OK\n")
    _, _, err = machine.run("runuser -u nobody etcd reload " + before.split()[0])
    score.check("another user cannot reload", "not permitted" in err, err)
    apt(machine, "install --reinstall ./etcd-swift_*.deb")
    score.equal("a package upgrade restarts no proxy", machine.must(PROXY_PIDS), before)
    for pid in before.split():
        score.check("but replaces its program", until(lambda: machine.run("readlink /proc/%s/exe" % pid)[1] == "/usr/bin/etcd\n"))
    machine.must("rm -r /etc/etcd")


def part_debian():
    """In the place of Debian's own packages, and back: each goes on with the data and settings of the other."""
    machine = Machine(1)
    apt(machine, "install etcd-server etcd-client")
    machine.must(FILL)
    machine.must("echo ETCD_SNAPSHOT_COUNT=5000 >> /etc/default/etcd; systemctl restart etcd")
    old = machine.must("etcd --version").split()[2]
    apt(machine, "install ./etcd-swift_*.deb")
    holds(machine, "ours goes on with the data of Debian's", VERSION)
    environment = machine.must("cat /proc/$(systemctl show -p MainPID --value etcd)/environ")
    score.check("and with its settings", "ETCD_SNAPSHOT_COUNT=5000" in environment, environment)
    apt(machine, "install --reinstall ./etcd-swift_*.deb")
    holds(machine, "and after an upgrade", VERSION)
    machine.must("dpkg --purge etcd-server && systemctl restart etcd")
    holds(machine, "and after a purge of Debian's, which deletes its directory", VERSION)
    said = apt(machine, "install etcd-server etcd-client")
    holds(machine, "Debian's goes on with the data of ours", old)
    score.check("the removal says what it did", "can start from them" in said, said)
    machine.must("dpkg --purge etcd-swift")
    machine.must("systemctl restart etcd")
    holds(machine, "a purge of ours leaves the data to Debian's", old)


def part_archive():
    """Unpacked on a machine that has none of its libraries, and run in an empty root."""
    machine = Machine(1)
    shutil.copy(made("*.tar.gz"), machine.home)
    machine.must("tar -C /usr/local --strip-components=1 -xzf *.tar.gz && systemctl daemon-reload && systemctl start etcd")
    machine.must(FILL)
    holds(machine, "the member of the archive serves", VERSION)
    mode = "grep ^Seccomp: /proc/$(systemctl show --value -p MainPID etcd)/status"
    score.equal("its filter is on", machine.must(mode), "Seccomp:\t2\n")
    fronts(machine)
    root = scratch("empty")
    os.makedirs(root + "/etc")
    pathlib.Path(root, "etc/hosts").write_text("127.0.0.1 localhost\n")
    command(["tar", "-C", root, "--strip-components=1", "-xzf", made("*.tar.gz")])
    score.equal("the programs start without /proc", run(["chroot", root, "/bin/etcdctl", "version"])[::2], (0, ""))
    process = alone(root, "without any library", ["/bin/etcd", "--data-dir", "/data"])
    process.kill()
    process = Alone(root, ["/bin/etcd", "--data-dir", "/other", "--discovery", "http://127.0.0.1:1/token"])
    score.check("discovery too", until(lambda: "error connecting to http://127.0.0.1:1" in process.said), process.said)


class Alone(Process):
    """A program that has a root file system for itself, as in a container."""
    MOUNTS = "PATH=$PATH:/usr/sbin:/usr/bin:/sbin:/bin; cd \"$0\"; mkdir -p proc dev; mount -t proc proc proc; mount --rbind /dev dev; exec chroot . \"$@\""

    def __init__(self, root, words, env={}):
        self.log = scratch("log")
        self.process = subprocess.Popen(self.command(root, words), env=env, stdout=open(self.log, "wb"), stderr=subprocess.STDOUT)
        started(self)

    @classmethod
    def command(cls, root, words):
        return [shutil.which("unshare"), "--mount", "--pid", "--fork", "--kill-child", "/bin/sh", "-ec", cls.MOUNTS, root] + words

    @property
    def said(self):
        return open(self.log).read()


def alone(root, title, words, env={}):
    """Starts a member in a root file system, and uses it with the `etcdctl` beside it."""
    process = Alone(root, words, env)

    def ctl(*more):
        return run(Alone.command(root, [os.path.join(os.path.dirname(words[0]), "etcdctl"), *more]), env=PATIENT_ETCDCTL)
    score.check("a member %s is healthy" % title, until(lambda: ctl("endpoint", "health")[0] == 0), process.said[-2000:])
    score.equal("and serves", ctl("put", "a", "1")[:2] + ctl("get", "a")[:2], (0, "OK\n", 0, "a\n1\n"))
    return process


OLDER_PROXIES = """endpoints=10.77.0.1:2379,10.77.0.2:2379,10.77.0.3:2379
echo GATEWAY_FLAGS=--listen-addr 0.0.0.0:23790 --endpoints $endpoints > /etc/default/etcd-gateway
echo GRPC_PROXY_FLAGS=--listen-addr 0.0.0.0:23792 --advertise-client-url 10.77.0.1:23792 --endpoints $endpoints \
  --cert{,-file}=/etc/etcd/proxy.pem --key{,-file}=/etc/etcd/proxy-key.pem --{cacert,trusted-ca-file}=/etc/etcd/ca.pem > /etc/default/etcd-grpc-proxy
printf '%s\n' ETCD_PROXY=on ETCD_LISTEN_CLIENT_URLS=https://0.0.0.0:23791 \
  ETCD_INITIAL_CLUSTER=m1=https://10.77.0.1:2380,m2=https://10.77.0.2:2380,m3=https://10.77.0.3:2380 \
  ETCD_{CERT_FILE=/etc/etcd/proxy.pem,KEY_FILE=/etc/etcd/proxy-key.pem,TRUSTED_CA_FILE=/etc/etcd/ca.pem} \
  ETCD_PEER_{CERT_FILE=/etc/etcd/peer.pem,KEY_FILE=/etc/etcd/peer-key.pem,TRUSTED_CA_FILE=/etc/etcd/peer-ca.pem} > /etc/default/etcd-proxy"""


class Operator(Workstation):
    """A workstation with new machines. Most methods are orders that the guides give in `<!-- test:`, to check the result of a step."""

    def __init__(self, count=3, others=(), image=None):
        network()
        groups()
        with concurrent.futures.ThreadPoolExecutor(count) as pool:
            super().__init__(score, list(pool.map(functools.partial(Machine, image=image), [*range(1, count + 1), *others])))
        # Pairs of a pattern and its replacement, for a reader whose cluster differs from the example.
        self.edits = []

    def step(self, where, block):
        for pattern, replacement in self.edits:
            block = re.sub(pattern, replacement, block)
        return self.everywhere(where.split(), block) if set(where.split()) <= set(self.machines) else super().step(where, block)

    def carry_out(self, title, where, block):
        assert super().carry_out(title, where, block), "the remaining steps depend on this one"
        return True

    def must(self, block):
        code, out, err = self.here(block)
        assert code == 0, "%s\nended with %d:\n%s" % (block, code, (out + err)[-3000:])
        return out

    def members(self):
        return {member["name"]: member for member in json.loads(self.must("etcdctl member list -w json"))["members"]}

    def section(self, address):
        self.follow([address])

    def provide(self, name, model):
        """A further machine with the package, and with the settings of `model`."""
        new = self.machines[name] = Machine(int(name[1:]))
        apt(new, "install ./etcd-swift_*.deb")
        shutil.copy(self.machines[model].root + "/etc/default/etcd", new.root + "/etc/default")
        self.write_scp()

    def retire(self, name):
        self.machines.pop(name).kill()

    def move(self, name, address):
        self.machines[name].move(address)

    def lead(self, name):
        members = self.members()
        self.must("ETCDCTL_ENDPOINTS=%s etcdctl move-leader %x" % (",".join(member["clientURLs"][0] for member in members.values()), members[name]["ID"]))

    def keep_package(self):
        for machine in self.machines.values():
            machine.must("mkdir previous && cp etcd-swift_*.deb previous")

    def serves(self, url):
        """The endpoint accepts a write, and has the key that was written when authentication was enabled."""
        code, out, err = self.here("(unset ETCDCTL_DISCOVERY_SRV; export ETCDCTL_ENDPOINTS=%s; until etcdctl endpoint health >&2; do sleep 1; done\n"
                                   "etcdctl put probe 1; etcdctl get /shop/opening-hours --print-value-only)" % url)
        score.check(url + " is healthy and has the data", (code, out) == (0, "OK\n9-17\n"), out + err[-2000:])

    def voters(self, *names):
        """The cluster consists of these voters, each of which is recorded with its machine's address and serves the data."""
        self.must("until etcdctl endpoint health --cluster; do sleep 1; done")
        members = self.members()
        found = {name: (member.get("isLearner", False), [socket.gethostbyname(re.search("//(.*):", url)[1]) for url in member["peerURLs"]])
                 for name, member in members.items()}
        score.equal("the voters and their addresses", found, {name: (False, [self.machines[name].address]) for name in names})
        for member in members.values():
            self.serves(member["clientURLs"][0])

    def use_older_proxies(self):
        """Starts Go etcd's three proxy commands where the guide starts `etcd proxy`."""
        self.proxy_ports, self.has_mirror = [23790, 23791, 23792], False
        self.edits += [("echo PROXY_ARGS=.*", OLDER_PROXIES), ("restart etcd-proxy", "restart " + " ".join(SERVICES[1:]))]

    def proxies_serve(self):
        for port in self.proxy_ports:
            self.serves("https://%s1:%d" % (NETWORK, port))

    def settings_match(self):
        members = {"%s=%s" % (name, member["peerURLs"][0]) for name, member in self.members().items()}
        for name, machine in self.machines.items():
            score.equal("the members in the settings of " + name, set(machine.must(". /etc/default/etcd; echo -n $ETCD_INITIAL_CLUSTER").split(",")), members)

    def refused(self, where, pattern, *words):
        """The command fails with this error. On a machine, it sets its own timeouts."""
        code, out, err = self.step(where, "(unset %s; %s)" % ("" if where == "here" else " ".join(PATIENT_ETCDCTL), " ".join(words)))
        score.check("refused: " + " ".join(words), code and re.search(pattern, err), out + err)

    def password_changed(self):
        """Every member refuses the old password and anonymous clients, and still serves the other user."""
        for member in self.members().values():
            url = member["clientURLs"][0]
            self.serves(url)
            get = "env -u ETCDCTL_USER ETCDCTL_ENDPOINTS=%s etcdctl get /shop/opening-hours --print-value-only" % url
            self.refused("here", "authentication failed", get, "--user root:secret")
            self.refused("here", "permission denied|user name is empty", get)
            score.equal("the other user keeps its access", self.must(get + " --user shop:other-secret"), "9-17\n")

    def expires(self, path, minutes):
        self.refused("here", "will expire", "openssl x509 -in %s -checkend %d >&2" % (path, int(minutes) * 60))

    def listeners(self, name, port, *addresses):
        found = [line.split()[3] for line in self.machines[name].must("ss -Hltn sport = :" + port).splitlines()]
        score.equal("the listeners on port " + port, set(found), {"%s:%s" % (address, port) for address in addresses})

    def restarted(self, version):
        """Every machine has this version of the package, and no member or proxy still runs a replaced program."""
        for name, machine in self.machines.items():
            wanted = machine.must("dpkg-deb -f previous/*.deb Version").strip() if version == "previous" else version
            score.equal("the package on " + name, machine.must("dpkg-query -W -f '${Version}' etcd-swift"), wanted)
            for service in SERVICES if name == "m1" else SERVICES[:1]:
                score.equal("the program of %s on %s" % (service, name),
                            machine.run("readlink /proc/$(systemctl show -p MainPID --value %s)/exe" % service)[1], "/usr/bin/etcd\n")
        self.proxies_serve()


SINGLE_MEMBER = "members.md#move-a-single-member-cluster"
ALL_ADDRESSES = "members.md#change-all-addresses"
LOST_PASSWORD = "users.md#recover-from-a-lost-root-password"
ROOT_CERTIFICATE = "users.md#issue-a-certificate-for-root"
TEMPORARY_PORT = "users.md#open-a-temporary-local-port"


def part_guide():
    Operator().follow(GUIDES, SKIPPED_SECTIONS)


def part_resize():
    Operator().follow(EXAMPLE_CLUSTER + [PROXY, "members.md#grow-or-shrink-a-cluster"])


def part_one_address():
    """Then the cluster shrinks to one member, which moves too."""
    operator = Operator()
    operator.follow(EXAMPLE_CLUSTER + ["members.md#change-a-members-address"], [SINGLE_MEMBER, ALL_ADDRESSES])
    operator.lead("m1")
    operator.must("export ETCDCTL_ENDPOINTS=https://%s1:2379" % NETWORK)
    for name in ("m3", "m2"):
        operator.must("until etcdctl member can-stop %s --wait 1m --allow-outage && etcdctl member remove %x; do sleep 1; done"
                      % (name, operator.members()[name]["ID"]))
        operator.retire(name)
    operator.follow([SINGLE_MEMBER])


def part_all_addresses():
    """First as planned, and then without preparation, from the last leader."""
    operator = Operator()
    operator.follow(EXAMPLE_CLUSTER)
    operator.follow([ALL_ADDRESSES])
    operator.lead("m1")
    operator.lose("m2", "m3")
    forced = re.search(r"```sh\n([^`]*FORCE_NEW_CLUSTER=true[^`]*)```", manual_text(LOST_QUORUM))[1]
    operator.edits = [("//10.77.0.1:", "//10.77.0.21:"), ("systemctl restart etcd", forced)]
    operator.follow([SINGLE_MEMBER])


def part_root_password():
    """Both methods, each from the old password."""
    operator = Operator()
    operator.follow(EXAMPLE_CLUSTER + [LOST_PASSWORD], [TEMPORARY_PORT])
    operator.must("echo secret | etcdctl user passwd root --interactive=false")
    operator.follow([LOST_PASSWORD], [ROOT_CERTIFICATE])


def part_root_password_without_tls():
    """A member with the package's default settings, and then the example cluster without its TLS settings."""
    operator = Operator()
    operator.follow([INSTALL])
    standalone = operator.machines["m1"]
    standalone.must("etcdctl user add root:secret && etcdctl user grant-role root root && etcdctl auth enable")
    operator.edits = [("etcdctl member can-stop.*", "")]
    operator.follow([TEMPORARY_PORT])
    score.equal("a standalone member accepts the new password", standalone.must("etcdctl --user root:new-secret get greeting"), "greeting\nhello\n")
    operator.edits = [(r"(ETCD_\w+_(FILE|AUTH)|export ETCDCTL_CACERT)=.*\n", ""), ("https:", "http:")]
    operator.follow(EXAMPLE_CLUSTER[1:])
    operator.edits = []
    operator.follow([LOST_PASSWORD], [ROOT_CERTIFICATE])


def publish_zone(operator, page):
    """Starts a name server with the records that the page shows."""
    need(zones.DNSMASQ, "Debian's dnsmasq")
    zones.Names("listen-address=%s254" % NETWORK, "local=/example.com/", *zone_records(manual_text(page)))
    own = scratch("resolv.conf")
    for path in [own] + [machine.root + "/etc/resolv.conf" for machine in operator.machines.values()]:
        pathlib.Path(path).write_text("nameserver %s254\n" % NETWORK)
    # Only this script's mount namespace sees the change.
    command(["mount", "--bind", own, "/etc/resolv.conf"])


def part_secured():
    """deploy.md with services in place of its processes. secured_guide.py follows the page itself."""
    operator = Operator(others=[4])
    publish_zone(operator, "deploy.md")
    operator.follow([INSTALL])
    operator.machines["proxy"] = operator.machines.pop("m4")
    operator.write_scp()
    members, proxy = blocks(manual_text(SECURED_SERVICES))
    read, = blocks(manual_text("deploy.md#read-through-the-proxy"))
    operator.follow(["deploy.md#create-the-secret", "deploy.md#connect-as-root"])
    operator.carry_out("The members", "m1 m2 m3", members)
    operator.must("until etcdctl endpoint health --cluster; do sleep 1; done")
    operator.follow(["deploy.md#issue-the-certificates"])
    operator.carry_out("The proxy", "proxy", proxy)
    operator.carry_out("The application", "application", read)
    operator.expect("9-17")
    score.check("the proxy rejects a write", "etcdproxy: readonly" in operator.application(read.strip().replace("get", "put") + " closed")[2])


def part_srv():
    operator = Operator(others=[9])
    publish_zone(operator, "deploy-srv.md")
    for name in ("m1", "m2", "m3"):
        # As Debian's installer does on a machine that gets its address by DHCP.
        operator.machines[name].must("echo 127.0.1.1 %s.example.test >> /etc/hosts" % name)
    operator.follow(["deploy-srv.md"])


def part_upgrade():
    """From the members and proxies of an earlier release, and back. The rest of the older package is the present one."""
    need(own_releases.EARLIER, "an earlier release")
    content, older = scratch("content"), scratch("package")
    command(["dpkg-deb", "--raw-extract", made("*.deb"), content])
    shutil.copy(own_releases.EARLIER, content + "/usr/bin/etcd")
    command(["dpkg-deb", "-Znone", "--build", content, older])
    operator = Operator()
    operator.use_older_proxies()
    for machine in operator.machines.values():
        # A debug build loads the Swift runtime from the toolchain. It must outlast the package, because an upgrade runs the old program.
        for library in re.findall(r"=> (\S+/swift/linux/\S+)", command(["ldd", own_releases.EARLIER])):
            os.makedirs(os.path.dirname(machine.root + library), exist_ok=True)
            shutil.copy(library, machine.root + library)
        shutil.copy(older, os.path.join(machine.home, os.path.basename(made("*.deb"))))
    operator.follow(EXAMPLE_CLUSTER + [PROXY])
    before = operator.machines["m1"].must(PROXY_PIDS)
    operator.follow(["upgrade.md"])
    score.equal("no proxy was restarted", operator.machines["m1"].must(PROXY_PIDS), before)
    check = next(block for _, _, block in operator.blocks if "can-stop" in block)
    operator.refused("here", "unknown flag", check.replace("etcdctl", GOCTL))
    operator.machines["m3"].must("systemctl stop etcd")
    code, out, err = operator.here(check.replace("2m", "1s"))
    score.check("the check protects a member of the earlier release that the cluster needs", code == 1 and "m3" in out + err, out + err)


def part_containers():
    """By podman, which unpacks and starts the image itself."""
    machine = Machine(1)
    apt(machine, "install podman crun dbus")
    # Its usual ways need devices that this machine lacks.
    machine.must("printf '[storage]\\ndriver=\"vfs\"\\nrunroot=\"/run/containers\"\\ngraphroot=\"/var/lib/containers\"\\n' > /etc/containers/storage.conf; "
                 "printf '[containers]\\ncgroups=\"disabled\"\\n' > /etc/containers/containers.conf")
    shutil.copytree(made("*-image"), os.path.join(machine.home, os.path.basename(made("*-image"))))
    workstation = Workstation(score, [machine])
    workstation.follow(["install.md#run-in-a-container"])
    workstation.expect("OK")
    score.check("the member is reached from elsewhere", run([OURCTL, "--endpoints", machine.address + ":2379", "get", "greeting"], env=PATIENT_ETCDCTL)[1] == "greeting\nhello\n")


def owner_among_namesakes():
    """Asks a package database in which three packages have a library of the same name, as on a machine with cross compilers."""
    database = scratch("dpkg")
    os.makedirs(database + "/info")
    with open(database + "/status", "w") as status:
        for name in ("cross-a", "native", "other-cross"):
            library = "%s/%s/libsame.so.1" % (database, name)
            os.mkdir(os.path.dirname(library))
            open(library, "w").close()
            with open("%s/info/%s.list" % (database, name), "w") as files:
                print(library, file=files)
            print("Package: %s\nStatus: install ok installed\nVersion: 1\nArchitecture: all\n" % name, file=status)
    return command(["env", "DPKG_ADMINDIR=" + database, os.path.join(ROOT, "packaging/owner.sh"), database + "/native/libsame.so.1"]).strip()


def part_licences():
    """Each library has its licence beside it, and lintian finds nothing."""
    largest = max(glob.glob(made("*-image") + "/blobs/sha256/*"), key=os.path.getsize)
    listed = {each["name"] for each in json.loads(pathlib.Path(made("*.cdx.json")).read_text())["components"]}
    score.equal("libraries that the list lacks", {"swift", "glibc", "openssl", "curl", "lmdb", "libevent"} - listed, set())
    score.equal("the checksums cover all five artifacts", command(["sha256sum", "--check", "SHA256SUMS"], cwd=DIST).count(": OK"), 5)
    for title, path, more in (("archive", made("*.tar.gz"), []), ("image", largest, ["ca-certificates"])):
        names = command(["tar", "-tzf", path]).split()
        owners = re.findall(r"(?m)^(\S+):", command(["tar", "-xzOf", path, "--wildcards", "*/licenses/SOURCES"]))
        wanted = ["copyright", "sbom.cdx.json", "licenses/SOURCES", "licenses/common-licenses/Apache-2.0"] + ["licenses/" + owner for owner in owners + more]
        score.equal("licences that the %s lacks" % title, set(wanted) - {name.partition("share/doc/etcd-swift/")[2] for name in names}, set())
    score.equal("the owner of a library whose name another package has too", owner_among_namesakes(), "native")
    if not shutil.which("lintian"):
        return print("SKIPPED: lintian is missing")
    # Only the tests' package is not compressed.
    code, out, err = run(["lintian", "--fail-on", "error,warning", "--suppress-tags",
                          "uses-no-compression-for-control-tarball,uses-no-compression-for-data-tarball", made("*.deb")], timeout=300)
    score.check("lintian finds no error and no warning", code == 0, out + err)


PARTS = {"licences": part_licences, "services": part_services, "debian": part_debian, "archive": part_archive, "containers": part_containers,
         "guide": part_guide, "resize": part_resize, "one_address": part_one_address, "all_addresses": part_all_addresses,
         "root_password": part_root_password, "root_password_without_tls": part_root_password_without_tls, "srv": part_srv, "upgrade": part_upgrade,
         "secured": part_secured}

if __name__ == "__main__":
    if "--prepare" in sys.argv:
        sys.exit(prepare())
    if "--list" not in sys.argv:
        within(prepare)
    score.run(PARTS)
