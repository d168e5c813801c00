"""The etcd 3.5 that the comparisons use beside Debian 12's own 3.4: Debian's later releases have it.

usage: originals.py    prints where the programs are; fetches them first if they are missing

NEWER_ETCD, NEWER_ETCDCTL and NEWER_ETCDUTL name programs that are there already, NEWER_SOURCE their source. Otherwise apt fetches the packages
with a sources list and folders of its own, and they are unpacked into `.originals`. The system and its packages stay as they are.
"""
import fcntl, os, re, shutil, subprocess, sys, tempfile

# Scripts reach this folder through a link.
ROOT = os.path.normpath(os.path.join(os.path.dirname(os.path.realpath(__file__)), "..", "..", ".."))
FOLDER = os.path.join(ROOT, ".originals")
UNPACKED = os.path.join(FOLDER, "3.5")
ETCD = os.environ.get("NEWER_ETCD", os.path.join(UNPACKED, "usr/bin/etcd"))
ETCDCTL = os.environ.get("NEWER_ETCDCTL", os.path.join(UNPACKED, "usr/bin/etcdctl"))
ETCDUTL = os.environ.get("NEWER_ETCDUTL", os.path.join(UNPACKED, "usr/bin/etcdutl"))
SOURCE = os.environ.get("NEWER_SOURCE", os.path.join(UNPACKED, "usr/share/gocode/src/go.etcd.io/etcd"))

# The newest 3.5 of these releases: the first one will go on to 3.6 some day.
RELEASES = "sid trixie"
PACKAGES = ["etcd-server=3.5.*", "etcd-client=3.5.*", "golang-etcd-server-dev=3.5.*"]
SECONDS_OF_APT = 300


class Missing(Exception):
    """Says why the programs are not there, and what to do."""


def programs(release):
    """`etcd` and `etcdctl` of a release later than Debian 12's."""
    if release == "3.5":
        fetched()
        return ETCD, ETCDCTL
    variable = "GO_ETCD_" + release.replace(".", "")
    server = os.environ.get(variable, "")
    if not os.path.exists(server):
        raise Missing("%s names no program" % variable)
    return server, os.path.join(os.path.dirname(server), "etcdctl")


def from_conda_forge(name, packages, programs):
    """The folder of these programs in `.originals/NAME`. If they are missing, one process installs the packages and the others wait for it."""
    installed = os.path.join(FOLDER, name)
    # Under another name first, so that nobody finds half an installation.
    new = installed + ".new"

    def has_programs(folder):
        return all(os.path.exists(os.path.join(folder, "bin", program)) for program in programs)

    os.makedirs(FOLDER, exist_ok=True)
    with open(installed + ".lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not has_programs(installed):
            if not shutil.which("micromamba"):
                raise Missing("%s is missing: install micromamba, or set the variable that HACKING.md lists for it" % name)
            for folder in (new, installed):
                shutil.rmtree(folder, ignore_errors=True)
            done = subprocess.run(["timeout", "-k", "10", "300", "micromamba", "create", "-y", "-p", new, "-c", "conda-forge", *packages],
                                  capture_output=True, text=True, errors="replace")
            if done.returncode or not has_programs(new):
                raise Missing("micromamba could not install %s: %s" % (name, " ".join(done.stderr.split())[-300:]))
            os.rename(new, installed)
    return os.path.join(installed, "bin")


def from_pypi(name, packages):
    """The folder `.originals/NAME` with these wheels, without their dependencies. One process installs them and the others wait for it."""
    installed = os.path.join(FOLDER, name)
    os.makedirs(FOLDER, exist_ok=True)
    with open(installed + ".lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(installed):
            shutil.rmtree(installed + ".new", ignore_errors=True)
            done = subprocess.run(["timeout", "-k", "10", "300", sys.executable, "-m", "pip", "install", "--only-binary", ":all:", "--no-deps",
                                   "--target", installed + ".new", *packages], capture_output=True, text=True, errors="replace")
            if done.returncode:
                raise Missing("pip could not install %s: %s" % (name, " ".join(done.stderr.split())[-300:]))
            os.rename(installed + ".new", installed)
    return installed


def helm():
    path = os.environ.get("HELM") or os.path.join(from_conda_forge("helm", ["kubernetes-helm"], ["helm"]), "helm")
    if not os.path.exists(path):
        raise Missing("HELM names no program")
    return path


def fetched():
    """Makes sure that the programs are there. Side by side, one process fetches and the others wait for it."""
    if complete():
        return
    for name in ("NEWER_ETCD", "NEWER_ETCDCTL", "NEWER_ETCDUTL"):
        if name in os.environ and not os.path.exists(os.environ[name]):
            raise Missing("%s names %s, which is not there" % (name, os.environ[name]))
    os.makedirs(FOLDER, exist_ok=True)
    with open(os.path.join(FOLDER, "lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not complete():
            fetch()


def complete():
    return all(os.path.exists(path) for path in (ETCD, ETCDCTL, ETCDUTL))


def fetch():
    print("fetching etcd 3.5 from Debian's later releases into %s" % FOLDER, file=sys.stderr, flush=True)
    unpack(PACKAGES, UNPACKED)


def unpack(packages, folder, metapackages=()):
    """Packages of the later releases, and those that the metapackages stand for, as one folder."""
    os.makedirs(FOLDER, exist_ok=True)
    work = tempfile.mkdtemp(dir=FOLDER)
    try:
        options = folders_of_apt(work)
        apt(work, options + ["update"])
        apt(work, options + ["download"] + packages + dependencies(options, metapackages))
        new = os.path.join(work, "new")
        for name in sorted(os.listdir(work)):
            if name.endswith(".deb"):
                subprocess.check_call(["dpkg", "-x", os.path.join(work, name), new])
        shutil.rmtree(folder, ignore_errors=True)
        os.rename(new, folder)
    finally:
        shutil.rmtree(work, ignore_errors=True)


def dependencies(options, packages):
    words = ["apt-cache"] + options + ["depends"] + list(packages)
    return re.findall(r"Depends: (\S+)", subprocess.check_output(words, text=True)) if packages else []


def folders_of_apt(work):
    """The options that keep apt away from the system's sources and lists."""
    for folder in ("lists/partial", "cache/archives/partial", "parts"):
        os.makedirs(os.path.join(work, folder))
    sources = os.path.join(work, "list.sources")
    with open(sources, "w") as f:
        f.write("Types: deb\nURIs: %s\nSuites: %s\nComponents: main\nSigned-By: /usr/share/keyrings/debian-archive-keyring.gpg\n"
                % (mirror(), RELEASES))
    settings = {"Dir::Etc::sourcelist": sources, "Dir::Etc::sourceparts": work + "/parts", "Dir::State::Lists": work + "/lists",
                "Dir::Cache": work + "/cache", "Acquire::Languages": "none", "Acquire::Retries": "3",
                # Otherwise an update without a network succeeds, and hides the reason.
                "APT::Update::Error-Mode": "any",
                # Root's apt would fetch as a user who may not enter this folder.
                "APT::Sandbox::User": "root"}
    return [word for name, value in settings.items() for word in ("-o", "%s=%s" % (name, value))]


def mirror():
    """Where this machine gets Debian from, by its own sources."""
    with open("/etc/os-release") as f:
        codename = dict(line.strip().split("=", 1) for line in f if "=" in line).get("VERSION_CODENAME", "").strip('"')
    words = ["apt-get", "indextargets", "--format", "$(RELEASE) $(COMPONENT) $(REPO_URI)", "Created-By: Packages"]
    for line in subprocess.run(words, stdout=subprocess.PIPE, text=True).stdout.splitlines():
        release, component, address = line.split()
        if (release, component) == (codename, "main"):
            return address
    raise Missing("this machine's apt sources have no Debian release. " + WHAT_TO_DO)


def apt(work, words):
    done = subprocess.run(["timeout", "-k", "10", str(SECONDS_OF_APT), "apt-get", "-qq"] + words, cwd=work, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True)
    if done.returncode:
        raise Missing("apt could not fetch etcd 3.5:\n%s\n%s" % (done.stdout.strip(), WHAT_TO_DO))


WHAT_TO_DO = ("The comparisons with 3.5 need it. Run `make peers` where Debian's mirror can be reached, or name the programs by NEWER_ETCD, "
              "NEWER_ETCDCTL and NEWER_ETCDUTL.")

if __name__ == "__main__":
    try:
        fetched()
    except Missing as missing:
        sys.exit("error: %s" % missing)
    print("etcd 3.5: %s, %s, %s" % (ETCD, ETCDCTL, ETCDUTL))
