"""Reduces help texts, metrics and other output to the names on which a script can depend. Each function returns a set of strings."""
import json
import re

# Member IDs and URLs are the keys of some JSON objects.
IDENTIFIER = re.compile(r"^([0-9a-f]{12,20}|https?://.*)$")


def flags_in(help_text):
    """The flags with their short forms, aliases and defaults, in the formats of `etcd` and of both versions of `etcdctl`."""
    found = set()
    for line in re.findall(r"(?m)^(?: {2,3}| {6})(-\S.*?)(?:\t|  |$)", help_text):
        found |= {line, *re.findall(r"(?<!\S)--?[\w.-]+", line)}
    for aliases in re.findall(r"Alias(?:es)?:\s+([^.]+)", help_text):
        found.update(re.findall(r"--[\w-]+", aliases))
    return found


def commands_in(help_text):
    section = re.search(r"(?ms)^COMMANDS:\n(.*?)\n\s*\n", help_text)
    return set(re.findall(r"(?m)^\s+(\w[\w-]*(?: \w[\w-]*)*)", section[1])) if section else set()


def json_fields(value, path=""):
    """The path and type of every value. The elements of an array share one path."""
    if isinstance(value, dict):
        return {path + " object"}.union(*(json_fields(inner, path + "." + IDENTIFIER.sub("ID", name)) for name, inner in value.items()))
    if isinstance(value, list):
        return {path + " array"}.union(*(json_fields(inner, path + "[]") for inner in value))
    return set() if value is None else {path + " " + {bool: "boolean", str: "string"}.get(type(value), "number")}


def metrics_in(page):
    """Types, sets of label names, and histogram buckets."""
    found = set(re.findall(r"(?m)^# (TYPE .*)", page))
    for name, labels in re.findall(r"(?m)^(\w+)(\{.*\})? \S+$", page):
        found.add("%s{%s}" % (name, ",".join(sorted(re.findall(r'[{,](le="[^"]*"|\w+(?==))', labels)))))
    return found


def fields_in(output):
    """Recognizes metrics, JSON, lines of JSON, `-w fields` and tables. Other text has no fields."""
    if "# TYPE " in output:
        return metrics_in(output)
    for documents in ([output], [line for line in output.splitlines() if line.startswith(("{", "["))]):
        try:
            if documents:
                return set().union(*(json_fields(json.loads(document)) for document in documents))
        except ValueError:
            continue
    found = {"field " + name for name in re.findall(r'(?m)^"(.+?)" ?:', output)}
    for header in re.findall(r"(?m)(?<![|+]\n)^\+[-+]+\n\|(.*)\|$", output):
        found.update("column %d %s" % (place, name.strip()) for place, name in enumerate(header.split("|")))
    return found
