"""When `carillon delete` has succeeded, no request, running export, or log has the person."""

import json
import pathlib
import re
import subprocess
import time

from harness import collector, debian_python, hook_program, support  # noqa: F401

import yaml
import zstandard

# The condition names her by an id, which the job keeps.
WHO = "visitor = 'u12345'"
ANN = {"visitor": "u12345", "email": "ann.meier@example.com", "street": "Lindenweg 12"}
HERS = re.compile(rb"ann\.meier|Lindenweg")
FIRST = int(time.time()) // 3600 * 3600 - 3 * 3600
ALL = ("--from", 0, "--to", "now+10m")


def visit(number, second):
    """Every fifth one is Ann's."""
    other = {"visitor": f"v{number}", "email": f"m{number * 7919}@example.org",
             "street": f"s{number * 104729}"}
    return {"timestamp": second, "type": "WEB", **(other if number % 5 else ANN), "n": number,
            "page": f"/p{number % 7}", "agent": "Mozilla/5.0 (X11; Linux x86_64) Firefox/140.0"}


def lines_of(events):
    return "".join(json.dumps(event) + "\n" for event in events).encode()


def unpacked(data):
    try:
        reader = zstandard.ZstdDecompressor().stream_reader(data, read_across_frames=True)
        return data + reader.read()
    except zstandard.ZstdError:
        return data


class DeletedPersonTest(support.NodeTest):
    def start_nodes(self, count):
        self.nodes = self.start_ring(count, support.SMALL_SEGMENTS + "slow_request_ms = 1\n")
        self.node = self.nodes[0]
        self.raw_keys = []

    def rows(self, sql):
        with self.node.client() as client:
            answer = client.request("POST", "/v1/query", json.dumps({"sql": sql}))
        self.assertEqual(answer.status, 200, answer)
        return sorted(answer.json()["rows"])

    def chunks(self, client, bucket):
        for keys in client.seconds(bucket=bucket).values():
            for key in keys:
                yield key, unpacked(client.get_chunk(key, bucket=bucket).body)

    def has_her(self, bucket):
        with self.node.client() as client:
            is_there = client.get(f"/v1/buckets/{bucket}").status == 200
            return is_there and any(HERS.search(value) for _, value in self.chunks(client, bucket))

    def responses(self):
        """Of each GET route without a name in its path, and of each chunk, for each bucket."""
        api = yaml.load(pathlib.Path(support.REPOSITORY, "docs/openapi.yaml").read_text(),
                        yaml.CSafeLoader)
        paths = [path for path, item in api["paths"].items() if "get" in item and "{" not in path]
        node = self.nodes[-1]
        with node.client() as client:
            for path in paths:
                yield path, client.get(path).body
            for bucket in node.output("names", "buckets").decode().split():
                yield bucket, client.get("/v1/events", bucket=bucket, from_=0).body
                yield bucket, node.cli("sql", f'SELECT * FROM "{bucket}" WHERE epoch >= 0').stdout
                yield from self.chunks(client, bucket)
        for node in self.nodes:
            with node.client() as client:
                for key in self.raw_keys:
                    yield key, unpacked(client.get_chunk(key).body)
            yield "the log", node.log().encode()

    def places_with_her(self):
        found = {place for place, body in self.responses() if HERS.search(body)}
        return found | self.files_with_her()

    def files_with_her(self):
        return {str(path) for path in pathlib.Path(self.root, "lake").rglob("events*.zst")
                if HERS.search(unpacked(path.read_bytes()))}

    def load(self, count):
        """Ten events in every fortieth second. Returns the numbers of the others."""
        events = [visit(number, FIRST + number // 10 * 40) for number in range(count)]
        self.node.output("load", "-", stdin=lines_of(events))
        return [[event["n"]] for event in events if event["email"] != ANN["email"]]

    def create_view(self, name, keys, values):
        self.node.output("view", "create", name, f"SELECT date_trunc('hour', time) AS t, {keys}, "
                         f"{values} FROM events GROUP BY t, {keys}", "--since", FIRST)

        def stored_hours():
            with self.node.client() as client:
                return sum(":hour:" in key for key, _ in self.chunks(client, name))

        self.wait_until(lambda: stored_hours() == 2, f"view {name} has stored its hours")

    def put(self, key, events):
        self.node.output("put", key, "-", "--encode", stdin=lines_of(events))
        self.raw_keys.append(key)

    def test_no_copy_of_the_cluster_keeps_her(self):
        self.start_nodes(3)
        others = self.load(1800)
        self.create_view("people", "visitor", "max(email) AS email")
        self.create_view("pages", "page", "min(email) AS email, count(*) AS n")
        program = hook_program.Program(lambda epoch, events: (200, lines_of(events)))
        self.addCleanup(program.stop)
        self.node.output("bucket", "create", "copied")
        self.node.output("hook", "create", "copy", program.url, "--events", "--store", "copied:WEB",
                         "--since", FIRST)
        self.spawn(support.CLI, "--endpoint", self.node.grpc, "export", f"{self.root}/lake",
                   "--from", FIRST, "--every", "1h", stdout=subprocess.DEVNULL)
        self.put(f"{FIRST + 1}:1:cell0:WEB::chunk1", [visit(0, FIRST + 1)])
        self.put(f"{FIRST + 2}:1:cell0:WEB::chunk1", [visit(0, FIRST + 2), visit(1, FIRST + 2)])
        kept_key = f"{FIRST + 3}:1:cell0:WEB::chunk1"
        self.put(kept_key, [visit(1, FIRST + 3)])
        self.node.output("sql", f"SELECT count(*) FROM events WHERE email = '{ANN['email']}' "
                         "AND epoch > 0")
        self.wait_until(lambda: len(program.numbers()) == 1800, "the hook has had all events")
        self.wait_until(lambda: len(self.files_with_her()) == 2, "both hours are exported")
        for bucket in ("dictionaries", "people", "pages", "copied"):
            self.assertTrue(self.has_her(bucket), bucket)
        program.fails = lambda query: True  # the deletion must not depend on the program

        self.node.output("delete", *ALL, "--where", WHO, "--yes")
        self.assertEqual(self.places_with_her(), set())
        self.assertEqual(self.rows("SELECT n FROM events WHERE epoch > 0"), others)
        self.assertEqual(self.rows("SELECT sum(n) FROM pages"), [[len(others)]])
        self.assertEqual(self.rows("SELECT count(*) FROM people"), [[len(others)]])
        with self.node.client() as client:
            self.assertEqual(client.get_chunk(kept_key).status, 200)
        program.fails = lambda query: False
        self.wait_until(lambda: self.rows("SELECT n FROM copied WHERE epoch > 0") == others,
                        "the hook has stored its new results")

    def test_a_view_drops_her_groups_of_hours_whose_events_are_gone(self):
        self.start_nodes(1)
        others = self.load(1000)
        self.create_view("people", "visitor", "max(email) AS email, count(*) AS n")
        self.create_view("pages", "page", "count(*) AS n")
        self.node.output("bucket", "set", "events", "--ttl", "30m", "--yes")
        refused = self.node.cli("delete", *ALL, "--type", "WEB", "--where", WHO, "--yes")
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn(b"view people has matching rows", refused.stderr)
        self.assertTrue(self.has_her("people"))
        self.node.output("delete", *ALL, "--where", WHO, "--yes")
        self.assertEqual(self.places_with_her(), set())
        self.assertEqual(self.rows("SELECT count(*), sum(n) FROM people"), [[len(others)] * 2])
        self.assertEqual(self.rows("SELECT sum(n) FROM pages"), [[1000]])

    def test_a_deletion_that_would_leave_her_in_a_view_is_refused(self):
        self.start_nodes(1)
        others = self.load(1000)
        self.create_view("mails", "email", "count(*) AS n")
        self.create_view("pages", "page", "min(email) AS email, count(*) AS n")
        self.create_view("streets", "lower(street)", "count(*) AS n")
        self.node.output("bucket", "set", "events", "--ttl", "30m", "--yes")

        def refusal(*options):
            refused = self.node.cli("delete", *ALL, *options, "--yes")
            self.assertNotEqual(refused.returncode, 0)
            self.assertNotRegex(refused.stderr, HERS)
            return refused.stderr.decode()

        self.assertIn("nothing was deleted: expired hours of view mails", refusal())
        for _ in range(2):
            self.assertIn("Add OR email = '...'", refusal("--where", WHO))
        both = ("--where", f"{WHO} OR email = '{ANN['email']}'")
        remedy = re.search(r"carillon (delete --bucket streets .*?)\.", refusal(*both))
        self.node.output(*remedy[1].split(), "--yes")
        self.node.output("delete", *ALL, *both, "--yes")
        self.assertFalse(any(map(self.has_her, ("mails", "pages", "streets"))))
        self.assertEqual(self.rows("SELECT sum(n) FROM mails"), [[len(others)]])
        self.assertEqual(self.rows("SELECT sum(n), max(email) FROM pages"), [[1000, None]])

    def test_an_alert_forgets_her_and_keeps_the_others(self):
        self.start_nodes(1)
        now = int(time.time())
        self.node.output("load", "-", stdin=lines_of([visit(0, now), visit(1, now)]))
        self.node.output("alert", "create", "seen", "SELECT email, count(*) AS n, max(street) AS s "
                         "FROM events WHERE time > '-5m' GROUP BY email", "--every", "2s")
        self.wait_until(lambda: self.has_her("alert_history"), "the alert has fired")
        self.node.output("delete", *ALL, "--where", f"email = '{ANN['email']}'", "--yes")
        shown = self.node.output("alert", "show", "seen")
        self.assertNotRegex(shown, HERS)
        self.assertIn(b"m7919@example.org", shown)
        self.assertFalse(self.has_her("alert_history") or self.has_her("alert-state"))

    def test_a_dead_letter_neither_delays_her_deletion_nor_brings_her_back(self):
        self.start_nodes(1)
        tenants, spool = pathlib.Path(self.root, "tenants.toml"), f"{self.root}/spool"
        tenants.write_text("[tenants.demo]\nbucket = 'later'\n")

        def start_collector():
            running = collector.Collector(spool, self.node.grpc, "--open", "demo", "--tenants",
                                          tenants)
            self.addCleanup(running.kill)
            return running

        running = start_collector()
        self.assertEqual(running.post([visit(0, FIRST), visit(1, FIRST)]).status, 200)
        running.await_metric("dead_letter_events_total", 2)
        self.load(1800)
        self.node.output("delete", *ALL, "--where", WHO, "--yes")
        self.node.output("bucket", "create", "later")
        self.assertEqual(running.stop(), 0, running.log())
        self.node.output("delete", "--bucket", "later", *ALL, "--where", WHO, "--yes")
        subprocess.run([collector.COLLECTOR, "dead", "retry", "--all", "--spool", spool],
                       check=True, capture_output=True)
        start_collector()
        self.wait_until(lambda: self.rows("SELECT n FROM later WHERE epoch > 0") == [[1]],
                        "the other event is stored")
        self.assertEqual(self.places_with_her(), set())

    def test_a_logger_stores_the_other_events_of_its_uncommitted_chunk_again(self):
        self.start_nodes(1)
        key = f"{FIRST}:1:cell0:WEB::chunk"
        self.put(f"{key}{1 << 32}", [visit(0, FIRST), visit(1, FIRST)])
        self.node.output("delete", *ALL, "--where", WHO, "--yes")
        self.assertEqual(self.places_with_her(), set())
        with self.node.client() as client:
            statuses = [client.request("PUT", f"/v1/chunks/{key}{number}", commit=1,
                                       body=lines_of([visit(1, FIRST)])).status
                        for number in (1 << 32, 2 << 32)]
        self.assertEqual(statuses, [409, 200])

    def test_a_repeated_post_stores_the_events_of_its_uncommitted_chunk(self):
        self.start_nodes(1)
        body = lines_of([visit(0, FIRST), visit(1, FIRST)])

        def post(node):
            with node.client() as client:
                answer = client.request("POST", "/v1/events", body, {"Idempotency-Key": "one"})
                self.assertEqual(answer.status, 200, answer)
                return answer.json(), *client.seconds().values()

        # Another cluster shows the key that the failed attempt has put.
        _, (key,) = post(self.start(f"{self.root}/other"))
        self.put(key, [visit(0, FIRST), visit(1, FIRST)])
        self.node.output("delete", *ALL, "--where", WHO, "--yes")
        self.assertEqual(self.places_with_her(), set())
        for _ in range(2):
            self.assertNotIn("deleted", post(self.node)[0])
        self.assertEqual(self.rows("SELECT n FROM events WHERE epoch > 0"), [[0], [1]])

    def test_a_running_collector_loses_nothing_with_its_dictionary(self):
        self.start_nodes(1)
        running = collector.Collector(f"{self.root}/spool", self.node.grpc, "--open", "demo")
        self.addCleanup(running.kill)
        sent = []

        def post(events):
            self.assertEqual(running.post(events).status, 200)
            sent.extend([event["n"]] for event in events if event["email"] != ANN["email"])
            return running.metric("dictionary_chunks_total") > 0

        numbers = iter(range(0, 1 << 30, 100))
        self.wait_until(lambda: post([visit(n, FIRST + n // 5) for start in [next(numbers)]
                                      for n in range(start, start + 100)]), running.log)
        self.wait_until(lambda: self.rows("SELECT n FROM events WHERE epoch > 0 AND NOT " + WHO)
                        == sent, "the events are stored")
        self.assertTrue(self.has_her("dictionaries"))
        deletion = self.spawn(support.CLI, "--endpoint", self.node.grpc, "delete", *ALL, "--where",
                              WHO, "--yes", stdout=subprocess.DEVNULL)

        def has_ended():
            post([visit(next(numbers) + 1, int(time.time()))])
            return deletion.poll() is not None

        self.wait_until(has_ended, "the deletion ends", seconds=240)
        self.assertEqual(deletion.returncode, 0)
        has_ended()
        self.wait_until(lambda: self.rows("SELECT n FROM events WHERE epoch > 0") == sent,
                        running.log)
        self.assertEqual(running.metric("dead_letter_events_total"), 0)
        self.assertEqual(self.places_with_her(), set())


if __name__ == "__main__":
    support.main()
