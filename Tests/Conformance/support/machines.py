"""Machines with a bare Debian 12, for what has to be installed: each has a root file system, a network and a systemd of its own.

A script of these calls `within` first. It starts the script again in namespaces, in which nothing outlives it: no mount, no process, no
network. Root only.
"""
import glob, shlex
from support.clusters import PATIENT_ETCDCTL, STEADY
from support.lib import *
from support.lib import _running

RELEASE = "bookworm"
# These depend on the programs under test, so each clone has its own.
FOLDER = os.path.join(originals.ROOT, ".build-packages")
BASE, DIST = os.path.join(FOLDER, RELEASE), os.path.join(FOLDER, "dist")
# Every Debian server has these, but debootstrap's smallest variant does not.
USUAL = ["systemd-sysv", "iproute2"]
NETWORK = "10.77.0."


def within(prepare):
    """`prepare` runs outside, where Debian's mirror can be reached."""
    if os.environ.get("INSIDE"):
        return
    prepare()
    # The inner script cannot remove mount points. They are gone with it, and this one removes the rest.
    place = scratch_folder("inside")
    code = subprocess.call(["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", sys.executable] + sys.argv,
                           env=dict(os.environ, INSIDE="1", TMPDIR=place))
    sys.exit(code)


def need_machines():
    """Skips the whole script with a notice where machines cannot be made."""
    need("/usr/sbin/debootstrap", "Debian's debootstrap")
    if os.geteuid():
        print("SKIPPED: only root can make machines")
        sys.exit(0)
    trial = "place=$(mktemp -d); mount -t cgroup2 cgroup2 $place && umount $place && ip link add switch type bridge; code=$?; rmdir $place; exit $code"
    code, _, err = run(["unshare", "--mount", "--net", "--pid", "--fork", "--mount-proc", "sh", "-c", trial])
    if code:
        print("SKIPPED: machines cannot be made here (%s)" % err.strip())
        sys.exit(0)


def command(words, **more):
    """Runs a command to its end, and raises with its output if it fails."""
    done = subprocess.run(["timeout", "-k", "10", "300"] + words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace",
                          stdin=subprocess.DEVNULL, **more)
    assert done.returncode == 0, "%s ended with %d:\n%s" % (shlex.join(words), done.returncode, done.stdout[-3000:])
    return done.stdout


def base():
    """The root file system that all machines share. Made once; side by side, one process makes it and the others wait."""
    os.makedirs(FOLDER, exist_ok=True)
    with open(BASE + ".lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(BASE):
            new = BASE + ".new"
            shutil.rmtree(new, ignore_errors=True)
            command(["debootstrap", "--variant=minbase", "--include=" + ",".join(USUAL), RELEASE, new, originals.mirror()])
            os.rename(new, BASE)
    return BASE


def download(*packages):
    """Leaves Debian packages, with all that they need, in the cache of the machines' apt: they have no way to Debian's mirror."""
    for name in ("resolv.conf", "hosts"):
        shutil.copy("/etc/" + name, BASE + "/etc/" + name)
    inside = ["chroot", BASE, "env", "-i", "PATH=" + PATH, "DEBIAN_FRONTEND=noninteractive", "apt-get", "-q", "-o", "APT::Sandbox::User=root"]
    if not glob.glob(BASE + "/var/lib/apt/lists/*Packages*"):
        command(inside + ["update"])
    command(inside + ["install", "-y", "--download-only", *packages])


@functools.lru_cache
def network():
    """Makes a switch to which all machines are connected. This script has an address there too."""
    os.makedirs("/run/netns", exist_ok=True)
    # In this script's own view of the file system, so that nothing is left on the real one.
    command(["mount", "-t", "tmpfs", "tmpfs", "/run/netns"])
    # Without a MAC address of its own, a bridge takes its ports' lowest. A new machine could then invalidate the others' ARP caches.
    for words in ("link set lo up", "link add switch address 02:00:00:00:00:01 type bridge", "addr add %s254/24 dev switch" % NETWORK, "link set switch up"):
        command(["ip"] + words.split())


def connect(name, address):
    """A machine of the same name may have been there before."""
    network()
    # The kernel removes the links of a deleted namespace only later.
    run(["ip", "link", "del", name])
    run(["ip", "netns", "del", name])
    command(["ip", "netns", "add", name])
    for words in ("link add %s type veth peer name eth0 netns %s" % (name, name), "link set %s master switch up" % name):
        command(["ip"] + words.split())
    for words in ("link set lo up", "addr add %s/24 dev eth0" % address, "link set eth0 up"):
        command(["ip", "-n", name] + words.split())


# What a container's manager does before it starts the machine's own first process.
BOOT = r"""
root=$1 name=$2
cd "$root"
mount -t proc proc proc
# The kernel's settings are those of the real machine.
mount --bind proc/sys proc/sys
mount -o remount,bind,ro proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
for place in dev run tmp; do mount -t tmpfs -o mode=755 tmpfs $place; done
chmod 1777 tmp
for device in null zero full random urandom tty; do touch dev/$device; mount --bind /dev/$device dev/$device; done
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=0666,mode=0620 devpts dev/pts
ln -s pts/ptmx dev/ptmx
ln -s /proc/self/fd dev/fd
hostname "$name"
mkdir -p .outside
pivot_root . .outside
umount -l /.outside
exec env -i container=tests PATH=/usr/sbin:/usr/bin:/sbin:/bin /sbin/init
"""
HOME = "/root"
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"


class Machine:
    """Number `n` has the name `mN` and the address 10.77.0.N. It starts with the files of `image`, if that is given."""

    def __init__(self, number, image=None):
        self.name, self.address = "m%d" % number, NETWORK + str(number)
        self.place, self.log = scratch(self.name), scratch("console")
        self.root = self.place + "/root"
        self.home = self.root + HOME
        for folder in ("changes", "work", "root"):
            os.makedirs("%s/%s" % (self.place, folder))
        lower = image + ":" + BASE if image else BASE
        # Volatile: nothing is synced, which would take most of the time of an installation.
        command(["mount", "-t", "overlay", "-o", "volatile,lowerdir=%s,upperdir=%s/changes,workdir=%s/work" % (lower, self.place, self.place), "overlay", self.root])
        with open(self.root + "/etc/hostname", "w") as f:
            f.write(self.name + "\n")
        with open(self.root + "/etc/hosts", "w") as f:
            f.write("127.0.0.1 localhost\n" + "".join("%s%d m%d\n" % (NETWORK, n, n) for n in range(1, 10)))
        with open(self.root + "/etc/systemd/system.conf", "a") as f:
            f.write("DefaultEnvironment=ETCD_ELECTION_TIMEOUT=%s\n" % STEADY[1])
        connect(self.name, self.address)
        self.start()

    def start(self):
        self.group = "%s/%s" % (groups(), os.path.basename(self.place))
        os.makedirs(self.group, exist_ok=True)
        start = "echo $$ > %s/cgroup.procs; exec ip netns exec %s unshare --cgroup --pid --mount --uts --ipc --fork --kill-child sh -ec \"$0\" \"$@\"" % (self.group, self.name)
        self.process = subprocess.Popen(["sh", "-ec", start, BOOT, "boot", self.root, self.name], stdout=open(self.log, "ab"), stderr=subprocess.STDOUT,
                                        stdin=subprocess.DEVNULL)
        started(self)
        self.first = until(lambda: run(["pgrep", "-P", str(self.process.pid)])[1].strip())
        assert until(lambda: self.run("systemctl is-system-running")[1].strip() in ("running", "degraded"), 60), open(self.log).read()[-3000:]

    def run(self, script, timeout=300, input=None, **variables):
        """(exit code, standard output, standard error) of a shell script on the machine, as root."""
        return run(["nsenter", "--target", self.first, "--mount", "--uts", "--ipc", "--net", "--pid", "--cgroup", "--root", "env", "-i",
                    "PATH=" + PATH, "HOME=" + HOME, "LANG=C.UTF-8", "DEBIAN_FRONTEND=noninteractive"]
                   + ["%s=%s" % pair for pair in {**PATIENT_ETCDCTL, **variables}.items()] + ["bash", "-c", "cd; " + script], timeout=timeout, input=input or "")

    def must(self, script, **more):
        """Standard output of a script that succeeds."""
        code, out, err = self.run(script, **more)
        assert code == 0, "%s: %s\nended with %d:\n%s" % (self.name, script, code, (out + err)[-3000:])
        return out

    def move(self, address):
        """Replaces the machine's address."""
        self.must("ip addr del %s/24 dev eth0 && ip addr add %s/24 dev eth0" % (self.address, address))
        self.address = address

    def image(self):
        """Ends the machine, and returns its files for new ones, which is much faster than the same installation on each."""
        self.kill()
        command(["umount", self.root])
        return self.place + "/changes"

    def kill(self):
        """As a power cut."""
        self.process.kill()
        self.process.wait()
        if self in _running:
            _running.remove(self)
        for folder, _, _ in os.walk(self.group, topdown=False):
            until(lambda: removed(folder))


@functools.lru_cache
def groups():
    """Where the kernel's groups of processes are. Each machine gets one."""
    place = scratch_folder("groups")
    command(["mount", "-t", "cgroup2", "cgroup2", place])
    return place


def removed(group):
    """A group can be removed when its last process is gone."""
    try:
        os.rmdir(group)
    except OSError:
        return False
    return True
