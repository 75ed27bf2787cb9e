"""The ring that README offers to run: `tools/quickstart`."""

import os
import socket
import subprocess
import unittest

from harness import support

PORTS = range(20000, 32000)  # below those that the kernel gives away


def is_free(port):
    for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
        with socket.socket(type=kind) as one:
            try:
                one.bind(("127.0.0.1", port))
            except OSError:
                return False
    return True


class QuickstartTest(support.NodeTest):
    def free_ports(self, count):
        """The first of as many in a row."""
        while True:
            first = self.random.randrange(PORTS.start, PORTS.stop - count)
            if all(is_free(port) for port in range(first, first + count)):
                return first

    @unittest.skipIf("release" not in support.BINARIES, "it runs the release build")
    def test_quickstart_reads_back_what_it_feeds(self):
        first = self.free_ports(7)
        with subprocess.Popen(
                [os.path.join(support.REPOSITORY, "tools", "quickstart"), "--for", "2",
                 "--base-port", str(first), "--collector-port", str(first + 6), "--data",
                 self.directory], stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as quickstart:
            try:
                said = quickstart.communicate()[0].decode()
            finally:
                quickstart.terminate()  # it ends the programs it has started
        self.assertEqual(quickstart.returncode, 0, said)
        self.assertIn("of the last five seconds were read", said)


if __name__ == "__main__":
    support.main()
