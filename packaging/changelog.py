"""Converts CHANGELOG.md to a Debian changelog and prints it.

usage: changelog.py VERSION REVISION

VERSION is the version that the programs report. It must match the first release in the file, so that neither is updated without the
other. REVISION is the Debian revision. A release's heading is "## VERSION (YYYY-MM-DD)" or "## VERSION (unreleased)".
"""
import calendar, email.utils, os, re, subprocess, sys, textwrap, time

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
MAINTAINER = re.search(r"^Maintainer: (.*)$", open(os.path.join(ROOT, "packaging/debian/control")).read(), re.M)[1]
UNRELEASED = "unreleased"
# lintian warns about lines of more than 80 columns.
COLUMNS = 78


def parse_releases(page):
    """Yields the version, date and text of each release, newest first."""
    for heading, text in re.findall(r"^## (.*?)\n(.*?)(?=^## |\Z)", page, re.M | re.S):
        match = re.fullmatch(r"(\S+) \((%s|\d{4}-\d\d-\d\d)\)" % UNRELEASED, heading)
        if not match:
            sys.exit('CHANGELOG.md: the heading "%s" must be "VERSION (YYYY-MM-DD)" or "VERSION (unreleased)"' % heading)
        yield match[1], match[2], text


def source_timestamp():
    """The time of the source rather than of the build, which keeps packages reproducible."""
    seconds = os.environ.get("SOURCE_DATE_EPOCH") or subprocess.run(
        ["git", "-C", ROOT, "log", "-1", "--format=%ct"], stdout=subprocess.PIPE, text=True).stdout
    return int(seconds or 0)


def timestamps(dates):
    """Strictly descending, as lintian requires, even for two releases on one day or a source tree without Git history."""
    result = [source_timestamp() if date == UNRELEASED else calendar.timegm(time.strptime(date, "%Y-%m-%d")) for date in dates]
    for index in reversed(range(len(result) - 1)):
        result[index] = max(result[index], result[index + 1] + 1)
    return result


def plain(text):
    """Removes Markdown markup and line breaks."""
    return re.sub(r"\[([^]]+)\]\([^)]+\)", r"\1", " ".join(text.split())).replace("**", "").replace("`", "")


def filled(first, later, text):
    return textwrap.fill(plain(text), COLUMNS, initial_indent=first, subsequent_indent=later, break_on_hyphens=False, break_long_words=False)


def body(text):
    """Yields each heading, list and paragraph in Debian's layout."""
    for block in re.split(r"\n{2,}", text.strip()):
        if block.startswith("- "):
            yield "\n".join(filled("  * ", "    ", item) for item in block[2:].split("\n- "))
        elif block.startswith("### "):
            yield filled("  [ ", "    ", block[4:] + " ]")
        else:
            yield filled("  ", "  ", block)


def main(version, revision):
    releases = list(parse_releases(open(os.path.join(ROOT, "CHANGELOG.md")).read()))
    if not releases or releases[0][0] != version:
        sys.exit("the programs report version %s, but CHANGELOG.md begins with %s" % (version, releases[0][0] if releases else "no release"))
    entries = []
    for (number, date, text), seconds in zip(releases, timestamps(date for _, date, _ in releases), strict=True):
        header = "etcd-swift (%s-%s) %s; urgency=medium" % (number, revision, "UNRELEASED" if date == UNRELEASED else "stable")
        entries += [header, *body(text), " -- %s  %s" % (MAINTAINER, email.utils.formatdate(seconds))]
    print("\n\n".join(entries))


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
