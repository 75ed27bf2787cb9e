"""Column files of a node: the same answers as from events, also when events come late, go, and when
the files are damaged or missing."""

import glob
import json
import os
import re
import shutil
import subprocess
import time

from harness import support

HOUR = 3600
QUESTIONS = [
    "SELECT page, count(*), avg(ms), max(ms) FROM events WHERE status >= 500 GROUP BY page",
    "SELECT date_bin('10 min', time) AS t, kind, count(DISTINCT page) FROM events GROUP BY t, kind",
    "SELECT page, n FROM events WHERE id = 'id-77' ORDER BY time, n",
    "SELECT event FROM events WHERE ms > 990 ORDER BY time DESC, n LIMIT 20",
    "SELECT count(*), sum(n) FROM events WHERE missing IS NULL AND page <> 'home'",
    "SELECT userid, count(*) FROM events GROUP BY userid",  # no second has both spellings
]


class ColumnsTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.first = int(time.time()) // HOUR * HOUR - 3 * HOUR
        self.path = f"{self.directory}/columns/events-{self.first // HOUR}.columns"
        self.node = None
        self.asked = 0

    def serve(self, percent):
        if self.node:
            self.stop(self.node)
        self.node = self.start(config=support.SMALL_SEGMENTS + f"columns_percent = {percent}\n")

    def load(self, numbers, seconds=HOUR):
        lines = [json.dumps({
            "timestamp": self.first + number % seconds, "type": "WEB", "n": number,
            "page": self.random.choice(["home", "search", "hotel"]), "id": f"id-{number}",
            "userId" if number % HOUR < HOUR // 2 else "userid": number % 7,
            "status": self.random.choice([200, 200, 404, 500]), "kind": number % 3,
            "ms": self.random.randrange(1_000_000) / 1000}) for number in numbers]
        self.assert_done(self.node.cli("load", "-", stdin="\n".join(lines).encode()))

    def query(self, sql):
        with self.node.client() as client:
            answer = client.request("POST", "/v1/query", body=json.dumps({"sql": sql}))
        self.assertEqual(answer.status, 200, answer)
        return answer.json()

    def ask(self):
        """The rows of all answers, sorted where the question does not. No question is asked twice
        in the same words: the node would know the answer."""
        answers = []
        self.asked += 1
        for sql in QUESTIONS:
            if "WHERE" not in sql:
                sql = sql.replace("FROM events", "FROM events WHERE true")
            sql = sql.replace("WHERE", f"WHERE epoch >= {self.first} AND n > -{self.asked} AND")
            rows = self.query(sql)["rows"]
            answers.append(rows if "ORDER BY" in sql else sorted(rows))
        return answers

    def stamp(self):
        """Another one for each file, and after each change; None: there is no file."""
        try:
            return os.stat(self.path).st_ctime_ns
        except FileNotFoundError:
            return None

    def await_new_file(self, stamp=None):
        self.wait_until(lambda: self.stamp() not in (None, stamp), "a new file is made", 120)
        return self.stamp()

    def test_answers_are_those_of_the_events(self):
        self.serve(0)
        self.load(range(20_000))
        from_events = self.ask()
        self.assertEqual(len(from_events[2]), 1)
        self.assertIsNone(self.stamp())
        self.serve(10)
        stamp = self.await_new_file()
        self.assertEqual(self.ask(), from_events)

        # What comes late and what is deleted counts at once.
        self.load(range(20_000, 20_100))
        self.assert_done(self.node.cli("delete", "--from", self.first, "--to", self.first + 60,
                                       "--yes"))
        changed = self.ask()
        self.assertNotEqual(changed, from_events)
        # What was deleted is soon gone from the disk, too.
        self.await_new_file(stamp)
        self.assertEqual(self.ask(), changed)
        self.serve(0)
        self.wait_until(lambda: not self.stamp(), "the file is removed", 120)
        self.assertEqual(self.ask(), changed)

    def test_the_current_hour_gets_columns_while_it_grows(self):
        def reads_columns():
            self.asked += 1
            answer = self.query(f"SELECT count(*), sum(n) FROM events WHERE epoch >= {self.first} "
                                f"AND n > -{self.asked}")
            self.assertEqual(answer["rows"], [[count, sum(range(count))]])
            return answer["read"]["value_bytes"] < chunk_bytes / 4

        self.live_at(self.first + HOUR - 600)
        self.serve(10)
        count = 0
        for _ in range(2):
            self.load(range(count, count + 10_000), seconds=100)
            count += 10_000
            chunk_bytes = self.query(f"SELECT max(event) FROM events WHERE epoch >= {self.first} "
                                     f"AND n > -{count}")["read"]["value_bytes"]
            self.wait_until(reads_columns, "the new events are in columns", 200)

    def load_events(self, events):
        lines = "\n".join(json.dumps(event) for event in events)
        self.assert_done(self.node.cli("load", "-", stdin=lines.encode()))

    def fresh(self, sql):
        """`sql` with a condition for {} that no cached result answers."""
        self.asked += 1
        return sql.format(f"epoch >= {self.first} AND n > -{self.asked}")

    def plan(self, sql):
        return "\n".join(row[0] for row in self.query("EXPLAIN ANALYZE " + self.fresh(sql))["rows"])

    def test_types_with_fields_of_their_own_all_get_columns(self):
        self.serve(10)
        self.load_events({"timestamp": self.first + second, "type": f"T{kind}", "n": kind,
                          "trace": f"{self.random.getrandbits(16000):x}",
                          **{f"field_{kind}_{n}": second for n in range(100)}}
                         for second in range(10) for kind in range(60))
        sql = "SELECT count(*), sum(n), sum(field_0_0), sum(field_59_99) FROM events WHERE {}"
        # An hour is listed if one of its chunks is in no block.
        self.wait_until(lambda: "1 hours come from column files" in self.plan(sql),
                        "all chunks have columns", 120)
        answer = self.query(self.fresh(sql))
        self.assertEqual(answer["rows"], [[600, 10 * sum(range(60)), 45, 45]])
        # In blocks that mix all types, the names of the fields alone take more.
        self.assertLess(answer["read"]["value_bytes"], 100_000)

    def load_urls(self, urls):
        """Each event repeats its URL so often that the largest field gets no column unasked."""
        self.load_events({"timestamp": self.first + n % 50, "type": "A", "n": n,
                          "request": {"url": url}, **{f"copy{i}": url[40:] for i in range(4)}}
                         for n, url in enumerate(urls))

    def test_a_large_field_gets_a_column_when_queries_use_it(self):
        urls = [f"{self.random.getrandbits(800):x}" for _ in range(5000)]
        self.serve(10)
        self.load_urls(urls)
        stamp = self.await_new_file()
        sql = "SELECT min(request.url), sum(length(request.url)) FROM events WHERE {}"
        rows = [[min(urls), sum(map(len, urls))]]
        self.assertIn("fields without a column: request.url", self.plan(sql))
        self.assertEqual(self.query(self.fresh(sql))["rows"], rows)
        self.await_new_file(stamp)
        self.serve(10)
        self.assertNotIn("without a column", self.plan(sql))
        self.assertEqual(self.query(self.fresh(sql))["rows"], rows)

        # After a restart, the first file of another hour has the column, too.
        self.serve(10)
        self.first += HOUR
        self.path = f"{self.directory}/columns/events-{self.first // HOUR}.columns"
        self.load_urls(urls)
        self.await_new_file()
        self.assertNotIn("without a column", self.plan(sql))
        self.assertEqual(self.query(self.fresh(sql))["rows"], rows)

    def files_with(self, word):
        """The files in the directory of columns that have `word`, also in a zstd frame."""
        found = []
        for path in glob.glob(f"{self.directory}/columns/*"):
            try:
                with open(path, "rb") as file:
                    content = file.read()
            except FileNotFoundError:
                continue
            # zstd prints the first frame before it fails at the bytes that follow.
            texts = [subprocess.run(["zstd", "-dcq"], input=content[frame.start():], check=False,
                                    capture_output=True).stdout
                     for frame in re.finditer(rb"\x28\xb5\x2f\xfd", content)]
            found += [path] if any(word in text for text in [content, *texts]) else []
        return found

    def test_a_file_has_the_values_of_events_until_they_are_deleted_or_expire(self):
        self.serve(10)
        lines = "\n".join(json.dumps(
            {"timestamp": self.first + n, "type": "A", "n": n, "padding": "lorem ipsum " * 5,
             "who": "mallory" if n == 77 else "alice"}, separators=(",", ":")) for n in range(100))
        self.assert_done(self.node.cli("load", "-", stdin=lines.encode()))
        search = "SELECT n FROM events WHERE {} AND strpos(event::text, 'mallory') > 0"
        self.wait_until(lambda: "1 hours come from column files" in self.plan(search),
                        "the hour has its file", 120)
        answer = self.query(self.fresh(search))
        self.assertEqual(answer["rows"], [[77]])
        self.assertEqual(self.files_with(b"mallory"), [self.path])
        self.assertEqual(self.files_with(b'"who":"mallory"'), [], "no copy of the event's text")

        self.assert_done(self.node.cli("delete", "--from", self.first, "--to", self.first + HOUR,
                                       "--where", "who = 'mallory'", "--yes"))
        self.assertEqual(self.query(self.fresh(search))["rows"], [])
        self.wait_until(lambda: not self.files_with(b"mallory"), "no file has the text", 60)
        self.wait_until(lambda: self.files_with(b"alice"), "the others have a file again", 120)
        self.assertEqual(self.files_with(b"mallory"), [])

        self.assert_done(self.node.cli("bucket", "set", "events", "--ttl", "2h", "--yes"))
        self.wait_until(lambda: not self.files_with(b"alice"), "no file has expired text", 60)

    def test_presence_and_elements_come_from_columns(self):
        self.serve(10)
        self.load_events({"timestamp": self.first + n % 20, "type": "A", "n": n, "tags": [n % 4],
                          "trace": f"{self.random.getrandbits(800):x}",
                          **({"error": {"kind": "timeout"}} if n % 4 == 0 else {})}
                         for n in range(2000))
        self.await_new_file()
        for condition in ("error IS NOT NULL", "event ? 'error'", "tags[0] = 3",
                          """event @> '{{"error":{{"kind":"timeout"}}}}'"""):
            answer = self.query(self.fresh("SELECT count(*) FROM events WHERE {} AND " + condition))
            self.assertEqual((answer["rows"], answer["warnings"]), ([[500]], []), condition)
            self.assertLess(answer["read"]["value_bytes"], 20_000, condition)

    def test_an_admin_pins_a_field_and_switches_columns_off(self):
        self.serve(10)
        for names in ("a,,b", "a.", "a.*", '"a"', "a[0]"):
            refused = self.node.cli("bucket", "set", "events", "--pinned-fields", names)
            self.assertEqual(refused.returncode, 1, names)
            self.assertIn(b"pinned_fields: want plain names", refused.stderr)
        self.assert_done(self.node.cli("bucket", "set", "events", "--pinned-fields", "request.url"))
        urls = [f"{self.random.getrandbits(800):x}" for _ in range(5000)]
        self.load_urls(urls)
        self.await_new_file()
        sql = "SELECT min(request.url) FROM events WHERE {}"
        self.assertNotIn("without a column", self.plan(sql))
        self.assert_done(self.node.cli("bucket", "set", "events", "--columns", "off"))
        self.wait_until(lambda: not self.stamp(), "the file is removed", 120)
        self.assertEqual(self.query(self.fresh(sql))["rows"], [[min(urls)]])
        self.serve(10)
        shown = json.loads(self.node.output("bucket", "show", "events", "--format", "json"))
        self.assertEqual((shown["columns"], shown["pinned_fields"]), (False, "request.url"))
        self.assertIn(b"columns: off\npinned fields: request.url\n",
                      self.node.output("bucket", "show", "events"))
        self.assert_done(self.node.cli("bucket", "set", "events", "--columns", "on"))
        self.await_new_file()

    def test_a_busy_bucket_is_not_parsed_until_a_field_is_in_use(self):
        def metric(name):
            with self.node.client() as client:
                return client.metric(name)

        def has_files(bucket):
            return glob.glob(f"{self.directory}/columns/{bucket}-*.columns")

        self.serve(10)
        line = json.dumps({"timestamp": self.first, "type": "WEB", "n": 1, "text": "a, " * 7000})
        for bucket in ("queried", "pinned"):
            self.assert_done(self.node.cli("bucket", "create", bucket))
            self.assert_done(self.node.cli("--bucket", bucket, "load", "-",
                                           stdin=f"{line}\n".encode() * 6500))
        self.load(range(1000))
        self.await_new_file()
        self.wait_until(lambda: metric("carillon_column_lag_seconds") == 0, "nothing lags", 120)
        self.assertEqual(has_files("queried") + has_files("pinned"), [])

        self.assertEqual(self.query(f"SELECT sum(n) FROM queried WHERE epoch >= {self.first}")
                         ["rows"], [[6500]])
        self.wait_until(lambda: has_files("queried"), "a query brings files", 120)
        self.assertEqual(has_files("pinned"), [])
        self.assert_done(self.node.cli("bucket", "set", "pinned", "--pinned-fields", "n"))
        self.wait_until(lambda: has_files("pinned"), "a pin brings files", 120)

    def test_an_hour_that_has_begun_to_expire_gets_no_file(self):
        self.serve(10)
        ttl = int(time.time()) - self.first - 60
        self.assert_done(self.node.cli("bucket", "set", "events", "--ttl", f"{ttl}s"))
        self.load(range(HOUR // 2, HOUR))
        # The newest hours come first, so the file of an older hour shows that the node has looked.
        self.assert_done(self.node.cli("bucket", "create", "older"))
        lines = "\n".join(json.dumps({"timestamp": self.first - n, "type": "A"})
                          for n in range(1, 2000))
        self.assert_done(self.node.cli("--bucket", "older", "load", "-", stdin=lines.encode()))
        older = f"{self.directory}/columns/older-{self.first // HOUR - 1}.columns"
        self.wait_until(lambda: os.path.exists(older), "the older hour has its file", 120)
        self.assertIsNone(self.stamp())

    def test_a_system_bucket_gets_no_file(self):
        self.serve(10)
        self.node.output("group", "create", "g")
        # The newest hours come first.
        for bucket, first in (("groups", self.first + HOUR), ("events", self.first)):
            lines = "\n".join(json.dumps({"timestamp": first + n, "type": "A"}) for n in range(200))
            self.node.output("--bucket", bucket, "load", "-", stdin=lines.encode())
        self.await_new_file()
        self.assertEqual(glob.glob(f"{self.directory}/columns/groups-*"), [])

    def test_lost_and_damaged_files_are_made_again(self):
        self.serve(10)
        self.load(range(20_000))
        stamp = self.await_new_file()
        answers = self.ask()
        for damage in (self.overwrite, self.cut, self.make_newer):
            with self.subTest(damage.__name__):
                damage()
                stamp = self.stamp()
                self.assertEqual(self.ask(), answers)
                stamp = self.await_new_file(stamp)
                self.assertEqual(self.ask(), answers)
        shutil.rmtree(os.path.dirname(self.path))
        self.assertEqual(self.ask(), answers)
        self.load([20_000])  # the node looks at its files after a write, and each minute
        self.await_new_file(stamp)

    def overwrite(self):
        with open(self.path, "r+b") as file:
            for offset in range(0, os.path.getsize(self.path) // 2, 512):
                file.seek(offset)
                file.write(b"damaged")

    def cut(self):
        os.truncate(self.path, os.path.getsize(self.path) // 3)

    def make_newer(self):
        """A file of another version, which a node meets when it starts."""
        self.stop(self.node)
        self.node = None
        with open(self.path, "r+b") as file:
            file.seek(-1, os.SEEK_END)
            file.write(b"9")
        self.serve(10)


if __name__ == "__main__":
    support.main()
