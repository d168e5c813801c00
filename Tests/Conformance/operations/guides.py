"""The guides, as a reader follows them: the commands behind `<!-- run: SECTION -->` run as they are written, in an empty directory and a network
namespace with the addresses of the guides.

usage: guides.py [case ...]
"""
import contextlib, re, shlex
import yaml
from support.clusters import PATIENT_ETCDCTL, STEADY, Cluster
from support.controlplane import ControlPlane
from support.history import judge
from support.lib import Process
from support.zones import *

score = Score("guides")


class Reader:
    """Follows one section of a guide. What the section starts ends with it."""

    def __init__(self, page, section, programs={}, words={}, env={}, between=""):
        self.text = open(os.path.join(ROOT, "docs", page)).read()
        steps = re.findall(r"<!-- run: ([a-z ]+) -->\n```sh\n(.*?)```", self.text, re.S)
        self.title = "%s, section %s" % (page, section)
        self.work, self.bin, self.etc = (scratch(name) for name in ("page", "bin", "kubernetes"))
        self.commands = between.join(body for sections, body in steps if section in sections.split())
        # Folders and names of the guide's hosts that are others here.
        for word, other in {"/etc/kubernetes": self.etc, **words}.items():
            self.commands = self.commands.replace(word, other)
        self.env = {"ETCD_ELECTION_TIMEOUT": STEADY[1], **env}
        for place in (self.work, self.bin):
            os.mkdir(place)
        for name, path in {"etcd": OURS, "etcdctl": OURCTL, **programs}.items():
            os.symlink(path, os.path.join(self.bin, name))

    def __enter__(self):
        environment = dict(os.environ, PATH=self.bin + ":" + os.environ["PATH"], CONFIGS=os.path.join(ROOT, "configs"), **self.env)
        self.shell = subprocess.Popen(["bash", "-eu", "-c", self.commands + "\ntouch %s/done\n" % self.work], cwd=self.work, env=environment,
                                      stdout=open(self.work + "/out", "w"), stderr=subprocess.STDOUT, start_new_session=True)
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.shell.wait(240)
        return self

    def __exit__(self, *_):
        # Everything that the page started is in the shell's session, and nothing else is.
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.shell.pid, signal.SIGKILL)
        self.shell.wait()

    @property
    def said(self):
        return open(self.work + "/out").read()

    def check(self, *words):
        ended = os.path.exists(self.work + "/done")
        score.check(self.title, ended and all(word in self.said for word in words), self.said[-2500:])


def part_readme():
    """The README's proxy rejects writes and serves the registered service, also after all members have stopped."""
    reader = Reader("../README.md", "readme", words={"curl -s localhost:2379/kv": 'echo "processes: $(jobs -pr | wc -l)"; curl -sS localhost:2379/kv'})
    os.symlink(reader.bin, reader.work + "/bin")
    os.symlink(os.path.join(ROOT, "configs"), reader.work + "/configs")
    with reader:
        reader.check("etcdproxy: readonly", "processes: 2\n10.0.0.7:8080")
        score.equal("the README's commands leave no files", sorted(os.listdir(reader.work)), ["bin", "configs", "done", "out"])


def part_tutorial():
    """Each block prints what the `text` block after it shows, or nothing if there is none. `…` matches any text."""
    separator = "--- end of block ---"
    # A reader waits until the output appears, however long the pauses in the text are.
    waits = {"/dev/null\nsleep 2;": "/dev/null\nuntil grep -A1 ^DELETE out | grep -q size; do sleep 0.1; done;",
             "&\nsleep 2;": "&\nuntil grep -q '\"events\"' out; do sleep 0.1; done;",
             "sleep 7\n": "sleep 5; until etcdctl lease timetolive $lease | grep -q expired && [ -z \"$(etcdctl get /services/web)\" ]; do sleep 0.5; done\n"}
    # A longer election timeout would raise the TTL of the tutorial's lease.
    reader = Reader("tutorial.md", "tutorial", words=waits, env={"HOME": scratch("home"), "ETCD_ELECTION_TIMEOUT": "3000"}, between="echo '%s'\n" % separator)
    assert all(pause in reader.text for pause in waits), "the pauses of the tutorial have changed"
    steps = re.findall(r"```sh\n(.*?)```\n(?:\n```text\n(.*?)```)?", reader.text, re.S)
    with reader:
        reader.check()
    outputs = reader.said.split(separator)
    score.equal("every block of the tutorial runs", len(outputs), len(steps))
    for (commands, shown), output in zip(steps, outputs):
        pattern = ".*".join(map(re.escape, shown.strip().split("…")))
        score.check("tutorial: " + commands.split("\n")[0], re.fullmatch(pattern, output.strip(), re.S), "expected:\n%sgot:\n%s" % (shown, output))


def part_service_discovery():
    with Reader("service-discovery.md", "discovery") as reader:
        reader.check("reloading", "the service is at 127.0.0.1:8080")


def part_bootstrap():
    for section, words in (("token", "http://127.0.0.1:32380"), ("dns", "https://n2.example.test:2379")):
        with Reader("bootstrap.md", section) as reader:
            reader.check(words)


def part_migrate():
    """The printed file keeps the port, the namespace and readonly mode."""
    reader = Reader("proxy-compatibility.md", "migrate")
    reader.commands += """etcd 2> member.log &
        until etcdctl put app/mode blue; do sleep 0.5; done
        until etcdctl --endpoints 127.0.0.1:23790 get mode; do sleep 0.5; done
        ! etcdctl --endpoints 127.0.0.1:23790 put mode green"""
    with reader:
        reader.check("mode\nblue", "etcdproxy: readonly")


def part_profiles():
    with Reader("tls.md", "profiles") as reader:
        reader.check()
        score.check("no certificate lacks a key usage", "clientAuth" not in reader.said, reader.said[-2500:])


def part_replace():
    with Reader("members.md", "replace", env={"HOME": scratch("home")}) as reader:
        reader.check("removed m2", "and votes", "greeting\nhello")


def part_external():
    """Then what kubeadm and an API server do with the configuration: they ask for the version, and write."""
    with Reader("kubernetes.md", "external") as reader:
        reader.check("etcdserver")
        external = yaml.safe_load(open(reader.work + "/kubeadm.yaml"))["etcd"]["external"]
        ca, certificate, key = (external[name] for name in ("caFile", "certFile", "keyFile"))
        for endpoint in external["endpoints"]:
            code, out, err = run(["curl", "-sf", "--cacert", ca, "--cert", certificate, "--key", key, endpoint + "/version"])
            version = json.loads(out or '{"etcdserver": "0"}')["etcdserver"]
            score.check("kubeadm accepts the version of " + endpoint, tuple(map(int, version.split("."))) >= (3, 5, 24), out + err)
            code, out, err = run([OURCTL, "--endpoints", endpoint, "--cacert", ca, "--cert", certificate, "--key", key, "put", "/registry/a", "1"])
            score.check("a client writes through " + endpoint, (code, out) == (0, "OK\n"), err)


class Node(Process):
    """A control plane node: the manifest that kubeadm 1.36 writes for etcd, and what a kubelet does with it."""
    MOUNTS = {"etcd-data": "/var/lib/etcd", "etcd-certs": "/etc/kubernetes/pki/etcd"}

    def __init__(self, number, pki):
        self.number, self.name, self.process = number, "node%d" % number, None
        self.local, self.address = "127.0.0.%d" % number, "10.77.0.%d" % number
        self.peer = "https://%s:2380" % self.address
        self.folders = {"etcd-data": scratch("data"), "etcd-certs": pki}

    def manifest(self, members=None):
        urls = "https://%s:2379" % self.address
        flags = {"name": self.name, "feature-gates": "InitialCorruptCheck=true", "listen-client-urls": "https://%s:2379,%s" % (self.local, urls),
                 "advertise-client-urls": urls, "listen-peer-urls": self.peer, "initial-advertise-peer-urls": self.peer,
                 "data-dir": "/var/lib/etcd", "client-cert-auth": "true", "peer-client-cert-auth": "true", "snapshot-count": "10000",
                 "election-timeout": STEADY[1],
                 "listen-metrics-urls": "http://%s:2381" % self.local, "watch-progress-notify-interval": "5s",
                 "initial-cluster": members or "%s=%s" % (self.name, self.peer)}
        if members:
            flags["initial-cluster-state"] = "existing"
        for flag, file in (("cert-file", "server.crt"), ("key-file", "server.key"), ("trusted-ca-file", "ca.crt")):
            flags[flag] = "/etc/kubernetes/pki/etcd/" + file
            flags["peer-" + flag] = "/etc/kubernetes/pki/etcd/" + file.replace("server", "peer")
        container = {"name": "etcd", "image": "registry.k8s.io/etcd:3.6.8-0", "command": ["etcd"] + ["--%s=%s" % pair for pair in flags.items()],
                     "volumeMounts": [{"name": name, "mountPath": path} for name, path in self.MOUNTS.items()]}
        for probe, path in (("livenessProbe", "/livez"), ("readinessProbe", "/readyz"), ("startupProbe", "/readyz")):
            container[probe] = {"httpGet": {"host": self.local, "path": path, "port": 2381, "scheme": "HTTP"}}
        volumes = [{"name": name, "hostPath": {"path": path, "type": "DirectoryOrCreate"}} for name, path in self.folders.items()]
        return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "etcd", "namespace": "kube-system"},
                "spec": {"hostNetwork": True, "containers": [container], "volumes": volumes}}

    def start(self, manifest):
        """Starts the pod's command with nothing but its volumes, as in an image without files."""
        container, = manifest["spec"]["containers"]
        volumes = {volume["name"]: volume["hostPath"]["path"] for volume in manifest["spec"]["volumes"]}
        mounts = {mount["mountPath"]: volumes[mount["name"]] for mount in container["volumeMounts"]}
        mounts = {inside: OURS if inside == "/usr/local/bin/etcd" else outside for inside, outside in mounts.items()}
        # Programs that are not built for a release have their runtime elsewhere.
        elsewhere = re.findall(r"=> (/(?!lib|usr/lib)\S*)/", run(["ldd", OURS])[1])
        mounts.update({path: path for path in ["/proc", "/dev"] + elsewhere})
        root, steps = scratch("root"), []
        for inside, outside in mounts.items():
            if not os.path.exists(outside):
                os.makedirs(outside)
            place = shlex.quote(root + inside)
            steps.append(("mkdir -p %s" if os.path.isdir(outside) else "install -D /dev/null %s") % place)
            steps.append("mount --rbind %s %s" % (shlex.quote(os.path.realpath(outside)), place))
        steps.append("ln -s usr/lib %s/lib; exec chroot %s %s" % (root, root, shlex.join(container["command"])))
        self.log = scratch("log")
        self.process = subprocess.Popen(["unshare", "--mount", "sh", "-ec", "\n".join(steps)], stdout=open(self.log, "wb"), stderr=subprocess.STDOUT,
                                        env={"PATH": "/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin"})
        started(self)
        self.probes = ["http://%(host)s:%(port)s%(path)s" % container[name]["httpGet"] for name in ("startupProbe", "readinessProbe", "livenessProbe")]

    def is_ready(self):
        return until(lambda: all(run(["curl", "-sf", probe])[0] == 0 for probe in self.probes), 30)


def kubeadm_pki(addresses):
    """The certificates by the names that kubeadm gives them."""
    made, place = certificates(addresses), scratch("etcd-certs")
    os.mkdir(place)
    for name, files in {"ca": ["ca"], "peer": ["server", "peer", "client"]}.items():
        for file in files:
            shutil.copy("%s/%s.pem" % (made, name), "%s/%s.crt" % (place, file))
            shutil.copy("%s/%s-key.pem" % (made, name), "%s/%s.key" % (place, file))
    return place


def part_stacked():
    """A first node and one that joins: their manifests are those of kubeadm, changed as the guide says."""
    if not shutil.which("kubectl"):
        return print("SKIPPED: kubectl is missing")
    pki = kubeadm_pki(["10.77.0.1", "10.77.0.2", "127.0.0.1", "127.0.0.2"])
    first, second = Node(1, pki), Node(2, pki)
    ctl = [OURCTL, "--endpoints", "https://10.77.0.1:2379", "--cacert", pki + "/ca.crt", "--cert", pki + "/client.crt", "--key", pki + "/client.key"]

    def changed(manifest):
        reader = Reader("kubernetes.md", "stacked")
        os.makedirs(reader.etc + "/manifests")
        with open(reader.etc + "/manifests/etcd.yaml", "w") as f:
            yaml.safe_dump(manifest, f)
        with reader:
            reader.check()
            return yaml.safe_load(open(reader.etc + "/manifests/etcd.yaml"))
    first.start(changed(first.manifest()))
    score.check("the pod of the first node is ready", first.is_ready(), open(first.log).read()[-2000:])
    code, out, err = run(ctl + ["member", "add", second.name, "--learner", "--peer-urls", second.peer])
    score.check("kubeadm announces the second node as a learner", code == 0, out + err)
    learner = out.split()[1]
    second.start(changed(second.manifest("%s=%s,%s=%s" % (first.name, first.peer, second.name, second.peer))))
    promoted = until(lambda: run(ctl + ["member", "promote", learner])[0] == 0, 30)
    score.check("it is promoted, and its pod is ready", promoted and second.is_ready(), open(second.log).read()[-2000:])
    code, out, err = run([word.replace("10.77.0.1", "10.77.0.2") for word in ctl] + ["put", "a", "1"])
    score.check("and serves", (code, out) == (0, "OK\n"), err)


class Systemd:
    """Starts and stops one member when a guide's `systemctl` says so."""

    def __init__(self, member):
        self.member, self.orders, self.ends, self.script = member, scratch("orders"), scratch("ends"), scratch("systemctl")
        for pipe in (self.orders, self.ends):
            os.mkfifo(pipe)
        with open(self.script, "w") as f:
            f.write("#!/bin/sh\necho $1 > %s; cat %s\n" % (self.orders, self.ends))
        os.chmod(self.script, 0o755)
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            with open(self.orders) as f:
                {"stop": self.member.stop, "start": self.member.start}[f.read().strip()]()
            open(self.ends, "w").close()


def part_moving():
    """From Go etcd 3.5 to ours and one member back, under the load of API servers."""
    need_newer()
    places = [scratch("program") for _ in range(3)]
    for place in places:
        shutil.copy(NEWER, place)
    cluster = Cluster(places, flags=["--experimental-watch-progress-notify-interval=5s", *STEADY])
    plane = ControlPlane(cluster, objects=300, rate=20, compaction=1e9)

    def follow(section, member):
        member.systemd = getattr(member, "systemd", None) or Systemd(member)
        words = {"/usr/local/bin/etcd": member.binary, "/var/lib/etcd": member.data, "go/etcd": NEWER, "--target-version 3.6": "--target-version 3.5"}
        # A health check is a linearizable read, so every member has the revision afterwards.
        words["\nsleep 1\n"] = "\nuntil etcdctl endpoint health --cluster; do sleep 1; done\n"
        programs = {"systemctl": member.systemd.script, "etcdutl": OURUTL}
        reader = Reader("kubernetes.md", section, programs, words, {"ETCDCTL_ENDPOINTS": cluster.endpoints, "ETCDCTL_API": "3"})
        os.symlink(OURS, reader.work + "/etcd")
        with reader:
            reader.check()
        return reader.said

    def hashes(said):
        return re.findall(r"^http://\S+, (\d+)(?:, \d+)?$", said, re.M)
    follow("before", cluster.members[0])
    for section, member in [("replace", member) for member in cluster.members] + [("back", cluster.members[0])]:
        follow(section, member)
        said = follow("after", member)
        score.check("all hold the same after `%s` of %s" % (section, member.name), len(hashes(said)) == 3 and len(set(hashes(said))) == 1, said)
    plane.stop()
    judge(score, "moving", plane.caches, plane.reports, plane.lists)
    score.check("moving: HashKV is equal", cluster.is_equal(), cluster.hashes())


PARTS = {"tutorial": part_tutorial, "bootstrap": part_bootstrap, "replace": part_replace, "external": part_external, "stacked": part_stacked,
         "moving": part_moving, "profiles": part_profiles, "readme": part_readme, "migrate": part_migrate,
         "service_discovery": part_service_discovery}


if __name__ == "__main__":
    if not os.environ.get("INSIDE") and "--list" not in sys.argv:
        sys.exit(within())
    os.environ.update(PATIENT_ETCDCTL)
    score.run(PARTS)
