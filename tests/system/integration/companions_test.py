"""The examples of the page on hooks beside a real node, and a view's numbers in carbon."""

import http.server
import json
import os
import pickle
import shutil
import socket
import statistics
import struct
import subprocess
import sys
import threading
import time
import unittest

from harness import support

EXAMPLES = os.path.join(support.REPOSITORY, "docs/examples", "hooks")
CARBON = shutil.which("carbon-cache")
VIEW = "SELECT date_bin('1 s', time) AS t, page, count(*) AS n FROM events GROUP BY t, page"


def experiment_sql(name):
    path = os.path.join(support.REPOSITORY, "docs/examples", "experiment", f"{name}.sql")
    with open(path, encoding="utf-8") as file:
        return file.read()


class CompanionsTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.node = self.start()

    def cli(self, *arguments, **options):
        return self.assert_done(self.node.cli(*arguments, **options)).stdout.decode()

    def load(self, rows):
        lines = "".join(json.dumps({"timestamp": second, "type": kind, "page": "home/1"}) + "\n"
                        for second, kind, count in rows for _ in range(count))
        self.cli("load", "-", stdin=lines.encode())

    def check_anomalies(self, *command):
        port = support.free_port()
        self.spawn(*command, str(port))
        first = int(time.time()) - 70
        self.load([(first + i, "WEB", 5) for i in range(60)] + [(first + 60, "WEB", 60)])
        self.cli("hook", "create", "anomalies", f"http://127.0.0.1:{port}/", "--events",
                 "--store", "events:ANOMALY", "--since", "-2m")
        found = ("read", "--from", "-2m", "--type", "ANOMALY")
        self.wait_until(lambda: self.cli(*found), "the burst is found")
        one, = [json.loads(line) for line in self.cli(*found).splitlines()]
        self.assertEqual((one["timestamp"], one["of"], one["count"], one["usual"]),
                         (first + 60, "WEB", 60, 5))

    def test_anomalies_in_python(self):
        self.check_anomalies(sys.executable, os.path.join(EXAMPLES, "anomalies.py"))

    @unittest.skipUnless(shutil.which("perl"), "no Perl")
    def test_anomalies_in_perl(self):
        self.check_anomalies("perl", os.path.join(EXAMPLES, "anomalies.pl"))

    def test_a_webhook(self):
        got = []

        class Chat(http.server.BaseHTTPRequestHandler):
            def do_POST(self):  # noqa: N802 (named by http.server)
                got.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
                self.send_response(200 if len(got) > 1 else 503)
                self.end_headers()

            def log_message(self, *_):
                pass

        chat = http.server.HTTPServer(("127.0.0.1", 0), Chat)
        self.addCleanup(chat.server_close)
        self.addCleanup(chat.shutdown)
        threading.Thread(target=chat.serve_forever, daemon=True).start()
        port = support.free_port()
        self.spawn(sys.executable, os.path.join(EXAMPLES, "webhook.py"), str(port),
                   f"http://127.0.0.1:{chat.server_port}/", stderr=subprocess.DEVNULL)
        self.load([(int(time.time()) - 5, "ALARM", 1)])
        self.cli("hook", "create", "alarms", f"http://127.0.0.1:{port}/", "--events",
                 "--type", "ALARM", "--since", "-1m")
        self.wait_until(lambda: len(got) >= 2, "it comes again after a 503")
        self.assertIn("home/1", got[1]["text"])

    def test_an_experiment_over_days(self):
        """The report says what Python's statistics say of the same orders."""
        now = int(time.time())
        means = {("colour", "A"): 100, ("colour", "B"): 110, ("font", "A"): 50}
        prices = {group: [round(self.random.gauss(mean, 20), 2) for _ in range(500)]
                  for group, mean in means.items()}
        prices["font", "B"] = [price + 0.5 for price in prices["font", "A"]]
        self.cli("load", "-", stdin="".join(
            json.dumps({"timestamp": now - 3600 * (at % 100), "type": "ORDER", "price": price,
                        "experiment": experiment, "variant": variant}) + "\n"
            for (experiment, variant), some in prices.items()
            for at, price in enumerate(some)).encode())
        self.cli("view", "create", "orders", experiment_sql("view"))
        report = self.cli("sql", "--as", "ndjson", experiment_sql("report"))
        rows = [json.loads(line) for line in report.splitlines()]
        self.assertEqual([(row["experiment"], row["significant"]) for row in rows],
                         [("colour", True), ("font", False)])
        for row in rows:
            a, b = (prices[row["experiment"], variant] for variant in "AB")
            error = (statistics.variance(a) / len(a) + statistics.variance(b) / len(b)) ** 0.5
            self.assertAlmostEqual(row["difference"], statistics.mean(b) - statistics.mean(a))
            self.assertAlmostEqual(row["margin"], 1.96 * error)

    def test_a_view_shows_what_is_kept(self):
        hour = int(time.time()) // 3600 * 3600 - 3 * 3600
        self.load([(hour, "WEB", 3)])
        self.cli("view", "create", "pages", VIEW, "--since", hour, "--ttl", "30d")

        def shown():
            return json.loads(self.cli("--format", "json", "view", "show", "pages"))

        self.wait_until(lambda: shown()["kept"]["from"] == hour, "the oldest hour is kept")
        view = shown()
        kept = view.pop("kept")
        self.assertEqual(view, {"name": "pages", "sql": VIEW, "since": hour, "bucket": "events",
                                "ttl_seconds": 30 * 86400, "columns": ["t", "page", "n"]})
        self.assertEqual(kept["to"], hour + 3600 * kept["hours"])
        self.assertGreater(kept["bytes"], 0)
        self.assertRegex(self.cli("view", "show", "pages"), r"kept +1 hour from .* [01] days?")
        self.assertIn(b"carillon view list", self.node.cli("view", "show", "page").stderr)

    def test_a_view_whose_bucket_a_hook_uses_is_not_removed(self):
        self.cli("view", "create", "pages", VIEW)
        self.cli("hook", "create", "mine", f"http://127.0.0.1:{support.free_port()}/",
                 "--store", "pages:SEEN")
        self.assertIn(b"hook mine", self.node.cli("view", "remove", "pages", "--yes").stderr)
        self.cli("hook", "remove", "mine")
        self.assertIn(b"is a view", self.node.cli("bucket", "remove", "pages", "--yes").stderr)
        self.assertIn("removed view pages", self.cli("view", "remove", "pages", "--yes"))

    def test_numbers_go_to_graphite(self):
        """Lines and pickle say the same, each once."""
        first = int(time.time()) - 30
        self.load([(first, "WEB", 3), (first + 1, "WEB", 4)])
        self.cli("view", "create", "pages", VIEW)
        wanted = [("shop.home_1.n", (first, 3.0)), ("shop.home_1.n", (first + 1, 4.0))]
        for mode in ([], ["--pickle"]):
            with socket.create_server(("127.0.0.1", 0)) as carbon:
                address = f"127.0.0.1:{carbon.getsockname()[1]}"
                self.assertIn("sent 2 numbers", self.cli(
                    "graphite", "pages", address, "--names", "shop.{page}.{column}", "--once",
                    *mode))
                with carbon.accept()[0] as connection, connection.makefile("rb") as file:
                    data = file.read()
            if mode:
                self.assertEqual(struct.unpack(">I", data[:4])[0], len(data) - 4)
                points = pickle.loads(data[4:])
            else:
                points = [(path, (int(epoch), float(value))) for path, value, epoch in
                          (line.split() for line in data.decode().splitlines())]
            self.assertEqual(sorted(points), wanted)

    def sent_once(self, view, *options):
        with socket.create_server(("127.0.0.1", 0)) as carbon:
            self.cli("graphite", view, f"127.0.0.1:{carbon.getsockname()[1]}", "--once", *options)
            with carbon.accept()[0] as connection, connection.makefile() as file:
                return sorted(file.read().splitlines())

    def test_each_group_has_a_path_of_its_own(self):
        """Also by numbers and truths, with a null among its values, in a bin of a day."""
        now = int(time.time())
        day = now // 86400 * 86400
        events = [{"status": 200, "bot": True, "ms": 4}, {"status": 200, "bot": False},
                  {"status": 500, "bot": False, "ms": 6}]
        self.cli("load", "-", stdin="".join(
            json.dumps({"timestamp": now, "type": "WEB", **one}) + "\n" for one in events).encode())
        self.cli("view", "create", "days", "SELECT date_trunc('day', time) AS t, status, bot, "
                 "count(*) AS n, avg(ms) AS ms FROM events GROUP BY 1, 2, 3")
        self.assertEqual(self.sent_once("days"), [f"days.{one} {day}" for one in (
            "200.false.n 1", "200.true.ms 4", "200.true.n 1", "500.false.ms 6", "500.false.n 1")])
        self.cli("view", "create", "epochs", "SELECT epoch, count(*) FROM events GROUP BY 1")
        self.assertEqual(self.sent_once("epochs", "--names", "all"), [f"all 3 {now}"])
        for names, said in (("a.{status}.{column}", "lacks {bot}"),
                            ("{status}.{bot}", "lacks {column}"),
                            ("{status}.{bot}.{colum}.{column}", "no other braces")):
            refused = self.node.cli("graphite", "days", "127.0.0.1:1", "--names", names)
            self.assertIn(said, refused.stderr.decode())

    def test_numbers_that_share_a_path_are_told_of(self):
        now = int(time.time())
        self.cli("load", "-", stdin="".join(
            json.dumps({"timestamp": now, "type": "WEB", "page": page, "v": 2**63 - 1}) + "\n"
            for page in ("a.b", "a/b", "c", "c")).encode())
        self.cli("view", "create", "sums", "SELECT epoch, page, sum(v) FROM events GROUP BY 1, 2")
        with socket.create_server(("127.0.0.1", 0)) as carbon:
            done = self.node.cli("graphite", "sums", f"127.0.0.1:{carbon.getsockname()[1]}",
                                 "--once")
            self.assertIn(b"the path sums.a_b.sum", self.assert_done(done, 3).stderr)
            with carbon.accept()[0] as connection, connection.makefile() as file:
                self.assertEqual([(line.split()[0], float(line.split()[1])) for line in file],
                                 [("sums.a_b.sum", 2.0**63), ("sums.c.sum", 2.0**64)])

    def test_a_carbon_that_comes_back_gets_all_again(self):
        first = int(time.time()) - 30
        self.load([(first, "WEB", 3)])
        self.cli("view", "create", "pages", VIEW)
        with socket.create_server(("127.0.0.1", 0)) as carbon:
            carbon.settimeout(30)
            self.spawn(support.CLI, "--endpoint", self.node.grpc, "graphite", "pages",
                       f"127.0.0.1:{carbon.getsockname()[1]}")
            for _ in range(2):
                with carbon.accept()[0] as connection, connection.makefile() as file:
                    self.assertEqual(file.readline(), f"pages.home_1.n 3 {first}\n")

    @unittest.skipUnless(CARBON, "no carbon-cache")
    def test_a_real_carbon_keeps_them(self):
        config = os.path.join(self.root, "carbon.conf")
        port, pickles, query = support.free_port(), support.free_port(), support.free_port()
        with open(config, "w", encoding="utf-8") as file:
            file.write(f"""[cache]
STORAGE_DIR = {self.root}
LOCAL_DATA_DIR = {self.root}/whisper/
CONF_DIR = {self.root}
LOG_DIR = {self.root}
PID_DIR = {self.root}
USER =
MAX_CREATES_PER_MINUTE = inf
MAX_CACHE_SIZE = inf
MAX_UPDATES_PER_SECOND = 500
LINE_RECEIVER_INTERFACE = 127.0.0.1
LINE_RECEIVER_PORT = {port}
PICKLE_RECEIVER_INTERFACE = 127.0.0.1
PICKLE_RECEIVER_PORT = {pickles}
CACHE_QUERY_INTERFACE = 127.0.0.1
CACHE_QUERY_PORT = {query}
""")
        with open(os.path.join(self.root, "storage-schemas.conf"), "w", encoding="utf-8") as file:
            file.write("[all]\npattern = .*\nretentions = 1s:1h\n")
        self.spawn(CARBON, f"--config={config}", "--nodaemon", "start",
                   stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        first = int(time.time()) - 30
        self.load([(first, "WEB", 3)])
        self.cli("view", "create", "pages", VIEW)
        for name, at, mode in (("lines", port, []), ("pickled", pickles, ["--pickle"])):
            self.spawn(support.CLI, "--endpoint", self.node.grpc, "graphite", "pages",
                       f"127.0.0.1:{at}", "--names", name + ".{page}.{column}", *mode,
                       stderr=subprocess.DEVNULL)
            path = os.path.join(self.root, "whisper", name, "home_1", "n.wsp")
            self.wait_until(lambda file=path: os.path.exists(file), "carbon has made its file")


if __name__ == "__main__":
    support.main()
