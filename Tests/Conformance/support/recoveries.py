"""What the tests of `etcdctl cluster recover` and `restore` do on the hosts of a `Fleet`."""
import shlex

from support.fleet import KEY, PATIENCE_SECONDS
from support.lib import scratch, until


def value(host, *flags):
    return host.must("get", "key", "--print-value-only", *flags).strip()


def save(host):
    file = scratch("snapshot")
    host.must("put", "key", "saved")
    host.must("snapshot", "save", file)
    host.must("put", "key", "later")
    return file


def plan(host, *words):
    """The output without `--confirm`, as soon as the members have noticed what has happened to the others."""
    def attempt():
        text = host.ctl("cluster", *words, KEY)[1]
        return "nothing was changed" in text and text
    text = until(attempt, PATIENCE_SECONDS)
    assert text, host.ctl("cluster", *words, KEY)
    return text


def confirm(host, text):
    return host.must(*shlex.split(text.splitlines()[-1])[1:])


def refuses(score, what, host, words, reason):
    code, text = host.ctl(*words)
    score.check(what, code != 0 and reason in text, text)
    return text
