"""A bucket's n_val decides how many copies exist, also after background work has run."""

import base64
import json
import time

from harness import cluster, replicas, support

N_VALS = {"one": 1, "two": 2, "three": 3}


class ReplicasCase(cluster.ClusterTest):
    config = cluster.CONFIG + "anti_entropy_seconds = 3\nclock_settle_seconds = 0\n"

    def load(self, bucket, count=200, size=3000):
        """Each event is a chunk of about `size` bytes."""
        first = int(time.time()) - count - 600
        events = "".join(json.dumps({
            "timestamp": first + n, "type": "t", "n": n,
            "p": base64.b64encode(self.random.randbytes(size)).decode()}) + "\n"
            for n in range(count))
        self.members[0].node.output("--bucket", bucket, "load", "--dictionaries", "off", "-",
                                    stdin=events.encode())

    def create(self, n_vals):
        for bucket, n_val in n_vals.items():
            self.members[0].node.output("bucket", "create", bucket, "--n-val", n_val,
                                        "--ttl", "forever")

    def numbers(self, bucket):
        read = self.members[0].node.output("--bucket", bucket, "read", "--from", "-1d")
        return sorted(json.loads(line)["n"] for line in read.splitlines())

    def pulled_bytes(self):
        return sum(member.metric("carillon_sync_bytes_total") for member in self.members)


class ReplicasTest(ReplicasCase):
    def test_copies_follow_n_val_through_a_join_and_changes(self):
        first, *_ = self.make_cluster(3)
        self.create(N_VALS)
        for bucket in N_VALS:
            self.load(bucket)
        self.await_equal()
        replicas.await_copies(first, N_VALS)
        self.assertIn(b"buckets with fewer replicas: one has 1, two has 2\n",
                      first.node.output("ring", "status"))

        self.members.append(self.add_node("node4"))
        self.await_joined()
        before = self.pulled_bytes()
        first.node.output("ring", "pause")
        planned = json.loads(first.node.output("--format", "json", "ring", "plan"))["bytes_moved"]
        first.node.output("ring", "commit", "--yes")
        self.assertEqual(self.wait_until(self.bytes_left, "the nodes have measured"), planned)
        first.node.output("ring", "resume")
        self.await_well()
        self.assertAlmostEqual(self.pulled_bytes() - before, planned, delta=planned / 10)
        replicas.await_copies(first, N_VALS)

        changed = {"one": 3, "two": 1, "three": 2}
        for bucket, n_val in changed.items():
            first.node.output("bucket", "set", bucket, "--n-val", n_val, "--yes")
        replicas.await_copies(first, changed)
        for bucket in N_VALS:
            self.assertEqual(self.numbers(bucket), list(range(200)))
        replicas.check_space(self.members)
        self.check_homes_agree()

    def bytes_left(self):
        with self.members[0].client() as client:
            members = client.get("/v1/ring/transfers").json()["members"]
        left = [member.get("bytes_left") for member in members]
        return None not in left and sum(left)

    def test_a_plan_does_not_give_up_the_only_replica_in_silence(self):
        first, _, third = self.make_cluster(3)
        self.create({"one": 1})
        third.kill()
        self.wait_until(lambda: any(one["health"] == "dead" for one in first.view()["members"]),
                        "the node is dead")
        self.assertIn(b"down to 0 of 1 replicas: stop no other node (bucket one)",
                      first.cli("ring", "status").stdout)
        first.node.output("bucket", "set", "one", "--n-val", 3)
        self.assertIn(b"down to 0 of 1 replicas", first.cli("ring", "status").stdout)
        self.assertIn(b"keeps one copy", first.cli("bucket", "set", "one", "--n-val", 1).stderr)
        first.node.output("ring", "remove", "node3")
        self.assertIn(b"bucket one: 0 of the 1 replicas",
                      self.assert_done(first.cli("ring", "plan"), 1).stderr)
        self.assertIn(b"data may be lost: bucket one",
                      first.node.output("ring", "plan", "--accept-loss"))

    def test_a_removed_bucket_leaves_no_uncommitted_chunk_also_on_a_node_that_was_down(self):
        first, _, third = self.make_cluster(3)
        key = f"{int(time.time()) - 500}:1:c:t:s:chunk0"

        def put(value):
            with first.client() as client:
                return client.request("PUT", f"/v1/chunks/{key}", value, bucket="shop").status

        first.node.output("bucket", "create", "shop", "--w", 3)
        self.assertEqual(put(b"old"), 201)
        third.kill()
        first.node.output("bucket", "remove", "shop", "--yes")
        first.node.output("bucket", "create", "shop", "--w", 3)
        third.start()
        self.await_well()
        self.await_equal()
        for member in self.members:
            with member.client() as client:
                self.assertEqual(client.get_chunk(key, "shop").status, 404, member.name)
        self.assertEqual(put(b"new"), 201)
        self.check_homes_agree()


if __name__ == "__main__":
    support.main()
