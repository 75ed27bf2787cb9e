"""A node with events, and `carillon psql` in front of it."""

import os
import shutil
import subprocess
import tempfile

import psycopg

from harness import support


def leave(psql, folder):
    if psql.stdin:
        psql.stdin.close()
    else:
        psql.terminate()
    psql.wait(support.STOP_SECONDS)
    psql.stdout.close()
    running = os.path.join(folder, "data", "postmaster.pid")
    support.poll(lambda: not os.path.exists(running))


class PostgresTest(support.NodeTest):
    def run_psql(self, nodes, *arguments, prefix="carillon-psql-", **pipes):
        # The server of root's tests is another user, who cannot enter self.root.
        self.folder = tempfile.mkdtemp(prefix=prefix, dir="/tmp")
        self.addCleanup(shutil.rmtree, self.folder)
        self.psql = self.spawn(
            support.CLI, "psql", "--data", self.folder, "--http",
            ",".join(node.http for node in nodes), *arguments, stdout=subprocess.PIPE, **pipes)
        self.addCleanup(leave, self.psql, self.folder)

    def serve(self, *nodes):
        """Starts the server, which runs until the test ends. Returns a connection."""
        self.run_psql(nodes, "--", "-qAtX", stdin=subprocess.PIPE)
        self.psql.stdin.write(b"SELECT 'ready';\n")
        self.psql.stdin.flush()
        self.assertEqual(self.psql.stdout.readline(), b"ready\n")
        return self.connect()

    def listen(self, node, address):
        """The same by TCP. Returns the URL."""
        self.run_psql([node], "--listen", address)
        return self.psql.stdout.readline().decode().strip()

    def connect(self, user="reader", **options):
        connection = psycopg.connect(host=self.folder, dbname="carillon", user=user,
                                     autocommit=True, **options)
        self.addCleanup(connection.close)
        return connection
