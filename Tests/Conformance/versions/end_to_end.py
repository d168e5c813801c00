"""The end-to-end cases of Go etcd 3.5, run with our programs.

usage: end_to_end.py [--original] [--all] [-k WORD] [-j COUNT] [-v] [CASE ...]

  --original  with the programs of Go etcd 3.5 themselves: what fails there proves nothing
  --all       also the cases that are left out; end_to_end_cases.py has the reasons
  -k WORD     only cases whose name holds this word, in any case
  -j COUNT    so many cases at a time
  -v          print everything, not only what the failed ones say

Debian's later releases have the source of the cases, what they import, and a Go compiler. The first run fetches them into
`.originals/end-to-end` (800 MB), and compiles: two minutes of processor time. Each case has a network and processes of its own.
"""
import argparse, concurrent.futures, glob, os, re, shutil, signal, subprocess, sys, tempfile, time

import end_to_end_cases as cases
from support import lib
from support import originals

HERE = os.path.join(originals.FOLDER, "end-to-end")
UNPACKED = os.path.join(HERE, "packages")
TESTS = os.path.join(UNPACKED, "usr/share/gocode/src/go.etcd.io/etcd/tests")
BINARY = os.path.join(HERE, "e2e.test")
OURUTL = os.environ.get("SWIFT_ETCDUTL", os.path.join(os.path.dirname(lib.OURS), "etcdutl"))
# The longest case takes a minute on an idle machine.
SECONDS_A_CASE = 300


def build():
    """Fetches and compiles what is missing."""
    if os.path.exists(BINARY):
        return
    os.makedirs(HERE, exist_ok=True)
    if not os.path.exists(UNPACKED):
        print("fetching the cases and a Go compiler", file=sys.stderr, flush=True)
        originals.unpack(cases.PACKAGES, UNPACKED, metapackages=["golang-go", "golang-src"])
    run_what_debian_skips()
    print("compiling the cases", file=sys.stderr, flush=True)
    root = glob.glob(os.path.join(UNPACKED, "usr/lib/go-*"))[0]
    cache = os.path.join(HERE, "cache")
    environment = dict(os.environ, HOME=HERE, GOROOT=root, GOPATH=os.path.join(UNPACKED, "usr/share/gocode"), GOCACHE=cache,
                       GO111MODULE="off", GOTOOLCHAIN="local", GOFLAGS="", CGO_ENABLED="0")
    subprocess.check_call([os.path.join(root, "bin/go"), "test", "-c", "-vet=off", "-o", BINARY, "."], cwd=os.path.join(TESTS, "e2e"), env=environment)
    shutil.rmtree(cache)


def run_what_debian_skips():
    """Debian's build skips most cases, since its present curl speaks TLS by another library than they expect. Debian 12's does not."""
    for path in glob.glob(os.path.join(TESTS, "e2e/*.go")):
        with open(path) as f:
            text = f.read().replace('t.Skip("Debian-Local: Skipping test, etcd, failed to startup")', "t.FailNow()")
        with open(path, "w") as f:
            f.write(re.sub(r'(?mi)^\s*t\.Skip\("Debian-.*\n', "", text))


def programs(original):
    """The folder from which the cases take the programs. The release before is Debian 12's."""
    etcd, etcdctl, etcdutl = (originals.ETCD, originals.ETCDCTL, originals.ETCDUTL) if original else (lib.OURS, lib.OURCTL, OURUTL)
    folder = tempfile.mkdtemp(prefix="programs-", dir=HERE)
    for name, path in {"member": etcd, "etcdctl": etcdctl, "etcdutl": etcdutl, "former": lib.GO, "etcdctl-last-release": lib.GOCTL,
                       "etcdctl-v3439-release": lib.GOCTL}.items():
        if not os.path.exists(path):
            sys.exit("error: %s is missing" % path)
        os.symlink(os.path.abspath(path), os.path.join(folder, name))
    # The cases read log lines, and 3.5 writes zap's unless it is told otherwise. Later 3.4 have a flag that Debian 12's lacks.
    for name, script in {
            "etcd": 'ETCD_LOGGER=zap exec "%s/member" "$@"' % folder,
            "etcd-last-release": 'for word; do shift; [ "$word" = --next-cluster-version-compatible ] || set -- "$@" "$word"; done\n'
                                 'exec "%s/former" "$@"' % folder}.items():
        with open(os.path.join(folder, name), "w") as f:
            f.write("#!/bin/sh\n%s\n" % script)
        os.chmod(os.path.join(folder, name), 0o755)
    return folder


class Case:
    def __init__(self, name, bin, without):
        self.name, self.bin, self.without, self.process = name, bin, "|".join(without), None

    def run(self):
        """The working directory has the neighbours that the source tree has: some cases look for them there."""
        place = tempfile.mkdtemp(prefix=self.name + "-", dir=HERE)
        try:
            work, scratch = os.path.join(place, "tests/e2e"), os.path.join(place, "tmp")
            os.makedirs(work)
            os.mkdir(scratch)
            os.symlink(os.path.join(TESTS, "fixtures"), os.path.join(place, "tests/fixtures"))
            shutil.copy(os.path.join(lib.ROOT, "configs/etcd.conf.yml"), os.path.join(place, "etcd.conf.yml.sample"))
            # The shell is the first process of its own space. With it, the kernel ends whatever the case leaves behind.
            words = ["unshare", "--map-root-user", "--net", "--pid", "--fork", "--kill-child", "sh", "-c", 'ip link set lo up; "$@"; exit $?', "sh",
                     BINARY, "-bin-dir", self.bin, "-test.v", "-test.run", "^%s$" % self.name, "-test.skip", self.without,
                     "-test.timeout", "%ds" % SECONDS_A_CASE]
            began = time.time()
            self.process = subprocess.Popen(words, cwd=work, env=dict(os.environ, TMPDIR=scratch), stdin=subprocess.DEVNULL, text=True,
                                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace")
            self.output = self.process.communicate()[0]
            self.seconds = time.time() - began
            self.outcome = "FAIL" if self.failed else "skip" if re.search(r"^--- SKIP: %s\b" % self.name, self.output, re.M) else "ok"
        finally:
            shutil.rmtree(place, ignore_errors=True)
        return self

    @property
    def failed(self):
        return self.process.returncode != 0

    def stop(self):
        if self.process and self.process.returncode is None:
            self.process.kill()

    def report(self, verbose):
        said = self.output if verbose or self.failed else ""
        print("%s%-4s %-60s %5.1f s" % (said, self.outcome, self.name, self.seconds), flush=True)


def chosen(options):
    names = subprocess.check_output([BINARY, "-test.list", "^Test"], text=True, cwd=os.path.join(TESTS, "e2e")).split()
    if options.cases:
        return options.cases
    names = [name for name in names if options.word.lower() in name.lower()]
    if options.all:
        return names
    for name in names:
        if name in cases.LEFT_OUT:
            print("left out: %s %s" % (name, cases.LEFT_OUT[name]))
    return [name for name in names if name not in cases.LEFT_OUT]


def main():
    parser = argparse.ArgumentParser(usage=__doc__.split("usage: ")[1].split("\n")[0])
    parser.add_argument("--original", action="store_true")
    parser.add_argument("--all", action="store_true")
    parser.add_argument("-k", dest="word", default="")
    parser.add_argument("-j", dest="count", type=int, default=2 * (os.cpu_count() or 1))
    parser.add_argument("-v", dest="verbose", action="store_true")
    parser.add_argument("cases", nargs="*", metavar="CASE")
    options = parser.parse_args()
    originals.fetched()
    build()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    bin = programs(options.original)
    without = [] if options.all or options.cases else cases.LEFT_OUT_PARTS
    runs = [Case(name, bin, without) for name in chosen(options)]
    try:
        run_all(runs, options)
        failed = [run for run in runs if run.failed]
        if failed:
            print("\nonce more, one after another:")
            options.count = 1
            run_all(failed, options)
    finally:
        shutil.rmtree(bin)
    summarise(runs, failed)


def run_all(runs, options):
    pool = concurrent.futures.ThreadPoolExecutor(options.count)
    try:
        for done in concurrent.futures.as_completed([pool.submit(run.run) for run in runs]):
            done.result().report(options.verbose)
    finally:
        pool.shutdown(wait=False, cancel_futures=True)
        for run in runs:
            run.stop()
        pool.shutdown()


def summarise(runs, once_failed):
    counts = [sum(run.outcome == outcome for run in runs) for outcome in ("ok", "skip", "FAIL")]
    print("\n%d passed, %d skipped, %d failed" % tuple(counts))
    for run in once_failed:
        print("FAILED " + run.name if run.outcome == "FAIL" else "unsteady, passed the second time: " + run.name)
    sys.exit(1 if counts[2] else 0)


if __name__ == "__main__":
    main()
