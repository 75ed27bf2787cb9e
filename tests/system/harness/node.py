"""A running carillond, and clusters of them on this machine."""

import json
import os

from harness import http_client, ports, process, programs, waiting


class Node(process.Server):
    """Keeps its data in `directory`, and its log and configuration beside that."""

    def __init__(self, directory, config=None, wait=True, listen="127.0.0.1:0",
                 http_listen="127.0.0.1:0", arguments=(), before=process.die_with_parent,
                 program=programs.DAEMON):
        """`config` is the text of a configuration file. For `before`, see process.spawn."""
        self.directory = directory
        command = [program, "--data", directory, "--listen", listen, "--http", http_listen,
                   *arguments]
        if config is not None:
            config_path = directory.rstrip("/") + ".toml"
            with open(config_path, "w", encoding="utf-8") as file:
                file.write(config)
            command += ["--config", config_path]
        super().__init__(command, directory.rstrip("/") + ".log", wait, before=before)

    @property
    def grpc(self):
        return self.addresses.get("grpc")

    def connect(self):
        return http_client.connect(self.http)

    def client(self):
        return http_client.HttpClient(self.connect())

    def cli(self, *arguments, **options):
        return programs.run_cli(*arguments, endpoint=self.grpc, **options)

    def output(self, *arguments, **options):
        """The output of a command that must succeed."""
        return programs.cli_output(*arguments, endpoint=self.grpc, **options)


def start_at_free_port(directory, config, **options):
    return Node(directory, config, listen=ports.free_address(), **options)


def start_member(root, nodes, config=None, start=start_at_free_port):
    """Starts the next node of the list `nodes` under `root`, and appends it.

    The nodes are named node1, node2, and so on. A later node joins the first one, and owns no
    partition before commit_ring. `start` takes the arguments of Node."""
    name = f"node{len(nodes) + 1}"
    join = ["--join", nodes[0].grpc] if nodes else []
    nodes.append(start(os.path.join(root, name), config, arguments=["--name", name, *join]))
    return nodes[-1]


def commit_ring(nodes):
    """Gives each of the nodes its partitions, and waits until they have moved."""
    def health():
        listed = json.loads(nodes[0].output("ring", "members", "--format", "json"))
        return [member["health"] for member in listed["members"]]

    waiting.wait_until(lambda: health() == ["alive"] * len(nodes), "all members are alive")
    nodes[0].output("ring", "plan")
    nodes[0].output("ring", "commit", "--yes", "--wait", seconds=programs.CLI_SECONDS)


class LocalCluster(process.Process):
    """The three nodes of `carillon local`. `grpc` is the address of the first one."""

    NODES = 3

    def __init__(self, directory, base_port=None):
        base_port = base_port or ports.free_port(2 * self.NODES)
        self.grpc = f"127.0.0.1:{base_port}"
        super().__init__([programs.CLI, "local", "--nodes", self.NODES, "--data", directory,
                          "--base-port", base_port], directory + ".log")
        waiting.wait_until(lambda: "ready;" in self.log() or self.process.poll() is not None,
                           self.log)
        if self.process.poll() is not None:
            raise process.DidNotStart("carillon local", self.process.returncode, self.log())

    def cpu_seconds(self):
        """The sum over the nodes."""
        return sum(map(process.cpu_seconds, process.children(self.process.pid)))
