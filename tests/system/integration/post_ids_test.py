"""POST /v1/events on nodes: an event with the same id, time, and text is stored once."""

import concurrent.futures
import json
import os
import time
from collections.abc import Iterable
from typing import Any

from harness import cluster, support

SECOND = int(time.time()) - 5


def events(numbers: Iterable[int]) -> list[dict[str, Any]]:
    return [{"id": f"e{n}", "n": n, "type": "AB"[n % 2], "timestamp": SECOND} for n in numbers]


def post(node: Any, sent: list[dict[str, Any]], headers: dict[str, str] | None = None,
         **query: str) -> Any:
    with node.client() as client:
        return client.request("POST", "/v1/events", "\n".join(map(json.dumps, sent)), headers,
                              **query)


def numbers(node: Any, **query: str) -> list[int]:
    with node.client() as client:
        answer = client.get("/v1/events", from_=0, **query)
    assert answer.status == 200, answer
    return sorted(json.loads(line)["n"] for line in answer.body.splitlines())


class PostIdsTest(support.NodeTest):
    def test_only_a_repeat_is_dropped_in_any_batch(self) -> None:
        node = self.start()
        order = [{"id": 7, "n": n, "state": state, "timestamp": SECOND}
                 for n, state in ((20, "new"), (21, "paid"))]
        timed = [{"id": 8, "n": 22, "timestamp": time.time() - 100}]
        plain = [{"n": 30}]
        for sent, repeats in ((events(range(4)), 0), (events(range(4)), 4), (events([3, 4]), 1),
                              (order + timed, 0), (order, 2)):
            self.assertEqual({"repeats": 0, **post(node, sent).json()},
                             {"accepted": len(sent), "rejected": 0, "repeats": repeats,
                              "errors": []})
        node.kill()
        node = self.start()
        for key in (None, None, "k", "k"):
            headers = {"Idempotency-Key": key} if key else None
            self.assertEqual(post(node, timed + plain + events([0, 5]), headers).status, 200)
        self.assertEqual(numbers(node), [*range(6), 20, 21, 22, 30, 30, 30])
        self.assertEqual(post(node, order, type="other").status, 200)
        self.assertEqual(numbers(node, type="other"), [20, 21])

    def test_a_claim_without_a_commit_loses_no_event(self) -> None:
        node = self.start()
        node.output("bucket", "set", "events", "--quota", "1")
        self.wait_until(lambda: post(node, [{"n": -1, "x": os.urandom(999).hex()}]).status == 429,
                        "the quota refuses")
        before = numbers(node)
        for sent in (events([0, 2]), events([4, 6])):
            self.assertEqual(post(node, sent).status, 429)
        node.kill()
        node = self.start()
        node.output("bucket", "set", "events", "--quota", "0")
        for sent in (events([0, 2]), events([2, 4, 6, 8]), events([6, 0])):
            self.assertEqual(post(node, sent).status, 200)
        self.assertEqual(numbers(node), before + [0, 2, 4, 6, 8])

    def test_a_repeat_undoes_no_deletion_and_ids_end_with_their_bucket(self) -> None:
        node = self.start()
        for _ in range(2):
            node.output("bucket", "create", "shop")
            self.assertEqual(post(node, events(range(4)), bucket="shop").status, 200)
            self.assertEqual(numbers(node, bucket="shop"), [0, 1, 2, 3])
            node.output("delete", "--bucket", "shop", "--from", "-1h", "--to", "now+1m", "--yes",
                        "--where", "n = 0")
            for sent, deleted in ((events(range(4)), 2), (events([0, 1]), 1)):
                self.assertEqual(post(node, sent, bucket="shop").json()["deleted"], deleted)
            self.assertEqual(numbers(node, bucket="shop"), [1, 2, 3])
            node.output("bucket", "remove", "shop", "--yes")

    def test_the_right_to_write_one_bucket_is_enough(self) -> None:
        node = self.start()
        node.output("bucket", "create", "shop")
        password = os.path.join(self.root, "password")
        with open(password, "w", encoding="utf-8") as file:
            file.write("correct horse battery\n")
        ann = {"CARILLON_USER": "ann", "CARILLON_PASSWORD_FILE": password}
        node.output("user", "create", "ann", "--password-file", password)
        node.output("user", "create", "logger", "--no-password", "--write", "shop", environment=ann)
        token = node.output("user", "token", "logger", environment=ann).decode().strip()
        for sent in (events([0, 1]), events([0, 1]), events([1, 2])):
            answer = post(node, sent, {"Authorization": f"Bearer {token}"}, bucket="shop")
            self.assertEqual(answer.status, 200, answer)
        read = node.output("read", "--bucket", "shop", environment=ann)
        self.assertEqual(len(read.splitlines()), 3)

    def test_events_are_stored_if_their_ids_cannot_be_checked(self) -> None:
        node = self.start()
        node.output("bucket", "create", "claims-3600s", "--ttl", "1h", "--quota", "1")
        answers = [post(node, events([n])) for n in range(3)]
        self.assertEqual([answer.status for answer in answers], [200] * 3)
        self.assertEqual(numbers(node), [0, 1, 2])
        self.assertIn("stored 1 event without a check", answers[-1].json()["warnings"][0])


class PostIdsToClusterTest(cluster.ClusterTest):
    def test_equal_bodies_that_race_and_other_batches_that_follow_are_stored_once(self) -> None:
        members = self.make_cluster(3)

        def deliver(member: cluster.Member, sent: list[dict[str, Any]]) -> None:
            self.wait_until(lambda: post(member, sent).status == 200, "a 200")

        for member in members:
            deliver(member, events([0]))
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            for first in range(0, 100, 20):
                list(pool.map(deliver, members, 3 * [events(range(first, first + 20))]))
        deliver(members[1], events(range(50, 120)))
        self.assertEqual(numbers(members[2]), list(range(120)))

    def test_ids_are_recognized_although_one_node_has_missed_them_and_another_is_down(self) -> None:
        first, second, third = self.make_cluster(3)

        def await_dead(*names: str) -> None:
            def is_so() -> bool:
                return {one["name"]: one["health"] for one in second.view()["members"]
                        if one["health"] != "alive"} == dict.fromkeys(names, "dead")
            self.wait_until(is_so, f"only {names} are dead")

        def deliver(sent: list[dict[str, Any]]) -> None:
            self.wait_until(lambda: post(second, sent).status == 200, "a 200")

        deliver(events([0]))
        first.kill()
        await_dead("node1")
        deliver(events(range(100)))
        first.start()
        await_dead()
        third.kill()
        await_dead("node3")
        deliver(events(range(109, -1, -1)))
        third.start()
        await_dead()
        self.assertEqual(numbers(second), list(range(110)))


if __name__ == "__main__":
    support.main()
