"""An idle cluster lists neither its system buckets nor the hours that are too small for columns."""

import glob
import json
import os
import re
import time

from harness import support

# The nodes need longer for so many polls of the feed than any watch pauses between its steps.
POLLS = 36


def metrics(node):
    with node.client() as client:
        return client.get("/metrics").body.decode()


def peer_requests(nodes, method):
    pattern = rf'^carillon_requests_total{{.*method="{method}".*}} (\d+)'
    return sum(int(count) for node in nodes for count in re.findall(pattern, metrics(node), re.M))


class IdleTest(support.NodeTest):
    def test_nodes_list_a_system_bucket_only_after_a_change(self):
        nodes = self.start_ring(3)
        first, second, _ = nodes
        backup = os.path.join(self.root, "backup")
        event = {"timestamp": int(time.time()) - 10, "type": "WEB"}
        first.output("load", "-", stdin=json.dumps(event).encode())
        first.output("delete", "--from", "-1h", "--to", "now", "--yes")
        first.output("backup", backup, "--once", "--max-lag", "1h")
        self.wait_until(lambda: 'kind="backup"' in metrics(second), "the report has spread")
        self.assertGreater(peer_requests(nodes, "ReplicaScan"), 0)
        polls_at_scans = {}

        def is_quiet():
            polls = peer_requests(nodes, "ReplicaChanges")
            scans = peer_requests(nodes, "ReplicaScan")
            return polls - polls_at_scans.setdefault(scans, polls) >= POLLS

        self.wait_until(is_quiet, "the nodes poll the feed, and list nothing", 120)
        first.output("backup", "forget", backup)
        self.wait_until(lambda: 'kind="backup"' not in metrics(second), "the removal has spread")

    def test_hours_that_are_too_small_for_a_column_file_are_not_listed(self):
        nodes = self.start_ring(3)
        small_hours = 150
        first = (int(time.time()) // 3600 - small_hours - 1) * 3600
        seconds = [first + 3600 * (hour + 1) for hour in range(small_hours)]
        seconds += range(first, first + 3600)
        lines = [json.dumps({"timestamp": second, "type": "WEB"}) for second in seconds]
        nodes[0].output("load", "-", stdin="\n".join(lines).encode())
        # The newest hours come first, so the files of the oldest show that all nodes have looked.
        files = f"{self.root}/**/events-{first // 3600}.columns"
        self.wait_until(lambda: len(glob.glob(files, recursive=True)) == len(nodes),
                        "the large hour has its files", 120)
        self.assertLess(peer_requests(nodes, "ReplicaScan"), small_hours)


if __name__ == "__main__":
    support.main()
