"""A CA and one certificate, as files."""
from support.lib import scratch
from support.pki import make, root


def certificate_files(subject):
    """Paths of a new CA, and of a certificate that it issued with its key: "ca", "cert" and "key"."""
    authority, paths = root(), {}
    made = make(subject, authority)
    for kind, content in (("ca", authority.pem), ("cert", made.pem), ("key", made.key_pem())):
        paths[kind] = scratch(kind)
        with open(paths[kind], "wb") as file:
            file.write(content)
    return paths
