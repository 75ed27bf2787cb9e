"""A deletion outlives its caller and its node."""

import json
import time

from harness import cluster

SECONDS = 3000


class JobTest(cluster.ClusterTest):
    def test_another_node_finishes_it(self):
        self.make_cluster(3)
        first, second, _ = self.members
        start = int(time.time()) - 2 * SECONDS
        events = "".join(f'{{"timestamp":{start + n // 2},"type":"WEB","n":{n}}}\n'
                         for n in range(2 * SECONDS))
        self.assert_done(first.cli("load", "-", stdin=events.encode()))
        body = json.dumps({"from": start, "to": start + SECONDS, "where": "n % 2 = 1"})
        with first.client() as client:
            job = client.request("POST", "/v1/buckets/events/delete", body=body).json()["job"]
        first.kill()
        self.assertTrue(job["is_stored"])

        def state():
            shown = second.cli("--format", "json", "job", "show", job["name"])
            return json.loads(shown.stdout or "{}").get("state")

        self.wait_until(lambda: state() == "done", "the job is done", 120)
        self.assertNotIn(f"job {job['name']} (", first.node.log(), "it ended before the kill")
        read = self.assert_done(second.cli("read", "--from", start))
        numbers = sorted(json.loads(line)["n"] for line in read.stdout.splitlines())
        self.assertEqual(numbers, list(range(0, 2 * SECONDS, 2)))


if __name__ == "__main__":
    cluster.main()
