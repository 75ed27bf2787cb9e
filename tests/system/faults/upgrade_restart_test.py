"""The logger and the dashboard of the last release's README run unchanged through an upgrade.

The nodes restart one at a time, at each n_val: into this build, back, and into this build again.
What works during a restart of the release's own cluster must work here. The README comes from the
git history. It names fixed ports, so the test has a network of its own, with only loopback.
"""

import concurrent.futures
import os
import pathlib
import re
import subprocess
import sys
import time

from harness import namespaces, node as nodes, promise, releases, support

support.TEST_SECONDS = 900
CONFIG = support.SMALL_SEGMENTS + "partitions = 8\n"
FIRST_PORT = 7480
DOWN_SECONDS = 4  # a logger and a dashboard start in each
DASHBOARD_SECONDS = 240  # well inside the five minutes that a dashboard reads


def commands_of(readme, user):
    return re.search(rf"^\*\*A {user}\*\*.*?^```sh\n(.*?)^```$", readme, re.M | re.S)[1]


class Restarts:
    """A cluster of the last release, and the users of its README."""

    def __init__(self, test, name):
        self.test, self.programs = test, releases.programs()
        readme = promise.git("show", f"{releases.NEWEST}:README.md")
        self.logger = commands_of(readme, "logger")
        # The dashboard needs the logger's variables, but must not wait for its request.
        variables = re.findall(r"^(?:export )?\w+=.*\n", self.logger, re.M)
        self.dashboard = "".join(variables) + commands_of(readme, "dashboard")
        self.root = pathlib.Path(test.root, name)
        (self.root / "build/release").mkdir(parents=True)
        self.use_clients(self.programs)
        self.acknowledged = set()  # epochs
        self.nodes = [self.start(index) for index in range(3)]
        nodes.commit_ring(self.nodes)

    def use_clients(self, programs):
        link = self.root / "build/release/bin"
        link.unlink(missing_ok=True)
        link.symlink_to(programs)

    def start(self, index):
        port, name = FIRST_PORT + 2 * index, f"node{index + 1}"
        join = ["--join", f"127.0.0.1:{FIRST_PORT}"] if index else []
        return self.test.start(str(self.root / name), CONFIG, listen=f"127.0.0.1:{port}",
                               http_listen=f"127.0.0.1:{port + 1}",
                               arguments=["--name", name, *join],
                               program=os.path.join(self.programs, "carillond"))

    def await_well(self):
        self.test.wait_until(lambda: all(node.cli("ring", "status").returncode == 0
                                         for node in self.nodes), "all is well", 120)

    def run(self, commands):
        """Returns their epoch, and the finished process."""
        done = subprocess.run(["bash", "-c", f'{commands}code=$?; echo $epoch >&2; exit $code'],
                              cwd=self.root, env={"PATH": os.environ["PATH"], "HOME": self.root},
                              capture_output=True, text=True, check=False)
        return int(done.stderr.splitlines()[-1]), done

    def log(self):
        """Returns an error, or None. A logger may exit with 0 although it was refused."""
        epoch, done = self.run(self.logger)
        if '"accepted":1' not in done.stdout:
            return f"is refused: {done.stdout} {done.stderr}"
        self.acknowledged.add(epoch)
        return None

    def read(self):
        """Returns an error, or None."""
        acknowledged = self.acknowledged.copy()
        epoch, done = self.run(self.dashboard)
        if done.returncode != 0:
            return f"exits with {done.returncode}: {done.stderr}"
        wanted = sum(epoch - DASHBOARD_SECONDS <= one <= epoch for one in acknowledged)
        got = len(done.stdout.splitlines())
        return f"gets {got} of {wanted} events" if got < wanted else None

    def restart(self, index):
        """Returns the first error of each user, or None."""
        runs = {"logger": [], "dashboard": []}
        self.test.stop(self.nodes[index])
        with concurrent.futures.ThreadPoolExecutor(2 * DOWN_SECONDS) as pool:
            for _ in range(DOWN_SECONDS):
                time.sleep(1 - time.time() % 1)
                runs["logger"].append(pool.submit(self.log))
                runs["dashboard"].append(pool.submit(self.read))
            self.nodes[index] = self.start(index)
        self.await_well()
        return {user: next(filter(None, (one.result() for one in started)), None)
                for user, started in runs.items()}

    def roll(self, n_val, programs):
        """Restarts each node with the `programs`. Returns the errors by restarted node and user."""
        self.nodes[0].output("bucket", "set", "events", "--n-val", n_val, "--yes")
        self.await_well()
        self.programs = programs
        return {(f"node{index + 1}", user): error for index in range(len(self.nodes))
                for user, error in self.restart(index).items()}

    def finish(self):
        """Stops the cluster, which must have every acknowledged second."""
        with self.nodes[0].client() as client:
            stored = {epoch for epoch, _ in client.seconds("events")}
        self.test.assertEqual(self.acknowledged - stored, set())
        for node in self.nodes:
            self.test.stop(node)


class RestartTest(support.NodeTest):
    def check(self, n_val, had, has):
        """The users need node1, and a read needs one replica. The rest must work even if it has
        failed with the release."""
        for (node, user), error in has.items():
            if not had[node, user] or (node != "node1" and (n_val, user) != (1, "dashboard")):
                self.assertIsNone(error, f"n_val {n_val}, while {node} restarts: the {user}")

    def test_the_users_of_the_readme_fare_no_worse(self):
        old, new = releases.programs(), support.BINARIES
        cluster = Restarts(self, "old")
        had = {n_val: cluster.roll(n_val, old) for n_val in (3, 2, 1)}
        cluster.finish()
        cluster = Restarts(self, "upgraded")
        for n_val, programs in ((3, new), (2, old), (1, new)):
            self.check(n_val, had[n_val], cluster.roll(n_val, programs))
        cluster.use_clients(new)
        self.check(3, had[3], cluster.roll(3, new))
        cluster.finish()


if __name__ == "__main__":
    if not namespaces.enter_own_network():
        sys.exit("cannot make a network namespace")
    support.main()
