"""An application outside the checkout depends on the client library, and the example runs. `make client-build` builds the example.

usage: swift_package.py [CASE ...]

`long` builds the whole application from scratch, which takes minutes.
"""
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess

from support.lib import OURCTL, OURS, ROOT, Score, Server, run, scratch, scratch_folder, until

EXAMPLE = pathlib.Path(ROOT, "Tests/ClientLibrary/Example/Service.swift")
MODULES = ["Server", "Config", "Client", "HTTP", "Base", "CShim", "simulate", "fuzz"]
HEADERS = ["openssl", "event2", "lmdb.h", "yaml.h", "crypt.h", "x86_64-linux-gnu/curl", "aarch64-linux-gnu/curl"]
MANIFEST = """// swift-tools-version: 6.2
import PackageDescription

let package = Package(
  name: "application",
  dependencies: [%s],
  targets: %s.map { .target(name: $0) } + [
    .executableTarget(name: "example", dependencies: ["Server", "Config", "Client", "HTTP", .product(name: "EtcdClient", package: "etcd-swift")])
  ])
"""


def dependency(folder):
    """The dependency in the guide's first code block, for a repository in `folder`, and the path of that repository."""
    block = pathlib.Path(ROOT, "docs/swift-client.md").read_text().split("```")[1]
    found = re.search(r'\.package\(url: "URL-OF-THIS-REPOSITORY/([^"]+)".*\)', block)
    assert found, "the guide's first code block names no dependency:\n" + block
    return found[0].replace("URL-OF-THIS-REPOSITORY", folder.as_uri()), folder / found[1]


def application():
    """A package that depends on a copy of the working tree. Like this repository, the copy has no tags."""
    folder = pathlib.Path(scratch("outside"))
    line, repository = dependency(folder)
    package = folder / "application"
    shutil.copytree(pathlib.Path(ROOT, "Sources"), repository / "Sources")
    shutil.copytree(pathlib.Path(ROOT, "Tests"), repository / "Tests", symlinks=True, ignore=shutil.ignore_patterns(".build*", "corpus", "Releases"))
    shutil.copy(pathlib.Path(ROOT, "Package.swift"), repository)
    for words in ("init -q -b main", "add -A", "commit -q -m release"):
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *words.split()], cwd=repository, check=True)
    for module in [*MODULES, "example"]:
        (package / "Sources" / module).mkdir(parents=True)
    for module in MODULES:
        (package / "Sources" / module / "Module.swift").write_text("public let name = \"%s\"\n" % module)
    shutil.copy(EXAMPLE, package / "Sources/example")
    (package / "Package.swift").write_text(MANIFEST % (line, str(MODULES).replace("'", '"')))
    return package


def build(score, package, *words):
    """Builds as on a machine without the server's C libraries. Only root can hide their headers."""
    empty = scratch_folder("empty")
    command = ["swift", "build", "--package-path", str(package), "-debug-info-format", "none", *words]
    if os.getuid() == 0:
        paths = [path for path in ("/usr/include/" + name for name in HEADERS) if os.path.exists(path)]
        mounts = "".join("mount --bind %s %s && " % (empty if os.path.isdir(path) else "/dev/null", path) for path in paths)
        command = ["unshare", "--mount", "sh", "-c", mounts + 'exec "$@"', "sh", *command]
    else:
        print("SKIPPED: only root can hide the headers of the C libraries")
    code, out, err = run(command, timeout=3600, env={"PKG_CONFIG_LIBDIR": empty})
    score.check("the application builds", code == 0, (out + err)[-3000:])


def names(score):
    build(score, application(), "--target", "Server")


def example(score, program=os.path.join(ROOT, ".build-client/example")):
    server, instances = Server(OURS), {}

    def says(name, line):
        return until(lambda: line in instances[name][1].read_text().splitlines())
    try:
        for name in ("a", "b"):
            log = pathlib.Path(scratch("log"))
            with log.open("w") as output:
                instances[name] = subprocess.Popen([program, name, server.url], stdout=output, stderr=output), log
            score.check("%s registers, and the leader sees it" % name, says("a", "leading: " + ", ".join(instances)), log.read_text())
        run([OURCTL, "--endpoints", server.url, "put", "/example/config/mode", "blue"])
        score.check("both follow the configuration", says("a", "mode: blue") and says("b", "mode: blue"))
        score.check("only one leads", "leading" not in instances["b"][1].read_text())
        instances["a"][0].send_signal(signal.SIGKILL)
        score.check("the other takes over after a crash", says("b", "leading: b"), instances["b"][1].read_text())
    finally:
        for process, _ in instances.values():
            process.kill()
            process.wait()


def programs(score):
    score.check("the programs contain none of the client's dependencies",
                not any(name in pathlib.Path(program).read_bytes() for program in (OURS, OURCTL) for name in (b"GRPCCore", b"NIOCore", b"SwiftProtobuf")))


def strictness():
    """Whether warnings are errors, for each Swift target of the manifest."""
    code, out, err = run(["env", "-u", "WITHOUT_CLIENT",
                          "swift", "package", "--package-path", ROOT, "--scratch-path", scratch("build"), "dump-package"], timeout=300)
    assert code == 0, err
    return {target["name"]: bool(re.search("treatAllWarnings|treatWarning|warnings-as-errors|Werror", json.dumps(target["settings"])))
            for target in json.loads(out)["targets"] if any(setting["tool"] == "swift" for setting in target["settings"])}


def warnings(score):
    targets = strictness()
    score.check("warnings are not errors in a dependency", "EtcdClient" in targets and not any(targets.values()), targets)
    for goal in ("debug", "client-build"):
        builds = re.findall("swift build.*", run(["make", "-C", ROOT, "--dry-run", goal])[1])
        score.check("warnings are errors in `make %s`" % goal, builds and all("-Xswiftc -warnings-as-errors" in line for line in builds), builds)


def long(score):
    package = application()
    build(score, package)
    program = str(package / ".build/debug/example")
    linked = run(["readelf", "--dynamic", program])[1]
    score.check("it links none of the server's C libraries",
                "NEEDED" in linked and not any("[lib" + name in linked for name in ("ssl", "crypt", "event", "lmdb", "yaml", "curl", "expat")), linked)
    example(score, program)


if __name__ == "__main__":
    Score("swift_package").run([names, example, programs, warnings], also={"long": long})
