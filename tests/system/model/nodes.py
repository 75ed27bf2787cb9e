"""The processes of one cluster, which steps kill, pause, add, and remove."""

import http.client
import json
import os
import shutil
import signal

from harness import cluster, http_client, waiting

PATIENCE_SECONDS = int(os.environ.get("CARILLON_MODEL_PATIENCE", "180"))  # only stops a hang
CONFIG = "ballast_mib = 0\nallocate_mib = 1\nmemory_mib = 512\npartitions = 8\n"


def request(address, method, path, body=None, headers=None, **query):
    """Returns an http_client.Answer. A connection that breaks has the status 503."""
    try:
        with http_client.HttpClient(http_client.connect(address)) as client:
            text = json.dumps(body) if isinstance(body, dict) else body
            return client.request(method, path, text, headers, **query)
    except (OSError, http.client.HTTPException) as error:
        return http_client.Answer(503, {}, repr(error).encode())


class Node(cluster.Member):
    is_paused = False
    is_leaving = False  # it is then never ready

    def request(self, *arguments, **options):
        return request(self.http, *arguments, **options)

    def pause(self):
        self.signal(signal.SIGSTOP)
        self.is_paused = True

    def resume(self):
        self.signal(signal.SIGCONT)
        self.is_paused = False

    def await_path(self, path):
        def is_up():
            if not self.running():
                raise AssertionError(f"{self.name} does not start: {self.node.log()[-1000:]}")
            return self.request("GET", path).status == 200

        waiting.wait_until(is_up, f"{self.name} answers {path}", PATIENCE_SECONDS)


class Cluster:
    def __init__(self, root, programs, clock):
        """`programs`: the directory from which new nodes start. Each gets a branch of `clock`."""
        os.makedirs(root)
        self.root = root
        self.programs = programs
        self.clock = clock
        self.settle_seconds = 0  # of the nodes that start from now on
        self.has_second_disks = False  # of new nodes
        self.members = []
        self.everyone = []  # also those that have left

    def form(self, size):
        self.members = [self.new_node() for _ in range(size)]
        for node in self.members:
            self.launch(node, forms=True)
        for node in self.members:
            node.await_path("/readyz")

    def new_node(self):
        node = Node(self.root, f"n{len(self.everyone)}", CONFIG)
        node.program = os.path.join(self.programs, "carillond")
        node.moved_clock = self.clock.branch()
        node.further_disks = [node.directory + "-second"] if self.has_second_disks else []
        self.everyone.append(node)
        return node

    def launch(self, node, forms=False, joins=False):
        node.config = CONFIG + f"clock_settle_seconds = {self.settle_seconds}\n"
        if len(self.members) > 1 or joins:
            node.config += f"join = {[one.grpc for one in self.members if forms or one != node]}\n"
            node.config += f"expected_nodes = {len(self.members)}\n" if forms else ""
        node.kill()  # closes the pipes of the last process
        with node.moved_clock.in_use():
            node.start(wait=False)

    def start_joining(self):
        """Returns a new node, which owns nothing yet."""
        node = self.new_node()
        self.launch(node, joins=True)
        node.await_path("/livez")
        return node

    def serving(self):
        return [node for node in self.members if node.running() and not node.is_paused]

    def is_complete(self):
        return self.serving() == self.members

    def endpoints(self):
        return ",".join(node.grpc for node in self.serving())

    def heal(self):
        """Starts or resumes the members that are down, and returns them when they are ready."""
        self.check_no_crash()
        down = [node for node in self.members if node not in self.serving()]
        for node in down:
            if node.is_paused:
                node.resume()
            else:
                self.launch(node)
        for node in down:
            node.await_path("/livez" if node.is_leaving else "/readyz")
        return down

    def kill(self, node):
        node.is_paused = False
        node.kill()

    def destroy(self, node):
        """Kills the node, and empties all its disks."""
        self.kill(node)
        for disk in node.disks():
            shutil.rmtree(disk)

    def check_no_crash(self):
        for node in self.members:
            if node.node and node.node.process.poll() not in (None, -signal.SIGKILL):
                raise AssertionError(f"{node.name} has exited with {node.node.process.returncode}: "
                                     f"{node.node.log()[-1000:]}")

    def close(self):
        for node in self.everyone:
            node.kill()
