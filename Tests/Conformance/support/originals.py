"""Fetches Go etcd and the other servers that the tests run into the user's cache directory.

usage: originals.py                fetches Go etcd 3.4 and 3.5
       originals.py --all          also fetches the other servers, which `make test` does not need
       originals.py --variables    prints the shell variables by which the unit tests find Go etcd 3.4

Debian's packages are downloaded with a private apt configuration and unpacked, not installed. This needs no root, enables no service, and does
not conflict with an installed etcd-swift. Tests/Conformance/README.md lists the variables that name other copies.
"""
import fcntl, os, re, shlex, shutil, subprocess, sys, tempfile

# Scripts reach this folder through a link.
ROOT = os.path.normpath(os.path.join(os.path.dirname(os.path.realpath(__file__)), "..", "..", ".."))
CACHE = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "etcd-swift")
FOLDER = os.path.join(CACHE, "originals")
GO_34 = {variable: os.environ.get(variable, os.path.join(FOLDER, "3.4/usr", path)) for variable, path in (
    ("GO_ETCD", "bin/etcd"), ("GO_ETCDCTL", "bin/etcdctl"), ("GO_DISCOVERY", "bin/discovery.etcd.io"),
    ("GO_SOURCE", "share/gocode/src/go.etcd.io/etcd"))}
SERVERS = os.path.join(FOLDER, "servers")
HAPROXY = os.path.join(SERVERS, "usr/sbin/haproxy")
# The directories of promtool, nghttpx and kubectl.
PATH = [SERVERS + "/usr/bin", SERVERS + "/usr/sbin", FOLDER + "/kubernetes/bin"]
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
    """The folder of these programs in the cache. If they are missing, one process installs the packages and the others wait for it."""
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
                raise Missing("%s is missing: install micromamba, or set the variable that Tests/Conformance/README.md lists" % name)
            for folder in (new, installed):
                shutil.rmtree(folder, ignore_errors=True)
            done = subprocess.run(["timeout", "-k", "10", "300", "micromamba", "create", "-y", "-p", new, "-c", "conda-forge", *packages],
                                  capture_output=True, text=True, errors="replace")
            if done.returncode or not has_programs(new):
                raise Missing("micromamba could not install %s: %s" % (name, " ".join(done.stderr.split())[-300:]))
            os.rename(new, installed)
    return os.path.join(installed, "bin")


def from_pypi(name, packages):
    """A folder in the cache with these wheels, without their dependencies. One process installs them and the others wait for it."""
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


def kubernetes(programs):
    return from_conda_forge("kubernetes", ["kubernetes-server", "kubernetes-client"], programs)


def helm():
    path = os.environ.get("HELM") or os.path.join(from_conda_forge("helm", ["kubernetes-helm"], ["helm"]), "helm")
    if not os.path.exists(path):
        raise Missing("HELM names no program")
    return path


def fetched():
    """Fetches Go etcd 3.5 if it is missing."""
    from_debian(UNPACKED, RELEASES, PACKAGES, [ETCD, ETCDCTL, ETCDUTL])


def from_debian(folder, releases, packages, programs):
    """Unpacks the packages unless these programs exist. One process does so, and the others wait for it."""
    os.makedirs(FOLDER, exist_ok=True)
    with open(folder + ".lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        for path in programs:
            if not os.path.exists(path) and path.startswith(folder):
                print("Unpacking Debian's %s into %s" % (" ".join(packages), folder), file=sys.stderr, flush=True)
                unpack(packages, folder, releases=releases)
            if not os.path.exists(path):
                raise Missing("%s does not exist. %s" % (path, WHAT_TO_DO))


def unpack(packages, folder, metapackages=(), releases=RELEASES):
    """Packages of these Debian releases, and those that the metapackages stand for, as one folder."""
    os.makedirs(FOLDER, exist_ok=True)
    work = tempfile.mkdtemp(dir=FOLDER)
    try:
        options = folders_of_apt(work, releases)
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


def folders_of_apt(work, releases):
    """The options that keep apt away from the system's sources and lists."""
    for folder in ("lists/partial", "cache/archives/partial", "parts"):
        os.makedirs(os.path.join(work, folder))
    sources = os.path.join(work, "list.sources")
    with open(sources, "w") as f:
        f.write("Types: deb\nURIs: %s\nSuites: %s\nComponents: main\nSigned-By: /usr/share/keyrings/debian-archive-keyring.gpg\n"
                % (mirror(), releases))
    settings = {"Dir::Etc::sourcelist": sources, "Dir::Etc::sourceparts": work + "/parts", "Dir::State::Lists": work + "/lists",
                "Dir::State::status": os.devnull, "Dir::Cache": work + "/cache", "Acquire::Languages": "none", "Acquire::Retries": "3",
                # Otherwise an update without a network succeeds, and hides the reason.
                "APT::Update::Error-Mode": "any",
                # Root's apt would fetch as a user who may not enter this folder.
                "APT::Sandbox::User": "root"}
    return [word for name, value in settings.items() for word in ("-o", "%s=%s" % (name, value))]


def mirror():
    """Where this machine gets Debian from, by its own sources."""
    if not shutil.which("apt-get"):
        raise Missing("this machine has no apt, which downloads Go etcd. " + WHAT_TO_DO)
    with open("/etc/os-release") as f:
        codename = dict(line.strip().split("=", 1) for line in f if "=" in line).get("VERSION_CODENAME", "").strip('"')
    words = ["apt-get", "indextargets", "--no-release-info", "--format", "$(RELEASE) $(COMPONENT) $(REPO_URI)", "Created-By: Packages"]
    for line in subprocess.run(words, stdout=subprocess.PIPE, text=True).stdout.splitlines():
        release, component, address = line.split()
        if (release, component) == (codename, "main"):
            return address
    raise Missing("this machine's apt sources have no Debian release. " + WHAT_TO_DO)


def apt(work, words):
    done = subprocess.run(["timeout", "-k", "10", str(SECONDS_OF_APT), "apt-get", "-qq"] + words, cwd=work, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True)
    if done.returncode:
        raise Missing("apt could not fetch Debian's packages:\n%s\n%s" % (done.stdout.strip(), WHAT_TO_DO))


WHAT_TO_DO = ("Use a Debian machine that can reach its mirror, or set GO_ETCD and GO_ETCDCTL to the programs of Go etcd 3.4, and NEWER_ETCD, "
              "NEWER_ETCDCTL and NEWER_ETCDUTL to those of 3.5.")


def main():
    if "--variables" in sys.argv:
        return print(shlex.join("%s=%s" % pair for pair in GO_34.items()))
    from_debian(os.path.join(FOLDER, "3.4"), "bookworm", ["etcd-server", "etcd-client", "etcd-discovery", "golang-etcd-server-dev"],
                [GO_34["GO_ETCD"], GO_34["GO_ETCDCTL"]] + [GO_34["GO_DISCOVERY"]] * ("--all" in sys.argv))
    fetched()
    if "--all" in sys.argv:
        from_debian(SERVERS, "bookworm", ["prometheus", "haproxy", "nghttp2-proxy"], [HAPROXY])
        # One of the tests that use kubectl runs in a network namespace, from which it cannot download anything.
        if shutil.which("micromamba") and not shutil.which("kubectl"):
            kubernetes(["kubectl"])


if __name__ == "__main__":
    try:
        main()
    except Missing as missing:
        sys.exit("error: %s" % missing)
