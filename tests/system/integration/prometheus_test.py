"""A real Prometheus scrapes a ring as the manual describes, and evaluates the rules and panels."""

import json
import math
import os
import pathlib
import re
import shutil
import unittest
import urllib.parse

from alerts_test import RULES
from harness import collector, http_client, process, support
from readme_test import blocks

DASHBOARD = os.path.join(os.path.dirname(RULES), "carillon.grafana.json")
PROMETHEUS = shutil.which("prometheus", path=support.PEERS + os.pathsep + os.environ["PATH"])
EACH_SECOND = "global: {scrape_interval: 1s, evaluation_interval: 1s}\n"
GRAFANA_VARIABLES = {"$job": "carillon", "$__rate_interval": "1m"}
VIEW = "SELECT date_trunc('second', time) AS t, count(*) AS n FROM events GROUP BY t"


@unittest.skipUnless(PROMETHEUS, "no prometheus: tests/system/install_peers")
class PrometheusTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.certs = pathlib.Path(self.root, "certs")
        self.addresses = [support.free_address() for _ in range(3)]
        self.prometheus = support.free_address()

    def issue(self, *arguments):
        self.assert_done(support.run_cli("certs", *arguments, "--dir", self.certs))

    def as_admin(self, *arguments, **options):
        return self.assert_done(support.run_cli(
            "--certs", self.certs / "user-admin", *arguments, endpoint=self.addresses[0],
            **options)).stdout

    def token_file(self, user, *permissions):
        self.as_admin("user", "create", user, "--no-password", *permissions)
        path = pathlib.Path(self.root, f"{user}.token")
        path.touch(mode=0o600)
        path.write_bytes(self.as_admin("user", "token", user))
        return path

    def start_nodes(self):
        """The certificate of node3 expires soon, so that the panels have a problem to show."""
        self.issue("init")
        config = (support.SMALL_SEGMENTS +
                  f"partitions = 8\nexpected_nodes = 3\njoin = {json.dumps(self.addresses)}\n")
        nodes = []
        for name, days, address in zip(("node1", "node2", "node3"), (99, 99, 7), self.addresses):
            self.issue("node", name, "--host", "127.0.0.1", "--days", days)
            nodes.append(self.start(os.path.join(self.root, name), config, False, address,
                                    arguments=["--name", name, "--certs", self.certs / name]))
        for node in nodes:
            node.await_ready()
        self.as_admin("ring", "resize", 3, "--grow-only", "--for", "2m")
        self.as_admin("user", "create", "admin", stdin=b"a password of the admin\n")
        return nodes

    def start_collector(self):
        self.issue("collector", "edge1", "--host", "127.0.0.1")
        config = pathlib.Path(self.root, "collector.toml")
        config.write_text(f"certs = '{self.certs / 'collector-edge1'}'\n"
                          f"token_file = '{self.token_file('collector', '--write', '*')}'\n"
                          "admin = '127.0.0.1:0'\nopen = 'acme'\nlateness_ms = 0\n", "utf-8")
        edge = collector.Collector(os.path.join(self.root, "spool"), self.addresses[0],
                                   "--config", config)
        self.addCleanup(edge.kill)
        return edge

    def start_prometheus(self, nodes, edge):
        """Changes only the paths, the targets, and the intervals of the manual's configuration."""
        text, = blocks("docs/operating/MONITORING.md", "yaml", "scrape_configs")
        shutil.copy(RULES, self.root)
        shutil.copy(self.certs / "ca.crt", os.path.join(self.root, "carillon-ca.crt"))
        shutil.copy(self.token_file("prometheus", "--read", "events"),
                    os.path.join(self.root, "carillon.token"))
        targets = iter(([node.http for node in nodes], [edge.addresses["admin"]]))
        text = re.sub(r"(?<=targets: )\[.*\]", lambda _: json.dumps(next(targets)), text)
        config = pathlib.Path(self.root, "prometheus.yml")
        config.write_text(EACH_SECOND + text.replace("/etc/prometheus", self.root), "utf-8")
        server = process.Process(
            [PROMETHEUS, f"--config.file={config}", f"--storage.tsdb.path={self.root}/tsdb",
             f"--web.listen-address={self.prometheus}"], os.path.join(self.root, "prometheus.log"))
        self.addCleanup(server.kill)
        self.wait_until(lambda: "Server is ready" in server.log(), server.log)

    def ask(self, path, **parameters):
        with http_client.HttpClient(http_client.connect(self.prometheus)) as client:
            answer = client.get(f"/api/v1/{path}?{urllib.parse.urlencode(parameters)}")
        self.assertEqual(answer.status, 200, f"{parameters}: {answer}")
        return answer.json()["data"]

    def evaluate(self, query):
        """Returns the labels and the value of each series that has a number."""
        for name, value in GRAFANA_VARIABLES.items():
            query = query.replace(name, value)
        series = [(one["metric"], float(one["value"][1]))
                  for one in self.ask("query", query=query)["result"]]
        return [(labels, value) for labels, value in series if math.isfinite(value)]

    def check_panels(self, edge):
        with open(DASHBOARD, encoding="utf-8") as file:
            targets = [(panel["title"], target) for panel in json.load(file)["panels"]
                       for target in panel["targets"]]

        def empty_panels():
            self.assertEqual(edge.post({"type": "WEB"}).status, 200)  # a rate needs requests
            return [title for title, target in targets if not self.evaluate(target["expr"])]

        self.assertEqual(support.poll(empty_panels, lambda titles: not titles), [])
        series = {title: self.evaluate(target["expr"]) for title, target in targets}
        for title, target in targets:
            in_legend = set(re.findall(r"{{(\w+)}}", target.get("legendFormat", "")))
            found = {name for labels, _ in series[title] for name in labels}
            self.assertLessEqual(in_legend, found, title)
        self.assertEqual(series["Nodes that respond"], [({}, 3)])
        methods = {labels["method"] for labels, _ in series["Request duration, 99th percentile"]}
        self.assertEqual([name for name in methods if name.endswith("Request")], [], "of peers")

    def check_rules(self):
        def outcome():
            rules = [rule for group in self.ask("rules")["groups"] for rule in group["rules"]]
            return ({rule["health"] for rule in rules},
                    {rule["name"] for rule in rules if rule["state"] == "firing"})

        wanted = ({"ok"}, {"CarillonCertificateExpires"})
        self.assertEqual(support.poll(outcome, lambda found: found == wanted), wanted)

    def test_the_manuals_jobs_fill_every_panel(self):
        nodes = self.start_nodes()
        edge = self.start_collector()
        self.start_prometheus(nodes, edge)
        self.as_admin("view", "create", "counts", VIEW)
        self.as_admin("backup", os.path.join(self.root, "backup"), "--once", "--max-lag", "25h")
        self.wait_until(lambda: [up for _, up in self.evaluate("up")] == [1] * 4,
                        lambda: f"all targets are up: {self.ask('targets')}")
        self.check_panels(edge)
        self.check_rules()


if __name__ == "__main__":
    support.main()
