"""What `make package` and `make install` give, installed on machines with a bare Debian 12; and the operations guides, followed on three of them.

usage: packages.py [--prepare | case ...]

  --prepare    only makes the packages and the machines' common root file system. Otherwise the first case does it
"""
import concurrent.futures
from support.workstation import *
from support.lib import _running

score = Score("packages")
DIST = os.path.join(originals.FOLDER, "dist")
# In the order of docs/operations.md. Each guide continues with the cluster that the previous one leaves.
GUIDES = ["install.md", "deploy-cluster.md", "users.md", "deploy-proxies.md", "rotate-ca.md", "monitoring.md", "snapshots.md", "replace-member.md",
          "witness.md", "lost-quorum.md", "upgrade.md", "go-etcd.md"]
# These sections do not use the package. guides.py covers them in its cases `replace` and `moving`.
SKIPPED_SECTIONS = {"Practice on one machine", "Convert a data directory manually"}


def prepare():
    """Makes the packages, and fetches what the machines need to install them. Side by side, one process does it for all."""
    need_machines()
    os.makedirs(originals.FOLDER, exist_ok=True)
    with open(DIST + ".lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not is_fresh():
            package()


def is_fresh():
    """Whether the packages are newer than all that they are made of."""
    parts = [OURS, OURCTL, OURUTL, os.path.join(ROOT, "README.md"), os.path.join(ROOT, "CHANGELOG.md")]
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
    for packages in (["%s/%s" % (HOME, os.path.basename(made_package))], ["etcd-server", "etcd-client"], ["podman", "crun", "dbus"]):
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
# What a machine is: without caches, logs and the package manager's own lists.
FILES = "find / -xdev \\( -path /var/cache -o -path /var/log -o -path /var/lib/dpkg -o -path /var/lib/apt -o -path /var/lib/systemd \\) -prune -o -print"


def part_services():
    """All services start as installed, and none as root. A purge leaves nothing."""
    machine = Machine(1)
    before = machine.must(FILES).split("\n")
    apt(machine, "install ./etcd-swift_*.deb")
    score.equal("the files are those of the package", machine.run("dpkg --verify etcd-swift")[:2], (0, ""))
    score.equal("systemd has nothing to say about the services",
                machine.run("systemd-analyze --man=no verify %s" % " ".join(name + ".service" for name in SERVICES)), (0, "", ""))
    score.equal("the member runs", machine.run("systemctl is-active etcd; systemctl is-enabled etcd")[1].split(), ["active", "enabled"])
    machine.must(FILL)
    holds(machine, "the member serves", VERSION)
    fronts(machine)
    score.check("there are manual pages", "member, proxy and gateway" in machine.run("zcat /usr/share/man/man1/etcd.1.gz")[1])
    score.check("there are release notes", machine.run("zcat /usr/share/doc/etcd-swift/changelog.Debian.gz")[1].startswith("etcd-swift ("))
    machine.must("apt-get purge -y --autoremove etcd-swift")
    left = [path for path in set(machine.must(FILES).split("\n")) - set(before) if "etcd" in path]
    score.equal("a purge leaves nothing", (left, machine.run("getent passwd etcd")[1]), ([], ""))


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
    users = machine.must("for unit in %s; do stat -c %%u /proc/$(systemctl show -p MainPID --value $unit); done" % " ".join(SERVICES)).split()
    score.check("no service runs as root", len(users) == 4 and "0" not in users, users)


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
    """Unpacked on a machine that has none of its libraries, and run where there is nothing but glibc."""
    machine = Machine(1)
    shutil.copy(made("*.tar.gz"), machine.home)
    machine.must("tar -C /usr/local --strip-components=1 -xzf *.tar.gz && systemctl daemon-reload && systemctl start etcd")
    machine.must(FILL)
    holds(machine, "the member of the archive serves", VERSION)
    fronts(machine)
    root = glibc(machine)
    command(["tar", "-C", root, "--strip-components=1", "-xzf", made("*.tar.gz")])
    process = alone(root, "with glibc only", ["/bin/etcd", "--data-dir", "/data"])
    process.kill()
    # Discovery loads libcurl.
    process = Alone(root, ["/bin/etcd", "--data-dir", "/other", "--discovery", "http://127.0.0.1:1/token"])
    score.check("discovery too", until(lambda: "error connecting to http://127.0.0.1:1" in process.said), process.said)


def glibc(machine):
    """A root file system with this library only."""
    root = scratch("glibc")
    for path in machine.must("dpkg -L libc6").split():
        if re.search(r"/ld-linux|/lib\w+\.so", path):
            os.makedirs(os.path.dirname(root + path), exist_ok=True)
            shutil.copy(machine.root + machine.must("realpath " + path).strip(), root + path)
    return root


class Alone:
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

    def kill(self):
        self.process.kill()
        self.process.wait()
        if self in _running:
            _running.remove(self)


def alone(root, title, words, env={}):
    """Starts a member in a root file system, and uses it with the `etcdctl` beside it."""
    process = Alone(root, words, env)

    def ctl(*more):
        return run(Alone.command(root, [os.path.join(os.path.dirname(words[0]), "etcdctl"), *more]), env=PATIENT_ETCDCTL)
    score.check("a member %s is healthy" % title, until(lambda: ctl("endpoint", "health")[0] == 0), process.said[-2000:])
    score.equal("and serves", ctl("put", "a", "1")[:2] + ctl("get", "a")[:2], (0, "OK\n", 0, "a\n1\n"))
    return process


def part_guide():
    network()
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        machines = list(pool.map(Machine, (1, 2, 3)))
    Workstation(score, machines).follow(GUIDES, SKIPPED_SECTIONS)


def part_containers():
    """By podman, which unpacks and starts the image itself."""
    machine = Machine(1)
    apt(machine, "install podman crun dbus")
    # Its usual ways need devices that this machine lacks.
    machine.must("printf '[storage]\\ndriver=\"vfs\"\\nrunroot=\"/run/containers\"\\ngraphroot=\"/var/lib/containers\"\\n' > /etc/containers/storage.conf; "
                 "printf '[containers]\\ncgroups=\"disabled\"\\n' > /etc/containers/containers.conf")
    shutil.copytree(made("*-image"), os.path.join(machine.home, os.path.basename(made("*-image"))))
    workstation = Workstation(score, [machine])
    workstation.follow(["containers.md"])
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
    triplet = command(["dpkg-architecture", "-qDEB_HOST_MULTIARCH"]).strip()
    for title, path, more in (("archive", made("*.tar.gz"), []), ("image", largest, ["libc6", "ca-certificates"])):
        names = command(["tar", "-tzf", path]).split()
        patterns = ["*/lib/%s/%s" % (triplet, os.path.basename(name)) for name in names if re.search(r"lib/etcd-swift/.", name)]
        owners = [line.split(":")[0] for line in command(["dpkg-query", "-S"] + patterns).splitlines()]
        wanted = ["copyright", "licenses/SOURCES", "licenses/common-licenses/Apache-2.0"] + ["licenses/" + owner for owner in owners + more]
        score.equal("licences that the %s lacks" % title, set(wanted) - {name.partition("share/doc/etcd-swift/")[2] for name in names}, set())
    score.equal("the owner of a library whose name another package has too", owner_among_namesakes(), "native")
    if not shutil.which("lintian"):
        return print("SKIPPED: lintian is missing")
    # Only the tests' package is not compressed.
    code, out, err = run(["lintian", "--fail-on", "error,warning", "--suppress-tags",
                          "uses-no-compression-for-control-tarball,uses-no-compression-for-data-tarball", made("*.deb")], timeout=300)
    score.check("lintian finds no error and no warning", code == 0, out + err)


PARTS = {"licences": part_licences, "services": part_services, "debian": part_debian, "archive": part_archive, "containers": part_containers, "guide": part_guide}

if __name__ == "__main__":
    if "--prepare" in sys.argv:
        sys.exit(prepare())
    if "--list" not in sys.argv:
        within(prepare)
    score.run(PARTS)
