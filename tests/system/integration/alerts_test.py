"""The alerts that we suggest for Prometheus ask for metrics that there are, and verbs that run."""

import json
import os
import re
import shutil
import subprocess
import unittest

from harness import collector, problem_kinds, support

RULES = os.path.join(support.REPOSITORY, "docs/examples", "prometheus", "carillon.rules.yml")
PROMTOOL = shutil.which("promtool", path=support.PEERS + os.pathsep + os.environ["PATH"])

# What a member that dies after ten minutes does to the metrics of the two others, and which alerts
# that makes when.
TRIAL = """
rule_files: [RULES]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - series: 'carillon_problems{kind="away", severity="warning", node="n3", instance="n1"}'
        values: '_x10 1x30'
      - series: 'carillon_problems{kind="away", severity="warning", node="n3", instance="n2"}'
        values: '_x10 1x30'
      - series: 'carillon_problems{kind="moves", severity="info", instance="n1"}'
        values: '1x40'
      - series: 'carillon_slow_requests_total{instance="n1"}'
        values: '0x9 0+60x30'
      - series: 'carillon_problems{kind="disk_full", severity="critical", node="n2", instance="n1"}'
        values: '_x10 1x30'
      - series: 'carillon_disk_free_bytes{directory="/data", instance="n1"}'
        values: '100000-40x100'
      - series: 'carillon_disk_reserved_bytes{directory="/data", instance="n1"}'
        values: '5000x100'
      - series: 'carillon_certificate_expiry_timestamp_seconds{certificate="node", instance="n1"}'
        values: '1210800x40'
      - series: 'process_open_fds{job="other"}'
        values: '99x40'
      - series: 'process_max_fds{job="other"}'
        values: '100x40'
      - series: 'up{job="carillon", instance="n1"}'
        values: '1x9 0x30'
      - series: 'carillon_silent_collector_seconds{collector="edge1:7490", instance="n1"}'
        values: '_x10 50+60x30'
      - series: 'carillon_problems{kind="collector_silent", severity="warning", instance="n1"}'
        values: '_x10 1x30'
      - series: 'carillon_collector_ring_reachable{instance="edge1:7491"}'
        values: '0x40'
      - series: 'carillon_problems{kind="source_unreadable", severity="warning", instance="n1"}'
        values: '_x10 1x30'
      - series: 'carillon_collector_source_errors{instance="web1:7491"}'
        values: '1x40'
    alert_rule_test:
      - {eval_time: 9m, alertname: CarillonCollectorSilent}
      - eval_time: 20m
        alertname: CarillonCollectorSilent
        exp_alerts:
          - exp_labels: {severity: page, collector: "edge1:7490"}
            exp_annotations:
              summary: "edge1:7490 has stopped reporting; its events may not arrive"
              next: "Start it, or carillon collector forget edge1:7490"
      - eval_time: 9m
        alertname: CarillonSourceUnreadable
        exp_alerts:
          - exp_labels: {severity: ticket, instance: "web1:7491"}
            exp_annotations:
              summary: "The agent web1:7491 cannot read a source"
              next: "The agent's log has the reason"
      - {eval_time: 20m, alertname: CarillonSourceUnreadable}
      - eval_time: 9m
        alertname: CarillonCollectorAlone
        exp_alerts:
          - exp_labels: {severity: page, instance: "edge1:7491"}
            exp_annotations:
              summary: "edge1:7491 cannot reach any node; it keeps events in its spool"
              next: "carillon ring status"
      - {eval_time: 20m, alertname: CarillonCollectorAlone}
      - eval_time: 40m
        alertname: CarillonProblem
        exp_alerts:
          - exp_labels: {severity: ticket, kind: source_unreadable}
            exp_annotations:
              summary: "The cluster needs attention: source_unreadable "
              next: "carillon ring status"
      - {eval_time: 9m, alertname: CarillonCriticalProblem}
      - eval_time: 20m
        alertname: CarillonCriticalProblem
        exp_alerts:
          - exp_labels: {severity: page, kind: disk_full, node: n2}
            exp_annotations:
              summary: "Reads or writes fail: disk_full n2"
              next: "carillon ring status"
      - eval_time: 90m
        alertname: CarillonDiskFillsUp
        exp_alerts:
          - exp_labels: {severity: ticket, directory: /data, instance: n1}
            exp_annotations:
              summary: "At this rate /data of n1 is full in two days"
              next: "Check the ttls with carillon bucket list, or add a node"
      - {eval_time: 19m, alertname: CarillonCertificateExpires}
      - eval_time: 21m
        alertname: CarillonCertificateExpires
        exp_alerts:
          - exp_labels: {severity: page, certificate: node, instance: n1}
            exp_annotations:
              summary: "The node certificate of n1 expires within 14 days"
              next: "Renew it as docs/operating/USERS.md describes"
      - {eval_time: 20m, alertname: CarillonConnectionsFull}
      - {eval_time: 9m, alertname: CarillonAllNodesDown}
      - eval_time: 20m
        alertname: CarillonAllNodesDown
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations:
              summary: "Prometheus reaches no node, so no other alert about nodes can fire"
              next: "carillon ring status"
      - {eval_time: 14m, alertname: CarillonUrgentProblem}
      - eval_time: 20m
        alertname: CarillonUrgentProblem
        exp_alerts:
          - exp_labels: {severity: page, kind: away, node: n3}
            exp_annotations:
              summary: "Redundancy is reduced: away n3"
              next: "carillon ring status"
      - {eval_time: 20m, alertname: CarillonMovesForLong}
      - eval_time: 30m
        alertname: CarillonRequestsSlow
        exp_alerts:
          - exp_labels: {severity: ticket, instance: n1}
            exp_annotations:
              summary: "n1 answers requests slowly; its log says what they wait for"
              next: "carillon top"
"""


class AlertsTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        with open(RULES, encoding="utf-8") as file:
            self.rules = file.read()

    def test_every_metric_is_there(self):
        node = self.start()
        taker = collector.Collector(os.path.join(self.root, "spool"), node.grpc, "--open", "demo",
                                    "--archive", os.path.join(self.root, "files"))
        self.addCleanup(taker.kill)
        there = ""
        for one in (node, taker):
            with one.client() as client:
                there += client.get("/metrics").body.decode()
        asked = set(re.findall(r"\b(?:carillon|process)_[a-z_]+", self.rules))
        self.assertGreater(len(asked), 10, "metrics in the rules")
        told = set(re.findall(r"^# TYPE (\S+)", there, re.MULTILINE))
        self.assertEqual(asked - told, set())

    def test_every_verb_is_there(self):
        verbs = re.findall(r"carillon ((?:ring|bucket|segment|tenant) [a-z]+)", self.rules)
        for verb in set(verbs):
            self.assert_done(support.run_cli(*verb.split(), "--help"))

    @unittest.skipUnless(PROMTOOL, "no promtool: tests/system/install_peers")
    def test_prometheus_takes_them_and_they_go_off(self):
        subprocess.run([PROMTOOL, "check", "rules", RULES], check=True)
        trial = os.path.join(self.root, "trial.yml")
        with open(trial, "w", encoding="utf-8") as file:
            file.write(TRIAL.replace("RULES", RULES))
        subprocess.run([PROMTOOL, "test", "rules", trial], check=True)

    @unittest.skipUnless(PROMTOOL, "no promtool: tests/system/install_peers")
    def test_each_problem_raises_one_page_or_ticket(self):
        kinds = [kind for kind in problem_kinds.read()
                 if kind.severity != "info" and kind.name != "collector_silent"]  # see TRIAL
        series = [{"series": f'carillon_problems{{kind="{kind.name}", severity="{kind.severity}"}}',
                   "values": "1x40"} for kind in kinds]
        counts = {"expr": 'count by (kind) (ALERTS{alertstate="firing", kind!="", '
                          'severity=~"page|ticket"})',
                  "eval_time": "40m",
                  "exp_samples": [{"labels": f'{{kind="{kind.name}"}}', "value": 1}
                                  for kind in kinds]}
        trial = os.path.join(self.root, "trial.yml")
        with open(trial, "w", encoding="utf-8") as file:
            json.dump({"rule_files": [RULES], "tests": [
                {"interval": "1m", "input_series": series, "promql_expr_test": [counts]}]}, file)
        subprocess.run([PROMTOOL, "test", "rules", trial], check=True)

    def test_the_rules_name_only_known_problems(self):
        named = re.findall(r'\bkind[=!~]+"([a-z_|]+)"', self.rules)
        self.assertLessEqual(set("|".join(named).split("|")),
                             {kind.name for kind in problem_kinds.read()})


if __name__ == "__main__":
    support.main()
