"""Lists the libraries that the linker has put into the static programs, in CycloneDX format, and collects their licenses.

usage: components.py SYSROOT SWIFT_VERSION OUTPUT_FOLDER WHY_EXTRACT_FILE...
"""
import json
import pathlib
import re
import shutil
import sys
import urllib.parse

# The main license of each Debian source package's library. Its copyright file has the details.
LICENSES: dict[str, str] = {
    "brotli": "MIT", "curl": "curl", "expat": "MIT", "gcc-14": "GPL-3.0-or-later WITH GCC-exception-3.1", "glibc": "LGPL-2.1-or-later",
    "libevent": "BSD-3-Clause", "libxcrypt": "LGPL-2.1-or-later", "libyaml": "MIT", "libzstd": "BSD-3-Clause OR GPL-2.0-only",
    "lmdb": "OLDAP-2.8", "nghttp2": "MIT", "nghttp3": "MIT", "openssl": "Apache-2.0", "zlib": "Zlib"}


def component(name: str, version: str, expression: str, url: str) -> dict[str, object]:
    return {"type": "library", "name": name, "version": version, "licenses": [{"expression": expression}], "purl": url}


def linked_packages(sysroot: pathlib.Path, reports: list[str]) -> list[str]:
    archives = {name for report in reports for name in re.findall(r"/([^/\s]+\.a)\(", pathlib.Path(report).read_text())}
    return sorted(files.stem for files in sysroot.glob("packages/*.list") if archives & {path.rpartition("/")[2] for path in files.read_text().split()})


def main(sysroot: pathlib.Path, swift_version: str, output: pathlib.Path, reports: list[str]) -> None:
    components = [component("swift", swift_version, "Apache-2.0 WITH Swift-exception", f"pkg:generic/swift@{swift_version}")]
    sources = ""
    (output / "licenses").mkdir()
    for package in linked_packages(sysroot, reports):
        fields = dict(re.findall(r"^(\S+): (.*)", (sysroot / "packages" / package).read_text(), re.M))
        # A rebuilt package names the version of its source in parentheses.
        source, version = [*re.findall(r"[^ ()]+", fields.get("Source", package)), fields["Version"]][:2]
        url = f"pkg:deb/debian/{source}@{urllib.parse.quote(version)}?arch=source&distro=debian-13"
        if (entry := component(source, version, LICENSES[source], url)) not in components:
            components.append(entry)
        shutil.copy(sysroot / "usr/share/doc" / package / "copyright", output / "licenses" / package)
        sources += f"{package}: {source} {version}\n"
    (output / "licenses/SOURCES").write_text(sources)
    document = {"bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1,
                "metadata": {"component": {"type": "application", "name": "etcd-swift"}}, "components": components}
    (output / "sbom.cdx.json").write_text(json.dumps(document, indent=2) + "\n")


if __name__ == "__main__":
    if len(sys.argv) < 5:
        sys.exit(__doc__)
    main(pathlib.Path(sys.argv[1]), sys.argv[2], pathlib.Path(sys.argv[3]), sys.argv[4:])
