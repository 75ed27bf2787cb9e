"""Each program survives malformed input to each library that throws exceptions.

How a program is linked decides whether an exception can leave a shared library. So tools/test also
runs this file on the programs that have the packages' flags, and on the packages themselves.

| library  | carillond       | carillon-collector   | carillon        |
|----------|-----------------|----------------------|-----------------|
| toml++   | file, tenant    | file, tenant         | a tenant's file |
| yaml-cpp |                 | rules of user agents |                 |
| simdjson |                 |                      | profile         |
| CLI11    | flag            | flag                 | flag            |
"""

import pathlib
import subprocess

from harness import collector, debian_python, programs, support  # noqa: F401

import grpc

USAGE = 2
TYPO = "bucket = events\n"  # the quotes are missing


def field(number, content):
    """A short string or message in the encoding of protobuf."""
    return bytes([number << 3 | 2, len(content)]) + content


class MalformedInputTest(support.NodeTest):
    def file(self, name, text):
        path = pathlib.Path(self.root, name)
        path.write_text(text, "utf-8")
        path.chmod(0o600)
        return path

    def assert_refused(self, command, cause, **options):
        done = subprocess.run(command, capture_output=True, text=True, check=False,
                              timeout=support.CLI_SECONDS, **options)
        self.assertIn(done.returncode, (1, USAGE), done)
        self.assertRegex(done.stderr, cause)

    def start_collector(self, node, config):
        running = collector.Collector(f"{self.root}/spool", node.grpc, "--config", str(config),
                                      "--open", "shop")
        self.addCleanup(running.kill)
        return running

    def assert_stores(self, running, node):
        self.assertEqual(running.post({"n": 1}).status, 200)
        self.assertEqual([event["n"] for event in collector.await_events(node, 1)], [1])
        self.assertEqual(running.stop(), 0, running.log())

    def test_an_unknown_flag_is_named(self):
        for program in (programs.DAEMON, programs.COLLECTOR, programs.CLI):
            self.assert_refused([program, "--no-such-flag"], "--no-such-flag")

    def test_a_typo_in_a_configuration_is_named(self):
        path = self.file("typo.toml", f"\n\n{TYPO}")
        for command in ([programs.DAEMON, "--config", path, "--check-config"],
                        [programs.COLLECTOR, "--config", path, "config", "check"],
                        [programs.CLI, "--endpoint", self.start().grpc, "tenant", "create", "shop",
                         "--file", path]):
            self.assert_refused(command, r"(line |toml:)3\b")

    def test_a_collector_runs_on_after_a_typo_in_its_configuration(self):
        node, config = self.start(), self.file("collector.toml", "[tenants.shop]\n")
        running = self.start_collector(node, config)
        self.file("collector.toml", f"[tenants.shop]\n{TYPO}")
        self.wait_until(lambda: "line 2" in running.log() or running.process.poll(), running.log)
        self.assert_stores(running, node)

    def test_a_node_and_a_collector_run_on_with_a_malformed_tenant(self):
        node = self.start()
        tenant = field(1, b"typo") + field(2, TYPO.encode())
        with grpc.insecure_channel(node.grpc, [("grpc.enable_http_proxy", 0)]) as channel:
            channel.unary_unary("/carillon.v1.ClusterService/SetTenant")(field(1, tenant))
        with node.client() as client:
            self.assertEqual([one["name"] for one in client.get("/v1/tenants").json()], ["typo"])
        node.output("bucket", "create", "unused")
        node.output("bucket", "remove", "unused", "--yes")  # looks for its tenants
        running = self.start_collector(node, self.file("collector.toml", ""))
        self.wait_until(lambda: "typo" in running.log() or running.process.poll(), running.log)
        self.assert_stores(running, node)

    def test_a_collector_runs_without_malformed_rules_of_user_agents(self):
        node, rules = self.start(), self.file("regexes.yaml", "user_agent_parsers: [{regex: '\n")
        running = self.start_collector(node, self.file(
            "collector.toml", f"user_agent_rules = '{rules}'\n[tenants.shop]\nuser_agent = true\n"))
        self.assertIn(str(rules), running.log())
        self.assert_stores(running, node)

    def test_a_malformed_profile_is_named(self):
        profile = self.file("profile.json", '{"endpoints": [7')
        self.assert_refused([programs.CLI, "ring", "status"], profile.name,
                            env={"CARILLON_PROFILE": profile})


if __name__ == "__main__":
    support.main()
