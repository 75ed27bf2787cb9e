"""What released versions offered is still there: calls, verbs, flags, configuration, JSON, metrics.

A release writes its own down, for the versions after it: `surface_test.py --write DIRECTORY`, with
its programs in CARILLON_BIN.
"""

import json
import os
import re
import subprocess
import sys
import time
import tomllib
import unittest

from harness import collector, support

RELEASED = ("3b61c2c",)
DATA = os.path.join(support.REPOSITORY, "tests", "data", "released")
PROGRAMS = ("carillon", "carillond", "carillon-collector")
CONFIGURED = ("carillond", "carillon-collector")
PROTOS = ("cluster.proto", "events.proto")
# What a program relies on that was built with the protos of a release.
FIELD_PROPERTIES = ("name", "label", "type", "type_name", "proto3_optional")
METHOD_PROPERTIES = ("input_type", "output_type", "client_streaming", "server_streaming")

EVENT = b'{"type": "WEB", "subtype": "app", "n": 1}\n'


def run(*command, stdin=None):
    return subprocess.run(command, input=stdin, capture_output=True, check=True,
                          timeout=support.CLI_SECONDS).stdout


def surface(commit, name):
    return os.path.join(DATA, commit, "surface", name)


def program(name):
    return os.path.join(support.BINARIES, name)


# Calls.

def parse_text(lines):
    """Protobuf's text format: a list of names and values, which are text or such lists."""
    fields = []
    for line in lines:
        line = line.strip()
        if line == "}":
            break
        if line.endswith(" {"):
            fields.append((line[:-2], parse_text(lines)))
        else:
            name, _, value = line.partition(": ")
            fields.append((name, value.strip('"')))
    return fields


def every(fields, wanted):
    return [value for name, value in fields if name == wanted]


def describe_type(scope, kind, fields):
    name = f"{scope}.{every(fields, 'name')[0]}"
    if kind == "enum_type":
        for value in map(dict, every(fields, "value")):
            yield f"{name} {value['number']} {value['name']}"
        return
    for field in map(dict, every(fields, "field")):
        properties = [field[one] for one in FIELD_PROPERTIES if one in field]
        yield f"{name} {field['number']} {' '.join(properties)}"
    for inner in ("nested_type", "enum_type"):
        for one in every(fields, inner):
            yield from describe_type(name, inner, one)


def describe_proto(folder, path):
    """A line for each method, field, and value of an enum."""
    described = run("protoc", "-I", folder, "--descriptor_set_out=/dev/stdout", path)
    text = run("protoc", "--decode=google.protobuf.FileDescriptorSet",
               "google/protobuf/descriptor.proto", stdin=described).decode()
    file = every(parse_text(iter(text.splitlines())), "file")[0]
    package = every(file, "package")[0]
    for kind in ("message_type", "enum_type"):
        for one in every(file, kind):
            yield from describe_type(package, kind, one)
    for service in every(file, "service"):
        for method in map(dict, every(service, "method")):
            properties = [f"{one}={method[one]}" for one in METHOD_PROPERTIES if one in method]
            yield f"{package}.{every(service, 'name')[0]}.{method['name']} {' '.join(properties)}"


# Verbs and flags.

def describe_help(name, verbs=()):
    """A line for each verb, flag, and argument that must be given; of all verbs below, too."""
    text = run(program(name), *verbs, "--help").decode()
    words = " ".join((name, *verbs))
    yield words
    below = []
    section = ""
    for line in text.splitlines():
        if not line or re.fullmatch(r"\S.*:", line):
            section = line[:-1]
        flag = re.match(r"  (?:(-\w),)?(--[\w-]+)( [A-Z]+)?", line)
        entry = re.match(r"  ([\w-]+)(.*)", line)
        if flag and flag.group(2) == "--help":
            continue
        if flag and section == "Options":
            for one in filter(None, flag.groups()[:2]):
                yield f"{words} {one}{flag.group(3) or ''}"
            for choice in re.findall(r"[{,]([\w-]+)(?=[,}])", line):
                yield f"{words} {flag.group(2)} {choice}"
        elif entry and section == "Positionals":
            if "REQUIRED" in line:
                yield f"{words} {entry.group(1)} REQUIRED"
        elif entry and (section.startswith("For ") or section == "Subcommands"):
            below.append(entry.group(1))
    for verb in below:
        yield from describe_help(name, (*verbs, verb))


# What programs are told.

def describe_json(where, value):
    """A line for each field, with its type unless it is null."""
    if isinstance(value, dict):
        for name, inner in value.items():
            yield from describe_json(f"{where}.{name}", inner)
    elif isinstance(value, list):
        for inner in value:
            yield from describe_json(f"{where}[]", inner)
    elif value is not None:
        kind = {bool: "boolean", str: "text"}.get(type(value), "number")
        yield f"{where} {kind}"


def describe_metrics(text):
    """A line for each metric, with its labels."""
    for line in text.splitlines():
        sample = re.match(r"(carillon\w*)(?:\{(.*)\})? ", line)
        if sample:
            labels = re.findall(r'(\w+)="', sample.group(2) or "")
            yield f"metric {sample.group(1)} {' '.join(labels)}".rstrip()


class Answers(support.NodeTest):
    def ask(self, node, *arguments):
        """Of an answer the fields, under the verb without what varies."""
        printed = node.cli("--format", "json", *arguments).stdout
        verb = " ".join(word for word in arguments if re.fullmatch("[a-z-]+", word))
        return describe_json(f"carillon {verb}", json.loads(printed))

    def describe_verbs(self, node, key):
        yield from self.ask(node, "key", "create", "shop")
        for verb in (("seconds",), ("bucket", "list"), ("bucket", "show", "events"),
                     ("tenant", "list"), ("key", "list"), ("ring", "weight", "node1", "200"),
                     ("ring", "plan"), ("ring", "status"), ("ring", "members"),
                     ("ring", "transfers"), ("ring", "where", key), ("ring", "history")):
            yield from self.ask(node, *verb)

    def describe_routes(self, node, key):
        moment = int(key.split(":")[0])
        span = {"from_": moment, "to": moment + 1}
        with node.client() as client:
            for path, query in (("/v1/seconds", {**span, "chunks": 1}), ("/v1/buckets", {}),
                                ("/v1/buckets/events", {}), ("/v1/cluster", {}),
                                ("/v1/buckets/none", {})):
                yield from describe_json(f"GET {path}", client.get(path, **query).json())
            for path in ("/", "/livez", "/readyz", "/healthz"):
                yield f"GET {path} {client.get(path).status}"
            yield f"GET /v1/chunks/KEY {client.get_chunk(key).status}"
            yield f"GET /v1/events {client.get('/v1/events', **span).status}"
            yield from describe_metrics(client.get("/metrics").body.decode())

    def describe_collector(self, node):
        one = collector.Collector(os.path.join(self.root, "spool"), node.grpc, "--open", "shop")
        self.addCleanup(one.kill)
        answer = one.post(EVENT)
        yield f"POST /v1/events {answer.status}"
        yield from describe_json("POST /v1/events", answer.json())
        collector.await_events(node, 2)
        with one.client() as client:
            yield from describe_json("collector GET /status", client.get("/status").json())
            yield from describe_metrics(client.get("/metrics").body.decode())
        yield from self.ask(node, "collector", "status", one.http)

    def describe_answers(self):
        """What a node, a collector, and the command line say, after one event through each."""
        node = self.start()
        key = f"{int(time.time())}:1:cell0:WEB:app:chunk0"
        self.assert_done(node.cli("put", key, "-", "--encode", "--commit", stdin=EVENT))
        self.assert_done(node.cli("tenant", "create", "shop"))
        for describe in (self.describe_verbs, self.describe_routes):
            yield from describe(node, key)
        yield from self.describe_collector(node)
        # One node alone is well: there are troubles when another has joined and owns nothing yet.
        second = support.Node(os.path.join(self.root, "second"), support.SMALL_SEGMENTS,
                              arguments=("--name", "node2", "--join", node.grpc))
        self.addCleanup(second.kill)
        yield from self.ask(node, "ring", "status")
        self.stop(node)


class SurfaceTest(Answers):
    def assert_still_there(self, commit, name, lines):
        with open(surface(commit, name), encoding="utf-8") as file:
            released = set(file.read().splitlines())
        self.assertGreater(len(released), 0)
        self.assertEqual(sorted(released - set(lines)), [], f"{commit} had these")

    def test_calls_and_their_fields(self):
        now = os.path.join(support.REPOSITORY, "proto", "carillon", "v1")
        for commit in RELEASED:
            for proto in PROTOS:
                released = set(describe_proto(surface(commit, "proto/v1"), proto))
                self.assertGreater(len(released), 100)
                self.assertEqual(sorted(released - set(describe_proto(now, proto))), [], commit)

    def test_verbs_and_flags(self):
        lines = [line for name in PROGRAMS for line in describe_help(name)]
        for commit in RELEASED:
            self.assert_still_there(commit, "flags.txt", lines)

    def test_configurations_mean_the_same(self):
        for commit in RELEASED:
            for name in CONFIGURED:
                path = surface(commit, f"{name}.toml")
                with open(path, "rb") as file:
                    released = tomllib.load(file)
                printed = run(program(name), "--config", path, "--print-config")
                read = tomllib.loads(printed.decode())
                self.assertEqual({key: read.get(key) for key in released}, released, name)

    def test_answers_and_metrics(self):
        lines = list(self.describe_answers())
        for commit in RELEASED:
            self.assert_still_there(commit, "answers.txt", lines)

    def test_programs_of_users_compile_and_run(self):
        """The build compiles uses_client.cc of each release; here it runs."""
        for commit in RELEASED:
            path = program(f"uses_client_{commit}")
            if not os.path.exists(path):
                self.skipTest(f"{path} is not built")
            node = self.start()
            self.assertEqual(run(path, node.grpc), b"all is as it was\n")
            self.stop(node)


def write(directory):
    """What this version offers, for the versions after it."""
    class Writing(Answers):
        def runTest(self):  # pylint: disable=invalid-name
            flags = [line for name in PROGRAMS for line in describe_help(name)]
            for name, lines in (("flags.txt", flags), ("answers.txt", self.describe_answers())):
                with open(os.path.join(directory, name), "w", encoding="utf-8") as file:
                    file.writelines(f"{line}\n" for line in sorted(set(lines)))

    return unittest.TextTestRunner().run(Writing()).wasSuccessful()


if __name__ == "__main__":
    if sys.argv[1:2] == ["--write"]:
        sys.exit(not write(sys.argv[2]))
    support.main()
