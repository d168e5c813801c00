"""`etcdctl auth apply` against etcd-swift and Go etcd."""
import json
import pathlib
import subprocess

from support.lib import GO, NEWER, OURCTL, OURS, Client, Score, Server, need_newer, run, scratch

FLAGS = ["--bcrypt-cost=4", "--election-timeout=100", "--heartbeat-interval=10"]
FILE = """enabled: true
roles:
  - name: reader
    permissions: [{type: read, prefix: /a}, {type: write, key: /a}, {type: write, key: /b, range-end: /c}]
users:
  - {name: root, password-file: root, roles: [root]}
  - {name: app, password-file: app, roles: [reader]}
  - {name: robot, no-password: true, roles: [reader]}
"""


class Setup:
    def __init__(self, binary):
        self.server, self.folder = Server(binary, flags=FLAGS), pathlib.Path(scratch("auth"))
        self.client, self.ctl = Client(self.server.endpoint), [OURCTL, "--endpoints", self.server.endpoint, "--dial-timeout=30s"]
        self.folder.mkdir()
        self.write(root="first\n", app="two words", file=FILE)
        self.command = [*self.ctl, "auth", "apply", str(self.folder / "file"), "--command-timeout=30s"]

    def write(self, **files):
        for name, text in files.items():
            (self.folder / name).write_text(text)

    def must(self, *lines):
        for line in lines:
            code, out, err = run([*self.ctl, *line.split()])
            assert code == 0, (line, err)
        return out

    def apply(self, *flags):
        code, out, err = run([*self.command, "-w=json", *flags])
        assert code == 0, err
        return json.loads(out)["changes"]

    def refusal(self, *flags):
        code, out, err = run([*self.command, *flags])
        assert (code, out) == (1, ""), (code, out, err)
        return err


def lifecycle(score, binary):
    setup = Setup(binary)
    setup.must("user add root --no-password", "user add admin:old", "user grant-role admin root", "role add spare")
    planned = setup.apply("--dry-run")
    score.equal("a dry run changes nothing, and shows the steps of the real one", setup.apply(), planned)
    tokens = [setup.client.call("Auth/Authenticate", name=name, password=word).token for name, word in (("root", "first"), ("app", "two words"))]
    # Go etcd 3.4 does not report the auth revision.
    status = "--user root:first " + ("user list" if binary == GO else "auth status")
    before = setup.must(status)
    score.equal("a second run changes nothing", (setup.apply(), setup.must(status)), ([], before))
    score.equal("tokens stay valid", [setup.client.attempt("KV/Range", key=b"/a1", metadata=[("token", each)])[0] for each in tokens], ["ok"] * 2)

    setup.write(root="second")
    score.check("a new root password needs other credentials", "give --user" in setup.refusal())
    score.equal("the command that rotates it can be repeated", [len(setup.apply("--user=root:first")) for _ in range(2)], [1, 0])

    setup.write(file="users: [{name: admin, password-file: app, roles: [root]}]")
    score.equal("so can one that changes the caller's password", [len(setup.apply("--user=admin:old")) for _ in range(2)], [1, 0])
    setup.write(file="users: []")
    score.check("the caller is not pruned without root's password", "its own access" in setup.refusal("--user=admin:two words", "--prune"))

    changed = FILE.replace("no-password: true", "password-file: app").replace("write, key: /a", "readwrite, key: /a").replace("/c", "/d")
    setup.write(root="third", app="new", file=changed)
    setup.apply("--user=admin:two words", "--prune")
    score.equal("with it, the caller is pruned", [setup.must("--user root:third %s list" % kind).split() for kind in ("user", "role")],
                [["app", "robot", "root"], ["reader", "root"]])
    score.equal("new passwords and permissions work", setup.must("--user app:new put /c 1", "--user robot:new put /c 1"), "OK\n")
    score.equal("and that run can be repeated", setup.apply("--user=admin:two words", "--prune"), [])

    setup.write(file=changed.replace("enabled: true", "enabled: false"))
    score.equal("it disables authentication once", [setup.apply(), setup.apply()], [["disable authentication"], []])
    score.check("it says what it cannot check", "neither checked nor changed" in run(setup.command)[2])
    setup.write(file="roles: [{name: late}]")
    score.equal("it needs no credentials then", setup.apply(), ['add role "late"'])


def ours(score):
    lifecycle(score, OURS)


def go_34(score):
    lifecycle(score, GO)


def go_35(score):
    need_newer()
    lifecycle(score, NEWER)


def waiting(score):
    setup = Setup(OURS)
    setup.write(file=FILE + "  - {name: late, no-password: true, roles: [raeder]}\n")
    score.check("a mistake ends the wait", 'line 9: the role "raeder"' in setup.refusal("--wait=1h"))
    score.equal("and nothing before it was applied", setup.must("role list"), "")
    setup.write(file=FILE)
    setup.server.kill()
    score.check("the wait has an end", "connection refused" in setup.refusal("--wait=1ms", "--command-timeout=300ms"))
    with subprocess.Popen([*setup.command, "--wait=60s", "--command-timeout=1s"], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as job:
        score.check("it says why it waits", job.stderr.readline().startswith("Waiting: "))
        setup.server.start()
        output = job.communicate()
    score.check("it finishes when the cluster serves", job.returncode == 0 and setup.apply() == [], output)


if __name__ == "__main__":
    Score("auth_apply").run([ours, go_34, waiting, go_35])
