"""Notes what users' programs see in normal situations: `behaviour_tours.py TOUR OUTPUT`.

A tour runs the programs in CARILLON_BIN, and writes a JSON object with a string for each
observation. behaviour_test.py compares those of two versions.
"""

import json
import os
import pathlib
import re
import sys
import time
import unittest

from harness import collector, hook_program, problem_kinds, small_disk, support
from harness.copying_consumer import CopyingConsumer
from harness.node import commit_ring
from integration.sql_analyses_test import ask

CONFIG = support.SMALL_SEGMENTS + "partitions = 8\n"
HOUR = 3600
MINUTES = "SELECT date_trunc('minute', time) AS t, count(*) AS n FROM events GROUP BY t"
CORRECT_QUERIES = (
    *(f"SELECT count(*) FROM {table} WHERE time > '-1d'"
      for table in ("events", "web", "shop", "bucket.shop", "empty")),
    *(f"SELECT sum(n) FROM {view} WHERE t > '-1d'" for view in ("minutes", "api", "bucket.api")),
    *(f"SELECT count(*) FROM events WHERE time > '-1d' AND {condition}" for condition in (
        "_level = 'error'", "_level IN ('error', 'fatal')", "_level NOT IN ('trace', 'debug')",
        "_level IN ('warn', 'warning')", "(_level = 'error' OR _level = 'fatal')",
        "_level ILIKE 'ERR%'", "_level ~ 'error|fatal'", "level = 'FATAL'", "_http_status >= 500",
        "coupon IS NULL", "type = 'web'", "event::text ILIKE '%declined%'", "tags ? 'vip'",
        "type IN ('web', 'webs')", "n IN (SELECT n FROM web WHERE time > '-1d')")),
    *(f"SELECT {columns} FROM events WHERE time > '-1d' GROUP BY 1" for columns in (
        "_level, avg(_duration_ms)", "coupon, count(DISTINCT n)", "type, last(_message)",
        "date_bin('5 min', time), sum(n) / 1000.0", "status, rank() OVER (ORDER BY count(*))")),
    "SELECT * FROM events WHERE time > '-1d' ORDER BY time DESC LIMIT 5",
    "SELECT count(*) FROM web w JOIN web v ON w.n = v.n WHERE w.time > '-1d' AND v.time > '-1d'",
)


def load(node, events, bucket="events"):
    node.output("--bucket", bucket, "load", "-", stdin="\n".join(map(json.dumps, events)).encode())


def log_lines(age):
    return [{"timestamp": int(time.time()) - age, "type": ("web", "api", "shop")[n % 3], "n": n,
             "level": ("info", "WARN", "error", "FATAL")[n % 4], "message": "card declined",
             "status": 200 if n % 5 else 503, "duration_ms": n, "tags": ["vip"],
             **({} if n % 7 else {"coupon": "spring"})} for n in range(60)]


class Tour(support.NodeTest):
    def __init__(self):
        super().__init__("visit")
        self.seen = {}

    def note_status(self, node, state):
        """A problem that ends within seconds, as after a start, does not count."""
        done = support.poll(lambda: node.cli("ring", "status"),
                            lambda one: b"all is well" in one.stdout, 15)
        last = re.sub(r"\S*\d\S*", "N", done.stdout.decode().splitlines()[-1])
        self.seen[f"{state}: exit code"] = str(done.returncode)
        self.seen[f"{state}: summary"] = problem_kinds.summary_in(done.stdout) or "none"
        self.seen[f"{state}: last line"] = last


class Cluster(Tour):
    def visit(self):
        nodes = self.start_ring(1, CONFIG)
        node = nodes[0]
        self.note_status(node, "a new node")
        self.add_member(nodes, CONFIG)
        self.add_member(nodes, CONFIG)
        self.note_status(node, "nodes before their first plan")
        commit_ring(nodes)
        load(node, log_lines(3 * HOUR))
        self.note_status(node, "three nodes with events")
        program = hook_program.Program()
        self.addCleanup(program.stop)
        node.output("hook", "create", "program", program.url)
        load(node, log_lines(0))
        self.wait_until(lambda: program.events, "the hook delivers")
        self.note_status(node, "a hook")
        for state, *command in (
                ("a view", "view", "create", "minutes", MINUTES),
                ("a group without consumers", "group", "create", "idle", "--from", "-1m"),
                ("an alert", "alert", "create", "any",
                 "SELECT count(*) FROM events WHERE time > '-1h'"),
                ("a finished backup", "backup", f"{self.root}/backup", "--once"),
                ("a deletion", "delete", "--from", "-1d", "--to", "now", "--where", "n = 5",
                 "--yes"),
                ("a shortened ttl", "bucket", "set", "events", "--ttl", "2h", "--yes")):
            node.output(*command)
            time.sleep(3)  # the nodes look for problems every two seconds
            self.note_status(node, state)
        sender = collector.Collector(f"{self.root}/spool", node.grpc, "--open", "demo")
        self.addCleanup(sender.kill)
        sender.post([{"type": "posted"}])
        collector.await_events(node, 1, type_="posted")
        self.note_status(node, "a collector")
        self.stop(sender)
        self.note_status(node, "a stopped collector")
        self.stop(nodes[2])
        self.note_status(self.start(nodes[2].directory, CONFIG, arguments=["--name", "node3"]),
                         "a restarted node")


class SlowConsumer(Tour):
    def visit(self):
        node = self.start(config=CONFIG)
        load(node, log_lines(5))
        began = pathlib.Path(self.root, "began")
        self.spawn(support.CLI, "--endpoint", node.grpc, "consume", "warehouse", "--from", "-1m",
                   "--exec", f"cat >{began}; while [ -e {began} ]; do sleep 1; done")
        self.wait_until(began.exists, "the consumer has a batch")
        time.sleep(30)
        self.note_status(node, "a slow consumer")


class FullColumns(Tour):
    def visit(self):
        node = self.start(small_disk.mount(self, self.directory, 96 << 20),
                          CONFIG + "columns_percent = 1\n")
        first = (int(time.time()) // HOUR - 8) * HOUR
        load(node, ({"timestamp": first + n // 100 * 600, "id": self.random.randbytes(500).hex()}
                    for n in range(3600)))

        def is_built():
            with node.client() as client:
                return (client.metric("carillon_column_bytes") > 0 and
                        client.metric("carillon_column_lag_seconds") == 0)

        for _ in range(2):  # the node may not have found all hours yet
            self.wait_until(is_built, "the node builds column files", 120)
            time.sleep(5)
        hours = re.findall(r"events-\d+", " ".join(os.listdir(f"{node.directory}/columns")))
        self.assertLess(len(set(hours)), 6, "some hours have no room")
        self.note_status(node, "column files at their limit")


class Batches(Tour):
    def visit(self):
        consumer = CopyingConsumer(self, self.start(config=CONFIG))
        consumer.write(4)
        consumer.start()
        self.seen["order of a backlog"] = str(consumer.await_order())
        for name, versions in (("a busy", 5), ("a quiet", 1)):
            before = consumer.versions
            consumer.play_outage(versions)
            self.seen[f"order after {name} outage"] = str(
                [version - before for version in consumer.await_order()[before:]])


class Warnings(Tour):
    def visit(self):
        node = self.start(config=CONFIG)
        load(node, log_lines(60))
        for bucket in ("shop", "empty"):
            node.output("bucket", "create", bucket)
        load(node, log_lines(60), "shop")
        for view in ("minutes", "api"):
            node.output("view", "create", view, MINUTES)
        for sql in CORRECT_QUERIES:
            answer = ask(node, sql)
            self.assertEqual(answer.status, 200, (sql, answer))
            self.seen[sql] = "a warning" if answer.json()["warnings"] else "no warning"


if __name__ == "__main__":
    tour = globals()[sys.argv[1]]()
    if not unittest.TextTestRunner().run(tour).wasSuccessful():
        sys.exit(1)
    pathlib.Path(sys.argv[2]).write_text(json.dumps(tour.seen), "utf-8")
