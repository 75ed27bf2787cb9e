"""Two clusters, and `carillon replicate` between them."""

import collections
import json
import os
import time

from harness import node, process, relay, support


class ReplicationTest(support.NodeTest):
    def cluster(self, name, count=1, partitions=8):
        """Returns the list of its nodes."""
        root = os.path.join(self.root, name)
        os.makedirs(root, exist_ok=True)
        nodes = []
        for _ in range(count):
            node.start_member(root, nodes, f"{support.SMALL_SEGMENTS}partitions = {partitions}\n",
                              self.start)
        if count > 1:
            node.commit_ring(nodes)
        return nodes

    def link_to(self, nodes):
        """Returns relays, and a port of theirs for each node."""
        relays = self.enterContext(relay.Relays())
        ports = [support.free_port() for _ in nodes]
        for port, one in zip(ports, nodes):
            relays.add(port, one.grpc.rpartition(":")[2])
        return relays, ports

    def serve(self, source, target, dc, *more, **options):
        """Starts a service. `source` is a list of nodes, or of the ports of a link."""
        if isinstance(source[0], int):
            words = [",".join(f"127.0.0.1:{port}" for port in source), "--source-gateway"]
        else:
            words = [endpoints(source)]
        service = process.Process(
            [support.CLI, "--endpoint", endpoints(target), "replicate", *words, "--dc", dc, *more],
            os.path.join(self.root, f"replicate-{time.monotonic_ns()}.log"), **options)
        self.addCleanup(service.kill)
        return service

    def await_events(self, at, wanted, *services, **options):
        """Waits until the ids of the events at a node are exactly `wanted`."""
        wanted = collections.Counter(wanted)
        found = support.poll(lambda: ids(at, **options), lambda found: found == wanted)
        self.assertIsNotNone(found)
        self.assertEqual((list(found - wanted)[:9], list(wanted - found)[:9]), ([], []),
                         ["too many, missing", *(service.log() for service in services)])

    def await_state(self, at, state, **options):
        """Returns the status of the only replication."""
        return self.wait_until(
            lambda: [one for one in statuses(at, **options) if one["state"] == state],
            lambda: f"{state}: {statuses(at, **options)}")[0]


def endpoints(nodes):
    return ",".join(one.grpc for one in nodes)


def load(at, events, dc, *more, **options):
    lines = "".join(json.dumps(event) + "\n" for event in events)
    at.output("load", "-", "--dc", dc, "--type", "order", *more, stdin=lines.encode(), **options)


def ids(at, bucket="events", **options):
    """How often each id is stored; None if the node cannot say."""
    read = at.cli("--bucket", bucket, "read", "--from", "-30d", "--to", "now+10m", **options)
    if read.returncode != 0:
        return None
    return collections.Counter(json.loads(line)["id"] for line in read.stdout.splitlines())


def statuses(at, **options):
    done = at.cli("--format", "json", "replicate", "status", **options)
    return [json.loads(line) for line in done.stdout.splitlines()]
