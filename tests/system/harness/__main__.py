"""`python3 -m harness NODES TENANT`: a cluster and a collector for tests in other languages.

The collector accepts the events of TENANT without a key. When all is ready, this prints one line:

    {"nodes": [{"name": ..., "grpc": ..., "http": ...}], "collector": {"http": ...}, "cli": PATH,
     "directory": PATH}

Then it reads one request a line, and answers each with the line `{}`:

    ["kill", NAME]          kills a node with SIGKILL
    ["start", COMMAND]      starts a shell command, with the programs under test on PATH

At the end of its input it kills every process, and removes their data.
"""

import contextlib
import json
import os
import sys
import tempfile

from harness import collector, node, process, programs


def serve(count, tenant, cleanup):
    root = cleanup.enter_context(tempfile.TemporaryDirectory(prefix="carillon-cluster-"))
    nodes = []
    for _ in range(count):
        cleanup.callback(node.start_member(root, nodes).kill)
    if count > 1:
        node.commit_ring(nodes)
    edge = collector.Collector(os.path.join(root, "spool"), ",".join(one.grpc for one in nodes),
                               "--open", tenant)
    cleanup.callback(edge.kill)
    named = {os.path.basename(one.directory): one for one in nodes}
    print(json.dumps({
        "nodes": [{"name": name, "grpc": one.grpc, "http": one.http}
                  for name, one in named.items()],
        "collector": {"http": edge.http}, "cli": programs.CLI, "directory": root}), flush=True)

    def start(command):
        path = programs.BINARIES + os.pathsep + os.environ["PATH"]
        started = process.Process(["bash", "-c", f"exec {command}"], f"{root}/started.log",
                                  cwd=root, environment={"PATH": path})
        cleanup.callback(started.kill)

    actions = {"kill": lambda name: named[name].kill(), "start": start}
    for line in sys.stdin:
        action, argument = json.loads(line)
        actions[action](argument)
        print("{}", flush=True)


if __name__ == "__main__":
    with contextlib.ExitStack() as stack:
        serve(int(sys.argv[1]), sys.argv[2], stack)
