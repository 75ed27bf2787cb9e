"""What released versions stored opens whole (tests/data/released)."""

import fcntl
import json
import os
import socket
import struct
import subprocess
import time

from harness import collector, support

RELEASED = ("3b61c2c",)
DATA = os.path.join(support.REPOSITORY, "tests", "data", "released")
HISTORY = ("--bucket", "history")
EVERYTHING = ("--from", 0)

CLONE_NEWUSER, CLONE_NEWNET = 0x10000000, 0x40000000
SIOCSIFFLAGS, IFF_UP = 0x8914, 1


def enter_own_network():
    """A loopback of this test alone, on which the ports of a stored ring are free.

    Where that is not allowed, the test stays in the network of the machine.
    """
    if support.LIBC.unshare(CLONE_NEWNET | (CLONE_NEWUSER if os.geteuid() else 0)) == 0:
        with socket.socket(type=socket.SOCK_DGRAM) as any_socket:
            fcntl.ioctl(any_socket, SIOCSIFFLAGS, struct.pack("16sh14x", b"lo", IFF_UP))


def read(commit, name):
    path = os.path.join(DATA, commit, name)
    if not name.endswith(".zst"):
        with open(path, "rb") as file:
            return file.read()
    return subprocess.run(["zstd", "-dc", path], capture_output=True, check=True).stdout


def fields_of(old, new):
    """Of `new` only the fields that `old` has: a newer version may say more."""
    if isinstance(old, dict) and isinstance(new, dict):
        return {name: fields_of(old[name], new[name]) for name in old if name in new}
    if isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        return [fields_of(*pair) for pair in zip(old, new)]
    return new


class ReleasedTest(support.NodeTest):
    def each_release(self):
        for commit in RELEASED:
            with self.subTest(commit=commit):
                self.root = os.path.join(self.root, commit)
                os.mkdir(self.root)
                yield commit

    def unpack(self, commit, name):
        subprocess.run(["tar", "--zstd", "-xf", os.path.join(DATA, commit, f"{name}.tar.zst"),
                        "-C", self.root], check=True)
        return os.path.join(self.root, name)

    def printed(self, node, *arguments):
        return self.assert_done(node.cli(*arguments)).stdout

    def assert_says(self, old, new):
        old, new = json.loads(old), json.loads(new)
        self.assertEqual(fields_of(old, new), old)

    def test_a_node_opens_whole(self):
        for commit in self.each_release():
            directory = self.unpack(commit, "node")
            node = self.start(directory)
            self.assertEqual(self.printed(node, *HISTORY, "read", *EVERYTHING),
                             read(commit, "events.ndjson.zst"))
            self.assert_says(read(commit, "seconds.json.zst"), self.printed(
                node, *HISTORY, "seconds", *EVERYTHING, "--format", "json"))
            self.assert_says(read(commit, "buckets.json"),
                             self.printed(node, "bucket", "list", "--format", "json"))
            tenants = json.loads(self.printed(node, "tenant", "list", "--format", "json"))
            self.assertEqual([(one["name"], one["keys"]) for one in tenants], [("shop", 1)])
            self.stop(node)
            self.assert_done(support.run_cli("check", directory))

    def test_a_ring_opens_whole(self):
        for commit in self.each_release():
            directory = self.unpack(commit, "ring")
            with open(os.path.join(directory, "local.json"), encoding="utf-8") as file:
                ports = [node["grpc"] for node in json.load(file)["nodes"]]
            with subprocess.Popen([support.CLI, "local", "--data", directory],
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                  preexec_fn=support.die_with_parent) as local:
                self.addCleanup(local.kill)
                said = []
                while not said or not said[-1].startswith(b"ready"):
                    said.append(local.stdout.readline())
                    self.assertTrue(said[-1], said)
                for port in ports:
                    done = support.run_cli(*HISTORY, "read", *EVERYTHING,
                                           endpoint=f"127.0.0.1:{port}")
                    self.assertEqual(self.assert_done(done).stdout,
                                     read(commit, "ring-events.ndjson.zst"), port)
                local.terminate()
                self.assertEqual(local.wait(support.STOP_SECONDS), 0)
            for number in range(len(ports)):
                self.assert_done(support.run_cli("check", f"{directory}/node{number + 1}"))

    def test_what_a_collector_had_not_sent_is_sent_once(self):
        for commit in self.each_release():
            moment = int(read(commit, "made"))
            self.live_at(moment)
            node = self.start(os.path.join(self.root, "data"))
            sender = collector.Collector(self.unpack(commit, "spool"), node.grpc)
            self.addCleanup(sender.kill)
            wanted = sorted(f"e{number}" for number in range(1, 51))
            deadline = time.monotonic() + collector.COMMIT_SECONDS
            ids = []
            while len(ids) < len(wanted) and time.monotonic() < deadline:
                events = self.printed(node, "read", "--from", moment - 3600, "--to", moment + 600)
                ids = sorted(json.loads(line)["id"] for line in events.splitlines())
            self.assertEqual(ids, wanted)
            self.assertEqual(sender.stop(), 0, sender.log())
            self.stop(node)


if __name__ == "__main__":
    enter_own_network()
    support.main()
