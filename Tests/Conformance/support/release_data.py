"""The archives in Tests/Releases, and the calls that the tests of earlier releases share.

An archive is named after the commit that wrote its files, followed by its kind if it has one. A JSON file beside it says what it holds.
"""
import json
import pathlib
import urllib.error

from support.clusters import STEADY, Cluster, ClusterMember
from support.lib import ROOT, run, scratch, start_all
from support.own_releases import EARLIER_RELEASE, LAST_RELEASE

RELEASES = pathlib.Path(ROOT, "Tests", "Releases")


def new_folder():
    place = scratch("release")
    pathlib.Path(place).mkdir()
    return place


def pack(folder, kind=""):
    succeed("tar", "-cJf", RELEASES / (EARLIER_RELEASE + kind + ".tar.xz"), "--sparse", "--numeric-owner", "-C", folder, ".")


def describe(expected, kind=""):
    (RELEASES / (EARLIER_RELEASE + kind + ".json")).write_text(json.dumps(expected, indent=1) + "\n")


def unpacked(score, kind=""):
    """For each release that has an archive of this kind: its name, a folder with its files, and what the release read from them."""
    score.check("the last release has left files", (RELEASES / (LAST_RELEASE + kind + ".tar.xz")).exists())
    for description in sorted(RELEASES.glob("?" * len(LAST_RELEASE) + kind + ".json")):
        place = new_folder()
        succeed("tar", "-xJf", description.with_suffix(".tar.xz"), "-C", place)
        yield description.stem, place, json.loads(description.read_text())


class StoredMember(ClusterMember):
    """Its paths are relative to the cluster's folder, and so is its peer URL, a unix socket. The files therefore work in any place."""

    @property
    def peer_url(self):
        return "unix://%s:2380" % self.name

    def arguments(self):
        return ["env", "-C", self.cluster.folder] + super().arguments()


class StoredCluster(Cluster):
    """No member is started yet. The one named w is a witness."""

    def __init__(self, binary, folder, names=("m0", "m1", "m2", "w")):
        self.folder, self.flags, self.pair = folder, STEADY + ["--snapshot-count", "25"], None
        self.members = [StoredMember(self, name, binary, data=name, flags=["--witness"] * (name == "w")) for name in names]

    def start(self, members):
        start_all(members)


def succeed(*words):
    code, out, err = run(list(words))
    assert code == 0, (words, err)
    return out


def signed_in(client, name="root", password="root"):
    return [("token", client.call("Auth/Authenticate", name=name, password=password, wait=True).token)]


def add_root(client):
    client.call("Auth/UserAdd", name="root", password="root")
    client.call("Auth/UserGrantRole", user="root", role="root")


def history_of(member):
    try:
        return json.loads(member.get("/history")).get("history")
    except urllib.error.HTTPError:
        return None
