"""The other ways to start a member: from a configuration file, and with a socket that systemd holds."""
import itertools
import json
import pathlib

from support.lib import scratch

TLS_SETTINGS = ("cert-file", "key-file", "trusted-ca-file", "client-cert-auth")


def as_config_file(flags):
    """Flags that read the same settings from a file."""
    settings = {"client-transport-security": {}, "peer-transport-security": {}}
    for flag, following in itertools.pairwise([*flags, "--"]):
        if flag.startswith("--"):
            name, section = flag[2:], settings
            if name.removeprefix("peer-") in TLS_SETTINGS:
                name, section = name.removeprefix("peer-"), settings["%s-transport-security" % ("peer" if name.startswith("peer-") else "client")]
            section[name] = following.startswith("--") or (int(following) if following.isdigit() else following)
    if "identity-proxies" in settings:
        settings["identity-proxies"] = settings["identity-proxies"].split(",")
    path = pathlib.Path(scratch("etcd.yml"))
    path.write_text(json.dumps(settings))
    return ["--config-file", str(path)]


def with_socket_activation(command):
    """A command that passes its standard input on as descriptor 3, in the manner of systemd."""
    return ["/bin/sh", "-c", 'LISTEN_FDS=1 LISTEN_PID=$$ exec "$@" 3<&0 </dev/null', "sh", *command]
