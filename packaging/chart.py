"""Packs the Helm chart without Helm. The archive's bytes depend only on the names and contents of the files.

usage: chart.py VERSION ARCHIVE.tgz
"""
import gzip
import io
import pathlib
import sys
import tarfile

CHART = pathlib.Path(__file__).resolve().parent.parent / "configs/helm/etcd"


def main(version, archive):
    lines = (CHART / "Chart.yaml").read_text().splitlines()
    for field in ("version", "appVersion"):
        if "%s: %s" % (field, version) not in lines:
            sys.exit("set %s in %s/Chart.yaml to %s, the version of the programs" % (field, CHART, version))
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as tar:
        # This reads through links, so the archive has a copy of the alerts.
        for path in sorted(path for path in CHART.rglob("[!.]*") if not path.is_dir()):
            entry, data = tarfile.TarInfo(str(path.relative_to(CHART.parent))), path.read_bytes()
            entry.size = len(data)
            tar.addfile(entry, io.BytesIO(data))
    pathlib.Path(archive).write_bytes(gzip.compress(buffer.getvalue(), mtime=0))


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
