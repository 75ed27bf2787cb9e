"""Destinations of backups that a test can look into, and events whose fate it can follow."""

import collections
import hashlib
import json
import os
import pathlib
import time
import urllib.parse

from harness import peers, s3_proxy, support

HOUR = 3600
START = int(time.time())


class Directory:
    """`text` is for the command line, and `environment` what the command needs."""

    def __init__(self, path):
        self.text = path
        self.environment = {}

    def names(self, prefix=""):
        root = pathlib.Path(self.text)
        found = (str(path.relative_to(root)) for path in root.rglob("*") if path.is_file())
        return sorted(name for name in found if name.startswith(prefix))

    def read(self, name):
        return pathlib.Path(self.text, name).read_bytes()

    def write(self, name, data):
        pathlib.Path(self.text, name).write_bytes(data)

    def remove(self, name):
        os.remove(os.path.join(self.text, name))


class S3Prefix:
    """The same for a prefix in a peers.SeaweedFs. Commands reach it through `proxy`."""

    def __init__(self, test, server, prefix):
        self.server, self.prefix, self.scratch = server, prefix + "/", test.root + "/upload"
        self.proxy = s3_proxy.S3Proxy(server.url)
        test.addCleanup(self.proxy.stop)
        self.text = f"s3://logs/{prefix}"
        self.environment = {**server.environment, "AWS_ENDPOINT_URL": self.proxy.url}

    def names(self, prefix=""):
        return sorted(name[len(self.prefix):] for name in self.server.names()
                      if name.startswith(self.prefix + prefix) and not name.endswith("/"))

    def ask(self, name, *arguments):
        path = urllib.parse.quote(self.prefix + name)
        done = peers.SeaweedFs.ask(*arguments, f"{self.server.url}/logs/{path}")
        done.check_returncode()
        return done.stdout

    def read(self, name):
        return self.ask(name)

    def write(self, name, data):
        pathlib.Path(self.scratch).write_bytes(data)
        self.ask(name, "-X", "PUT", "--data-binary", "@" + self.scratch,
                 "-H", "Content-Type: application/octet-stream",
                 "-H", "x-amz-content-sha256: " + hashlib.sha256(data).hexdigest())

    def remove(self, name):
        self.ask(name, "-X", "DELETE")


def past_hour(hours_ago):
    """The first second of an hour that began so many hours before that of the tests' start."""
    return (START // HOUR - hours_ago) * HOUR


def visits(first, seconds, each=4, step=1):
    """Lines of events, of which no two are equal. Ann, Bob, Cat, and Dan take turns."""
    users = ("ann", "bob", "cat", "dan")
    return [json.dumps({"timestamp": first + second * step, "type": "WEB" if i < 3 else "API",
                        "user": users[(second + i) % 4], "n": second * each + i,
                        "agent": "Mozilla/5.0 (X11; Linux x86_64) Gecko/20100101 Firefox/140.0"})
            for second in range(seconds) for i in range(each)]


class BackupTest(support.NodeTest):
    """Runs commands on a node and a destination."""

    def directory_destination(self, name="backup"):
        return Directory(os.path.join(self.root, name))

    def start_other(self, name):
        return self.start(os.path.join(self.root, name))

    def load(self, node, lines, bucket="events", dictionaries="off"):
        """The same lines get the same keys in every cluster."""
        text = "\n".join(lines).encode()
        path = pathlib.Path(self.root, hashlib.sha256(text).hexdigest() + ".ndjson")
        path.write_bytes(text)
        node.output("--bucket", bucket, "load", "--dictionaries", dictionaries, path, cwd=self.root)
        return lines

    def assert_events(self, node, lines, bucket="events", **options):
        read = node.output("--bucket", bucket, "read", "--from", 0, "--to", "now+1h", **options)
        found, wanted = map(collections.Counter, (read.decode().splitlines(), lines))
        self.assertEqual((list(wanted - found)[:3], list(found - wanted)[:3]), ([], []),
                         f"missing and surplus, of {len(lines)} events")

    def delete(self, node, *arguments, bucket="events"):
        node.output("--bucket", bucket, "delete", "--yes",
                    *(arguments if "--from" in arguments
                      else ("--from", 0, "--to", "now+1h", *arguments)))

    def run_on(self, node, destination, command, *arguments, code=0):
        """Returns all that the command has printed. `node` may be None."""
        done = support.run_cli(*command.split(), destination.text, *arguments,
                               endpoint=node.grpc if node else "127.0.0.1:1",
                               environment=destination.environment)
        self.assert_done(done, code)
        return (done.stdout + done.stderr).decode()

    def back_up(self, node, destination, *arguments):
        """Returns the summary. A pass may also warn of a recent deletion of hidden events."""
        summary, *warnings = self.run_on(node, destination, "backup", "--once", "--format", "json",
                                         *arguments).splitlines()
        for warning in warnings:
            self.assertIn("does not get the deletion of hidden or expired events", warning)
        return json.loads(summary)

    def next_second(self):
        """Returns a time after all that has happened, and before all that follows."""
        second = int(time.time()) + 1
        self.wait_until(lambda: time.time() >= second + 1, "the next second has passed")
        return second
