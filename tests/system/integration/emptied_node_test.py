"""A node that has lost its data, and starts without `join`, does not pose as its cluster."""

import json
import pathlib
import re
import shutil
import time

from harness import cluster, debian_python, programs, support  # noqa: F401

import grpc

ROOT = pathlib.Path(programs.REPOSITORY)
REFUSAL = "another cluster expects a node"
STATUS_ROUTES = {"/", "/livez", "/readyz", "/healthz", "/metrics", "/v1/ring", "/v1/activity",
                 "/v1/session"}
STATUS_CALLS = {"GetClusterView", "GetMetrics", "GetActivity"}


def routes() -> list[tuple[str, str]]:
    """The method and the path of each documented route."""
    text = (ROOT / "docs/openapi.yaml").read_text(encoding="utf-8")
    return [(method.upper(), path)
            for path, item in re.findall(r"^  (/\S*):\n((?:(?:    .*)?\n)*)", text, re.MULTILINE)
            for method in re.findall(r"^    (get|put|post|delete):", item, re.MULTILINE)]


def calls() -> list[tuple[str, str]]:
    """The service and the name of each RPC."""
    text = "".join(path.read_text(encoding="utf-8")
                   for path in (ROOT / "proto/carillon/v1").glob("*.proto"))
    return [(service, name)
            for service, body in re.findall(r"^service (\w+) {(.*?)^}", text, re.M | re.S)
            for name in re.findall(r"^ *rpc (\w+)", body, re.MULTILINE)]


class EmptiedNodeTest(cluster.ClusterTest):
    def assert_refuses_a_post(self, member: cluster.Member) -> None:
        with member.client() as client:
            answer = client.request("POST", "/v1/events", "{}")
        self.assertEqual(answer.status, 503, answer)
        self.assertIn(REFUSAL, answer.json()["detail"])

    def test_it_refuses_from_its_first_request(self) -> None:
        first, second, _ = self.make_cluster(3)
        first.kill()
        shutil.rmtree(first.directory)
        self.assert_refuses_a_post(first.start())  # before gossip has missed it

        first.kill()
        self.wait_until(lambda: "dead" in [one["health"] for one in second.view()["members"]],
                        "node1 is dead")
        self.assert_refuses_a_post(first.start())  # on the directory that it has created

        self.check_routes(first)
        self.check_calls(first)
        key = f"{int(time.time())}:1:c:WEB::chunk0"
        for command in (("read",), ("put", key, "-", "--encode"), ("bucket", "list")):
            result = first.cli("--timeout", 1, *command, stdin=b"{}")
            self.assertNotEqual(result.returncode, 0, command)
            self.assertIn(REFUSAL.encode(), result.stderr, command)
        status = json.loads(first.cli("ring", "status", "--format", "json").stdout)
        self.assertIn("alone", [problem["kind"] for problem in status["problems"]])

        joiner = self.make_member("joiner").start(join=first, wait=False)
        self.wait_until(lambda: "another cluster expects it" in joiner.node.log(), joiner.node.log)

    def check_routes(self, member: cluster.Member) -> None:
        refused = [route for route in routes()
                   if route[0] != "GET" or route[1] not in STATUS_ROUTES]
        self.assertGreater(len(refused), 40)
        for method, path in refused:
            with member.client() as client:
                answer = client.request(method, re.sub(r"{\w+}", "events", path))
            self.assertEqual((answer.status, REFUSAL.encode() in answer.body), (503, True), path)

    def check_calls(self, member: cluster.Member) -> None:
        refused = [call for call in calls() if call[1] not in STATUS_CALLS]
        self.assertGreater(len(refused), 60)
        with grpc.insecure_channel(member.grpc, [("grpc.enable_http_proxy", 0)]) as channel:
            for service, name in refused:
                call = channel.stream_stream(f"/carillon.v1.{service}/{name}")
                with self.assertRaises(grpc.RpcError, msg=name) as error:
                    list(call(iter([b""]), timeout=support.HTTP_SECONDS))
                self.assertIn(REFUSAL, error.exception.details(), name)


if __name__ == "__main__":
    support.main()
