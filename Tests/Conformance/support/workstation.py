"""Follows the operations guides, on machines and at the operator's own computer.

`<!-- run: WHERE -->` before a block of the page says where it runs: `here`, as an `application`, on `each` machine at once, on `each in turn`, or on one by its name. `<!-- test:`
holds what happens to the machines meanwhile: each line is a method of `Workstation` with its arguments.
"""
import concurrent.futures
import pathlib
from support.machines import *


def manual_text(address):
    """A page of docs/, or with `page.md#anchor` one of its sections, including the subsections."""
    page, _, anchor = address.partition("#")
    text = pathlib.Path(ROOT, "docs", page).read_text()
    if not anchor:
        return text
    # A comment in a code block looks like a heading.
    headings = [found for found in re.finditer(r"^```.*?^```|^(#+) ([^\n]*)", text, re.S | re.M) if found[1]]
    [first] = [found for found in headings if re.sub(r"[^\w -]", "", found[2].lower()).replace(" ", "-") == anchor]
    ends = [found.start() for found in headings if found.start() > first.start() and len(found[1]) <= len(first[1])]
    return text[first.start():min(ends, default=len(text))]


def blocks(text):
    return re.findall(r"^```sh\n(.*?)^```", text, re.S | re.M)


def zone_records(text):
    """The lines of a zone file, as settings of dnsmasq."""
    records = ["host-record=%s,%s" % found for found in re.findall(r"^(\S+)\. +\d+ IN A +(\S+)$", text, re.M)]
    return records + ["srv-host=%s,%s,%s" % (name, host, port) for name, port, host in re.findall(r"^(\S+)\. +\d+ IN SRV 0 0 (\d+) (\S+)\.$", text, re.M)]


class Workstation:
    """Where the operator sits. Folders and exported variables stay from block to block."""
    STEP = re.compile(r"^(?:<!-- run: (?P<where>[^>]+) -->\n)?```sh\n(?P<block>.*?)^```|^<!-- test:\n(?P<order>.*?)^-->|^#+ (?P<title>.*?)$", re.S | re.M)

    def __init__(self, score, machines):
        self.score = score
        self.blocks, self.said = [], ""
        # The proxies on m1. The last one has a mirror.
        self.proxy_ports, self.has_mirror = [23791], True
        self.machines = {machine.name: machine for machine in machines}
        self.work, self.tools, self.state = scratch("work"), scratch("tools"), scratch("state")
        for folder in (self.work, self.tools):
            os.mkdir(folder)
        for name, path in {"etcdctl": OURCTL, "etcdutl": OURUTL}.items():
            os.symlink(path, os.path.join(self.tools, name))
        self.write_scp()
        with open(self.state, "w") as f:
            f.write("export PATH=%s:$PATH CONFIGS=%s/configs\n" % (self.tools, ROOT))

    def write_scp(self):
        """Copies into root's home on a machine."""
        with open(os.path.join(self.tools, "scp"), "w") as f:
            f.write("#!/bin/bash\ncase ${@: -1} in\n%s*) exit 1;; esac\n" % "".join(
                "root@%s:) cp \"${@:1:$#-1}\" %s;;\n" % (name, machine.home) for name, machine in self.machines.items()))
        os.chmod(os.path.join(self.tools, "scp"), 0o755)

    def here(self, block):
        """What a block exports stays for later ones."""
        return run(["timeout", "-k", "5", "120", "bash", "-euc", ". %s\ncd %s\n%s\nexport -p > %s" % (self.state, self.work, block, self.state)], timeout=150,
                   env={"ETCDCTL_DIAL_TIMEOUT": "5s"})  # some commands wait this long for a lost machine, several times

    def application(self, block):
        """A second shell, without the credentials and endpoints of the first."""
        return self.here("(unset ETCD_JOIN_SECRET_FILE ETCDCTL_ENDPOINTS\n%s\n)" % block)

    def everywhere(self, names, block):
        with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
            results = list(pool.map(lambda name: self.machines[name].run("set -eu\n" + block, input="N\n" * 9), names))
        return max(results, key=lambda result: result[0])

    def in_turn(self, names, block):
        for name in names:
            result = self.everywhere([name], block)
            if result[0] == 0:
                result = self.here("until etcdctl endpoint health --cluster; do sleep 1; done")
            if result[0]:
                return result
        return result

    def step(self, where, block):
        names = sorted(self.machines)
        if where == "here":
            return self.here(block)
        if where == "application":
            return self.application(block)
        if where == "each in turn":
            return self.in_turn(names, block)
        return self.everywhere(names if where == "each" else [where], block)

    def follow(self, addresses, skipped=()):
        """Runs these parts of the manual in order, except for the sections in `skipped`. Stops at the first block that fails: later ones depend on it."""
        text = "".join(map(manual_text, addresses))
        for address in skipped:
            text = text.replace(manual_text(address), "")
        title = ""
        for found in self.STEP.finditer(text):
            title = found["title"] or title
            for order in (found["order"] or "").splitlines():
                getattr(self, order.split()[0])(*order.split()[1:])
            if found["block"]:
                self.blocks.append((title, found["where"], found["block"]))
                if not self.carry_out(title, found["where"], found["block"]):
                    return

    def carry_out(self, title, where, block):
        began = time.time()
        code, out, err = self.step(where, block) if where else (1, "", "no mark says where this block runs")
        self.said = out + err
        print("(%s took %.0f s)" % (title, time.time() - began), flush=True)
        return self.score.check("%s: %s" % (title, block.split("\n")[0]), code == 0, "ended with %d\n%s" % (code, self.said[-3000:]))

    # Orders of the page that its reader does not see.

    def lose(self, *names):
        for name in names:
            self.machines[name].kill()

    def replace(self, name):
        """A new machine of that name, installed and with the old settings."""
        old = self.machines[name]
        new = self.machines[name] = Machine(int(name[1:]))
        new.must("apt-get install -y ./etcd-swift_*.deb", timeout=300)
        for folder in ("etcd", "default"):
            shutil.copytree("%s/changes/etc/%s" % (old.place, folder), new.root + "/etc/" + folder, dirs_exist_ok=True)
        new.must("chown -R etcd: /etc/etcd")
        self.write_scp()

    def again(self, name):
        """The last two blocks, for another machine than the second."""
        for title, where, block in self.blocks[-2:]:
            self.carry_out(title, where.replace("m2", name), block.replace("m2", name).replace(NETWORK + "2", self.machines[name].address))

    def release(self, version):
        """The next version of the package lies on each machine in the place of the old one."""
        content, new = scratch("content"), scratch("package")
        command(["dpkg-deb", "--raw-extract", *glob.glob(BASE + HOME + "/*.deb"), content])
        command(["sed", "-i", "s/^Version:.*/Version: %s/" % version, content + "/DEBIAN/control"])
        command(["dpkg-deb", "-Znone", "--build", content, new])
        for machine in self.machines.values():
            machine.must("rm etcd-swift_*.deb")
            shutil.copy(new, "%s/etcd-swift_%s_all.deb" % (machine.home, version))

    def proxies(self):
        """The proxies on m1 lend nobody their rights, and the mirror has the keys."""
        for port in self.proxy_ports:
            code, _, err = self.here("env -u ETCDCTL_USER ETCDCTL_ENDPOINTS=https://%s1:%d etcdctl get greeting" % (NETWORK, port))
            self.score.check("port %d refuses a client without a user" % port, code and re.search("permission denied|user name is empty", err), err)
        if not self.has_mirror:
            return
        health = "curl -s --cacert ca.pem --cert client.pem --key client-key.pem https://%s1:%d/metrics | grep etcd_proxy_mirror_" % (NETWORK, port)
        self.score.check("the mirror follows", until(lambda: re.search(r"^etcd_proxy_mirror_following 1", self.here(health)[1], re.M)), self.here(health))

    def expect(self, *words):
        """The last block has printed these, in this order."""
        self.score.check("the commands print " + " ".join(words), re.search(".*".join(map(re.escape, words)), self.said, re.S), self.said)
