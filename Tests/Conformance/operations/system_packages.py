"""What packaging/dependencies.sh asks of the package manager. Stand-ins record the calls, so nothing is installed.

usage: system_packages.py [CASE ...]
"""
import pathlib
import shutil

from support.lib import ROOT, Score, run, scratch

LACKS_LMDB = '[ "$2" != lmdb ] || [ -e "$PATH/installed" ]'
INSTALLS = 'case $1 in --simulate) echo "Inst liblmdb0 (1)";; -y) : > "$PATH/installed";; esac'


def check_build(tools):
    """The exit code, the output and the recorded calls, on a machine that has only these stand-ins beside the basic tools."""
    folder = pathlib.Path(scratch("path"))
    folder.mkdir()
    for name in "bash dirname env ln mktemp paste rm sed sort tail".split():
        (folder / name).symlink_to(shutil.which(name))
    for name, body in {"strip": "", "id": "echo 1000", "sudo": 'exec "$@"', **tools}.items():
        (folder / name).write_text('#!/bin/sh\necho "%s $*" >> "$PATH/calls"\n%s\n' % (name, body))
        (folder / name).chmod(0o755)
    code, out, err = run([ROOT + "/packaging/dependencies.sh", "build"], env={"PATH": str(folder)})
    return code, out + err, [line for line in (folder / "calls").read_text().splitlines() if line.startswith("sudo")]


def present(score):
    score.equal("libraries that pkg-config finds need no package manager", check_build({"pkg-config": ""}), (0, "", []))


def with_apt(score):
    code, text, calls = check_build({"pkg-config": LACKS_LMDB, "apt-get": INSTALLS})
    score.check("it names what it installs", code == 0 and "apt: liblmdb-dev\n" in text and "liblmdb0" in text, text)
    score.check("it installs only that, and removes nothing", calls[-1].endswith("--no-remove --no-upgrade --no-install-recommends liblmdb-dev"), calls)
    code, _, calls = check_build({"pkg-config": LACKS_LMDB, "apt-get": '[ "$1" = update ]'})
    score.equal("a conflict stops it before any change", (code, calls), (1, ["sudo apt-get update -qq"]))
    score.equal("a library that is still missing is an error", check_build({"pkg-config": LACKS_LMDB, "apt-get": ""})[0], 1)


def elsewhere(score):
    for manager, advice in (("dnf", "dnf install lmdb-devel"), ("pacman", "pacman -S --needed lmdb"), ("unknown", "Debian packages liblmdb-dev")):
        code, text, calls = check_build({"pkg-config": LACKS_LMDB, manager: ""})
        score.check("with %s, it only prints the command" % manager, code == 1 and text.endswith(advice + "\n") and not calls, text)


Score("system_packages").run([present, with_apt, elsewhere])
