"""Generates docs/api.md from the proto files and api_descriptions.toml."""
import pathlib
import re
import subprocess
import tempfile
import textwrap
import tomllib

from google.protobuf.descriptor_pb2 import FieldDescriptorProto, FileDescriptorSet

from support.lib import ROOT

PROTOS = pathlib.Path(ROOT, "Sources/Common/Wire/Protos")
DESCRIPTIONS = pathlib.Path(__file__).with_name("api_descriptions.toml")
COMMON_FIELDS = {"range_end": "Exclusive end of the [key range](#key-ranges)."}
INTRODUCTION = """# API reference

This page lists the gRPC services of the v3 API and their messages. An RPC that has a JSON path can also be called with
an HTTP POST request; see [JSON API](json-api.md). For consistency and durability, see [Guarantees](guarantees.md).

Each field is listed with its type and number. The `header` field of a response, a [ResponseHeader](#responseheader), is left out, and so are the
messages that have no other field.

The page is generated from `Sources/Common/Wire/Protos` and `Tests/Conformance/support/api_descriptions.toml`. To update
it, run `ETCD_REWRITE_GOLDENS=1 make conformance ONLY=reference_pages`.

## Key ranges

Keys are byte strings in lexicographic order. The fields `key` and `range_end` select keys as follows:

| Selection | `key` | `range_end` |
|---|---|---|
| One key | the key | empty |
| From `a` up to, but excluding, `c` | `a` | `c` |
| Keys with the prefix `foo` | `foo` | `fop` (last byte incremented) |
| All keys from `a` onward | `a` | one zero byte |
| All keys | one zero byte | one zero byte |"""


def parse_protos():
    with tempfile.NamedTemporaryFile() as output:
        subprocess.run(["protoc", "-I", PROTOS, "-o", output.name, *sorted(PROTOS.glob("*.proto"))], check=True)
        return FileDescriptorSet.FromString(output.read()).file


def short_name(type_name):
    return type_name.rpartition(".")[2]


def own_fields(message):
    return [field for field in message.field if (field.name, field.number) != ("header", 1)]


def table(columns, rows):
    return "\n".join("| " + " | ".join(row) + " |" for row in [columns, ["---"] * len(columns), *rows])


class APIPage:
    def __init__(self):
        self.descriptions = tomllib.loads(DESCRIPTIONS.read_text())
        self.services, self.messages, self.enums = {}, {}, {}
        for file in parse_protos():
            self.services.update({service.name: (file, service) for service in file.service})
            self.enums.update({f".{file.package}.{enum.name}": enum for enum in file.enum_type})
            for message in file.message_type:
                name = f".{file.package}.{message.name}"
                self.messages[name] = message
                self.enums.update({f"{name}.{enum.name}": enum for enum in message.enum_type})

    def text(self):
        """Consumes the descriptions, so that any left over are known to be obsolete."""
        blocks, used = [INTRODUCTION], set()
        for name in sorted(self.services, key=list(self.descriptions).index):
            file, service = self.services[name]
            blocks += self.service(file, service)
            for method in service.method:
                self.collect(method.input_type, used)
                self.collect(method.output_type, used)
        blocks.append("## Messages")
        for name in sorted(used, key=short_name):
            if self.has_section(name):
                blocks += self.message(self.messages[name])
        obsolete = {name: list(rest) for name, rest in self.descriptions.items() if rest}
        assert not obsolete, f"{DESCRIPTIONS.name} describes names that are not in the API: {obsolete}"
        return "\n\n".join(filter(None, blocks)) + "\n"

    def collect(self, name, used):
        """Adds a message and all messages that it refers to. This leaves out the storage and peer formats."""
        if name in self.messages and name not in used:
            used.add(name)
            for field in self.messages[name].field:
                self.collect(field.type_name, used)

    def has_section(self, type_name):
        return own_fields(self.messages[type_name]) or short_name(type_name) in self.descriptions

    def link(self, type_name, is_stream=False):
        name = short_name(type_name)
        return "stream of " * is_stream + (f"[{name}](#{name.lower()})" if self.has_section(type_name) else name)

    def service(self, file, service):
        descriptions, rows = self.descriptions[service.name], []
        paths = dict(re.findall(r"rpc (\w+)\(.*// post: (.*)", (PROTOS / file.name).read_text()))
        for method in service.method:
            assert method.name in descriptions, f"describe {service.name}.{method.name} in {DESCRIPTIONS.name}"
            rows.append([
                f"`{method.name}`", descriptions.pop(method.name),
                self.link(method.input_type, method.client_streaming), self.link(method.output_type, method.server_streaming),
                " or ".join(f"`{path}`" for path in paths.get(method.name, "").split()) or "none"])
        about = textwrap.fill(f"{descriptions.pop('about')} The full service name is `{file.package}.{service.name}`.", 120)
        return [f"## {service.name} service", about, table(["RPC", "Description", "Request", "Response", "JSON path"], rows)]

    def message(self, message):
        descriptions = self.descriptions.get(message.name, {})
        items = [f"- `{field.name}` ({self.type(field)}, {field.number}): {descriptions.pop(field.name, COMMON_FIELDS.get(field.name, ''))}"
                 for field in own_fields(message)]
        blocks = [f"### {message.name}", descriptions.pop("about", ""), "\n".join(item.removesuffix(": ") for item in items)]
        for index in range(len(message.oneof_decl)):
            names = [f"`{field.name}`" for field in message.field if field.HasField("oneof_index") and field.oneof_index == index]
            blocks.append(f"Only one of {', '.join(names)} can be set.")
        for field in message.field:
            if field.type_name in self.enums:
                values = [f"`{value.name}` ({value.number})" for value in self.enums[field.type_name].value]
                blocks.append(f"Values of `{field.name}`: {', '.join(values)}.")
        return blocks

    def type(self, field):
        scalar = FieldDescriptorProto.Type.Name(field.type).removeprefix("TYPE_").lower()
        name = self.link(field.type_name) if field.type_name in self.messages else scalar
        return f"repeated {name}" if field.label == field.LABEL_REPEATED else name
