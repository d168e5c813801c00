"""The end-to-end cases of Go etcd 3.5 or 3.7, run with our programs. Each case has a network and processes of its own.

usage: end_to_end.py [--tests-37 FOLDER] [--original] [--all] [-k WORD] [-j COUNT] [-v] [CASE ...]

  --tests-37 FOLDER  the cases of 3.7, not those of 3.5
  --original         with the programs of Go etcd themselves: what fails there proves nothing
  --all              also the cases that are left out; end_to_end_cases.py and end_to_end_cases_37.py have the reasons
  -k WORD            only cases whose name holds this word, in any case
  -j COUNT           so many cases at a time
  -v                 print everything, not only what the failed ones say

3.5: Debian's later releases have the source of the cases, what they import, and a Go compiler. The first run fetches them into
the cache of `originals.py` (800 MB), and compiles: two minutes of processor time.

3.7: no registry has the cases. FOLDER is `tests` in the source of etcd 3.7, with the test programs `e2e/e2e.test` and `common/common.test`
(build tag `e2e`). Cases of the second one are named like `common/TestKVPut`. GO_ETCD_36 names the release before, and GO_ETCD_37 the original.
"""
import argparse, concurrent.futures, dataclasses, glob, os, re, shutil, signal, subprocess, sys, tempfile, time

import end_to_end_cases
import end_to_end_cases_37
from support import lib
from support import originals

HERE = os.path.join(originals.FOLDER, "end-to-end")
UNPACKED = os.path.join(HERE, "packages")
TESTS = os.path.join(UNPACKED, "usr/share/gocode/src/go.etcd.io/etcd/tests")
BINARY = os.path.join(HERE, "e2e.test")
OURUTL = os.environ.get("SWIFT_ETCDUTL", os.path.join(os.path.dirname(lib.OURS), "etcdutl"))
# The longest case takes four minutes on an idle machine: it starts 40 clusters.
SECONDS_A_CASE = 420


def build():
    """Fetches and compiles what is missing."""
    if os.path.exists(BINARY):
        return
    os.makedirs(HERE, exist_ok=True)
    if not os.path.exists(UNPACKED):
        print("fetching the cases and a Go compiler", file=sys.stderr, flush=True)
        originals.unpack(end_to_end_cases.PACKAGES, UNPACKED, metapackages=["golang-go", "golang-src"])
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


@dataclasses.dataclass
class Suite:
    """The cases of one release."""
    tests: str
    # The test programs, by the start of their cases' names.
    binaries: dict[str, str]
    # The folder of programs that the cases get: links to programs, and shell scripts that find the folder in `$bin`.
    links: dict[str, str]
    scripts: dict[str, str]
    sample: str
    left_out: dict[str, str]
    left_out_parts: dict[str, str]


# The cases read log lines, and Go etcd writes zap's unless it is told otherwise.
WITH_ZAP = 'ETCD_LOGGER=zap exec "$bin/member" "$@"'
OUR_PROGRAMS = {"member": lib.OURS, "etcdctl": lib.OURCTL, "etcdutl": OURUTL}


def suite_35(original: bool) -> Suite:
    """The release before is Debian 12's. Later 3.4 have a flag that it lacks."""
    originals.fetched()
    build()
    tested = {"member": originals.ETCD, "etcdctl": originals.ETCDCTL, "etcdutl": originals.ETCDUTL} if original else OUR_PROGRAMS
    former = 'for word; do shift; [ "$word" = --next-cluster-version-compatible ] || set -- "$@" "$word"; done\nexec "$bin/former" "$@"'
    return Suite(
        tests=TESTS, binaries={"": BINARY},
        links={**tested, "former": lib.GO, "etcdctl-last-release": lib.GOCTL, "etcdctl-v3439-release": lib.GOCTL},
        scripts={"etcd": WITH_ZAP, "etcd-last-release": former}, sample=os.path.join(lib.ROOT, "configs/etcd.conf.yml"),
        left_out=end_to_end_cases.LEFT_OUT, left_out_parts=end_to_end_cases.LEFT_OUT_PARTS)


def suite_37(tests: str, original: bool) -> Suite:
    """The release before is 3.6."""
    tested = OUR_PROGRAMS
    if original:
        etcd, etcdctl = originals.programs("3.7")
        tested = {"member": etcd, "etcdctl": etcdctl, "etcdutl": os.path.join(os.path.dirname(etcd), "etcdutl")}
    return Suite(
        tests=tests, binaries={"": os.path.join(tests, "e2e/e2e.test"), "common/": os.path.join(tests, "common/common.test")},
        links={**tested, "former": originals.programs("3.6")[0]},
        scripts={"etcd": 'exec "$bin/member" "$@"' if original else end_to_end_cases_37.SETTINGS + "\n" + WITH_ZAP,
                 "etcd-last-release": end_to_end_cases_37.MIGRATION + '\nexec "$bin/former" "$@"'},
        sample=os.path.join(tests, "../etcd.conf.yml.sample"),
        left_out=end_to_end_cases_37.LEFT_OUT, left_out_parts=end_to_end_cases_37.LEFT_OUT_PARTS)


def programs(suite):
    """Makes the folder from which the cases take the programs."""
    for path in [*suite.binaries.values(), *suite.links.values()]:
        if not os.path.exists(path):
            sys.exit("error: %s is missing" % path)
    folder = tempfile.mkdtemp(prefix="programs-")
    for name, path in suite.links.items():
        os.symlink(os.path.abspath(path), os.path.join(folder, name))
    for name, script in suite.scripts.items():
        with open(os.path.join(folder, name), "w") as f:
            f.write('#!/bin/sh\nbin="%s"\n%s\n' % (folder, script))
        os.chmod(os.path.join(folder, name), 0o755)
    return folder


class Case:
    def __init__(self, suite, name, bin, without):
        self.suite, self.name, self.bin, self.without, self.process = suite, name, bin, "|".join(without), None
        start = max((start for start in suite.binaries if name.startswith(start)), key=len)
        self.binary, self.test = suite.binaries[start], name.removeprefix(start)

    def run(self):
        """The working directory has the neighbours that the source tree has: some cases look for them there."""
        # The name is short because the path of a Unix socket has at most 107 bytes.
        place = tempfile.mkdtemp(prefix="e")
        try:
            work, scratch = os.path.join(place, "tests/e2e"), os.path.join(place, "tmp")
            os.makedirs(work)
            os.mkdir(scratch)
            os.symlink(os.path.join(self.suite.tests, "fixtures"), os.path.join(place, "tests/fixtures"))
            shutil.copy(self.suite.sample, os.path.join(place, "etcd.conf.yml.sample"))
            # The shell is the first process of its own space. With it, the kernel ends whatever the case leaves behind.
            words = ["unshare", "--map-root-user", "--net", "--pid", "--fork", "--kill-child", "sh", "-c", 'ip link set lo up; "$@"; exit $?', "sh",
                     self.binary, "-bin-dir", self.bin, "-test.v", "-test.run", "^%s$" % self.test, "-test.skip", self.without,
                     "-test.timeout", "%ds" % SECONDS_A_CASE]
            began = time.time()
            self.process = subprocess.Popen(words, cwd=work, env=dict(os.environ, TMPDIR=scratch, ETCDCTL_YES="true"),
                                            stdin=subprocess.DEVNULL, text=True,
                                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace")
            self.output = self.process.communicate()[0]
            self.seconds = time.time() - began
            self.outcome = "FAIL" if self.failed else "skip" if re.search(r"^--- SKIP: %s\b" % self.test, self.output, re.M) else "ok"
        finally:
            shutil.rmtree(place, ignore_errors=True)
        return self

    @property
    def failed(self):
        """Some cases of 3.7 do not wait for the programs that they stop. Run alone, they pass and then complain of their own goroutines."""
        return self.process.returncode != 0 and "\nPASS\nUnexpected goroutines running after all test(s)." not in self.output

    def stop(self):
        if self.process and self.process.returncode is None:
            self.process.kill()

    def report(self, verbose):
        said = self.output if verbose or self.failed else ""
        print("%s%-4s %-60s %5.1f s" % (said, self.outcome, self.name, self.seconds), flush=True)


def chosen(suite, options):
    if options.cases:
        return options.cases
    names = [start + name for start, binary in suite.binaries.items()
             for name in subprocess.check_output([binary, "-test.list", "^Test"], text=True, cwd=os.path.join(suite.tests, "e2e")).split()]
    names = [name for name in names if options.word.lower() in name.lower()]
    if options.all:
        return names
    for name in names:
        if name in suite.left_out:
            print("left out: %s %s" % (name, suite.left_out[name]))
    return [name for name in names if name not in suite.left_out]


def main():
    parser = argparse.ArgumentParser(usage=__doc__.split("usage: ")[1].split("\n")[0])
    parser.add_argument("--tests-37", type=os.path.abspath)
    parser.add_argument("--original", action="store_true")
    parser.add_argument("--all", action="store_true")
    parser.add_argument("-k", dest="word", default="")
    parser.add_argument("-j", dest="count", type=int, default=2 * (os.cpu_count() or 1))
    parser.add_argument("-v", dest="verbose", action="store_true")
    parser.add_argument("cases", nargs="*", metavar="CASE")
    options = parser.parse_args()
    try:
        suite = suite_37(options.tests_37, options.original) if options.tests_37 else suite_35(options.original)
    except originals.Missing as error:
        sys.exit("error: %s" % error)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    bin = programs(suite)
    without = [] if options.all or options.cases else suite.left_out_parts
    try:
        runs = [Case(suite, name, bin, without) for name in chosen(suite, options)]
        run_all(runs, options)
    finally:
        shutil.rmtree(bin)
    summarise(runs)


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


def summarise(runs):
    counts = [sum(run.outcome == outcome for run in runs) for outcome in ("ok", "skip", "FAIL")]
    print("\n%d passed, %d skipped, %d failed" % tuple(counts))
    for run in runs:
        if run.failed:
            print("FAILED " + run.name)
    sys.exit(1 if counts[2] else 0)


if __name__ == "__main__":
    main()
