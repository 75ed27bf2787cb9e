"""`carillon load` of inputs as they are found: live pipes, damaged files, nodes that restart."""

import fcntl
import gzip
import json
import os
import signal
import subprocess
import tarfile
import termios
import time

from harness import support

ORDERED = 60_000


class LoadInputsTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.node = self.start()
        self.now = int(time.time())

    def lines(self, numbers, pad=0):
        return b"".join(json.dumps({
            "timestamp": self.now, "type": "APP", "n": n,
            "pad": self.random.randbytes(pad // 2).hex()}).encode() + b"\n" for n in numbers)

    def write(self, name, content):
        path = os.path.join(self.root, name)
        with open(path, "wb") as file:
            file.write(content)
        return path

    def numbers(self):
        read = self.assert_done(self.node.cli("read", "--from", "-1h"))
        return [json.loads(line)["n"] for line in read.stdout.splitlines()]

    def begin(self, *arguments):
        return self.spawn(support.CLI, "--endpoint", self.node.grpc, *arguments,
                          stdin=subprocess.PIPE, stderr=subprocess.PIPE, cwd=self.root)

    def await_count(self, count):
        found = support.poll(self.numbers, lambda numbers: len(numbers) >= count)
        self.assertEqual(sorted(found), list(range(count)))

    def test_zeros_after_gzip_are_no_damage(self):
        padded = gzip.compress(self.lines(range(3))) + bytes(100_000)
        self.assert_done(self.node.cli("load", self.write("a.gz", padded)))
        self.await_count(3)

    def test_a_nan_is_located(self):
        load = self.node.cli("load", self.write("a", self.lines([0]) + b'{"x":NaN}\n'),
                             cwd=self.root)
        self.assertRegex(load.stderr, rb"a:2: no JSON: .*byte 5")

    def test_a_machine_that_is_not_in_utc_asks_for_the_zone(self):
        def load(text, *options):
            return self.node.cli("load", "--type", "APP", *options, self.write("a", text.encode()),
                                 environment={"TZ": "America/Bogota"}, cwd=self.root)

        utc, local = (time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(self.now - hours * 3600))
                      for hours in (0, 5))
        for text in (f"{local} up\n", f"time,n\n{local},0\n", f'{{"ts":"{local}","n":0}}\n'):
            refused = load(text)
            self.assertEqual(refused.returncode, 1, refused)
            self.assertIn(b"give --zone local", refused.stderr)
        self.assertEqual(self.node.output("read", "--from", "-1d"), b"")
        self.assert_done(load(f"time,n\n{local},0\n", "--zone", "local"))
        self.assert_done(load(f"At (UTC),n\n{utc},1\n", "--time-field", "/At (UTC)"))
        mixed = load(f"time,n\n{utc}Z,2\n{local},3\n")
        self.assertEqual(mixed.returncode, 3, mixed)
        self.await_count(3)
        self.assert_done(load(f"date,n\n{utc[:10]},3\n", "--dry-run"))

    def test_a_live_pipe_is_stored_as_it_comes_and_whole_at_ctrl_c(self):
        loading = self.begin("load", "-")
        loading.stdin.write(self.lines(range(200), pad=500))
        loading.stdin.flush()
        self.await_count(200)
        loading.stdin.write(self.lines([200]))
        loading.stdin.flush()
        self.wait_until(lambda: fcntl.ioctl(loading.stdin, termios.FIONREAD, bytes(4)) == bytes(4),
                        "the pipe is empty")
        loading.send_signal(signal.SIGINT)
        said = loading.stderr.read()
        self.assertEqual(loading.wait(support.CLI_SECONDS), 1, said)
        self.assertIn(b"201 events", said)
        self.await_count(201)

    def test_a_condition_on_time_reads_what_it_names(self):
        ages = (10800, 3600, 0)
        events = "".join(json.dumps({"timestamp": self.now - age}) + "\n" for age in ages)
        self.node.output("load", "-", stdin=events.encode())
        with self.node.client() as client:
            for where, count in (("time > '-1d'", 3), ("time > '-2h' AND time < '-10m'", 1)):
                self.assertEqual(self.node.output("read", "--where", where).count(b"\n"), count)
                self.assertEqual(client.get("/v1/events", where=where).body.count(b"\n"), count)
            self.assertEqual(client.get("/v1/events", where="time < '-10m'").status, 400)
        self.assert_done(self.node.cli("read", "--where", "time < '-10m'"), 2)

    def test_csv_defuses_formulas_and_leaves_plain_numbers(self):
        cells = {"-5": "-5", "+31612345678": "+31612345678", "-1.5e3": "-1.5e3",
                 "-5+1": "\"'-5+1\"", "=1": "\"'=1\"", "-": "\"'-\""}
        events = "".join(json.dumps({"n": n, "s": text}) + "\n" for n, text in enumerate(cells))
        self.node.output("load", "--time", "now", "-", stdin=events.encode())
        found = self.node.output("sql", "--as", "csv",
                                 "SELECT s FROM events WHERE time > '-1h' ORDER BY n")
        self.assertEqual(found.decode().split(), ["s", *cells.values()])

    def test_a_zstd_file_may_begin_with_a_skippable_frame(self):
        frame = subprocess.check_output(["zstd"], input=self.lines(range(500)))
        as_of_pzstd = b"\x50\x2a\x4d\x18\4\0\0\0" + len(frame).to_bytes(4, "little") + frame
        self.node.output("load", self.write("events.zst", as_of_pzstd))
        self.assertEqual(self.numbers(), list(range(500)))

    def test_one_bad_input_does_not_stop_the_others(self):
        cut = gzip.compress(self.lines(range(1, 500), pad=100))[:20_000]
        paths = [os.path.join(self.root, "missing"), self.write("cut.gz", cut),
                 self.write("good.log", self.lines([0]))]
        said = self.node.cli("load", *paths, cwd=self.root)
        self.assertNotEqual(said.returncode, 0)
        for path in paths[:2]:
            self.assertIn(path.encode(), said.stderr)
        found = self.numbers()
        self.assertIn(0, found)
        self.assertGreater(len(found), 100)  # and what could be unpacked

    def test_what_is_bad_is_named_by_its_place(self):
        paths = [self.write("one.json", b"[%s, 7, {}]" % self.lines([0]).strip()),
                 self.write("two.log", self.lines([1]) + b"bad\n")]
        said = self.assert_done(self.node.cli("load", *paths, cwd=self.root), 3).stderr.decode()
        self.assertIn("one.json:1: value 2: no JSON object", said)
        self.assertIn("one.json:1: value 3: no field /timestamp", said)
        self.assertIn("two.log:2: no JSON", said)
        self.assertIn("3 bad, kept in 2 files named FILE.rejects", said)

    def test_each_file_of_an_archive_is_read_as_it_would_be_alone(self):
        files = {"a.csv": f"timestamp,type,n,x\n{self.now},APP,0,9\n", "README": "Some logs.\n",
                 "b.csv": f"timestamp;type;x;n\n{self.now};APP;9,5;1\n", "c.7z": "Rar!",
                 "d.log": f"ts={self.now} n=2\n"}
        path = os.path.join(self.root, "all.tgz")
        with tarfile.open(path, "w:gz") as archive:
            for name, text in files.items():
                archive.add(self.write(name, text.encode()), name)
        for _ in range(2):
            said = self.assert_done(self.node.cli("load", path, cwd=self.root), 1).stderr.decode()
            self.assertEqual(sorted(self.numbers()), [0, 1, 2])
        self.assertIn("all.tgz:b.csv: table with semicolons, decimal commas; numbers: ", said)
        self.assertIn("all.tgz:README: no line has a time", said)
        self.assertIn("all.tgz:c.7z: RAR files are not supported", said)

    def test_a_dry_run_shows_events_and_stores_none(self):
        shown = self.assert_done(self.node.cli(
            "load", "--dry-run", "--pattern", r"(?P<n>\d+) %{TIME} (?P<message>.*)", "--zone",
            "+01:00", "--date-order", "dmy", "-", stdin=b"7 01/02/2026 15:05 up\n  at main\n"))
        self.assertEqual(json.loads(shown.stdout), {
            "time": "2026-02-01T14:05:00Z", "type": "log", "subtype": "",
            "event": {"time": "01/02/2026 15:05", "n": 7, "message": "up\n  at main"}})
        self.assert_done(self.node.cli("load", "--dry-run", "-", stdin=self.lines([0])))
        self.assertEqual(self.numbers(), [])

    def test_the_last_line_of_a_live_log_waits_for_no_other(self):
        loading = self.begin("load", "-")
        loading.stdin.write(f"ts={self.now} n=0\n".encode())
        loading.stdin.flush()
        self.await_count(1)

    def test_a_pipe_with_a_name_can_be_shifted(self):
        self.assert_done(self.node.cli("load", "--shift-to", "now", "/dev/stdin",
                                       stdin=b'{"timestamp":1700000000,"type":"APP","n":0}\n'))
        self.assertEqual(self.numbers(), [0])

    def test_lines_of_one_second_keep_their_order(self):
        path = self.write("app.log", self.lines(range(ORDERED), pad=70))
        self.assert_done(self.node.cli("load", path, cwd=self.root))
        with self.node.client() as client:
            self.assertGreater(sum(len(keys) for keys in client.seconds().values()), 1)
        self.assertEqual(self.numbers(), list(range(ORDERED)))

    def test_a_load_waits_for_a_node_that_restarts(self):
        path = self.write("app.log", self.lines(range(3)))
        self.stop(self.node)
        loading = self.begin("--timeout", "90", "load", path)
        self.assertIn(b"waiting for it", loading.stderr.readline())
        self.assertIsNone(loading.poll())
        self.node = self.start()
        said = loading.stderr.read()
        self.assertEqual(loading.wait(support.CLI_SECONDS), 0, said)
        self.assertEqual(self.numbers(), [0, 1, 2])


class SpreadsheetDayTest(support.NodeTest):
    def test_a_day_number_is_not_filed_in_1970(self):
        node = self.start()
        node.output("bucket", "set", "events", "--ttl", "forever")
        for text, options, code, filed_in_1970 in (
                (b"timestamp,n\n20251224,1\n46015.5868,2\n", (), 3, 0),
                (b'{"timestamp":46015.5868}\n{"timestamp":"46016"}\n', (), 3, 0),
                (b'{"timestamp":46015}\n', ("--shift-to", "now"), 0, 0),
                (b'{"timestamp":46015}\n', ("--time-format", "unix"), 0, 1),
                (b'{"timestamp":5}\n{"timestamp":46015}\n', (), 0, 3)):
            self.assert_done(node.cli("load", "--type", "A", *options, "-", stdin=text,
                                      cwd=self.root), code)
            early = node.output("read", "--from", 0, "--to", "1971-01-01")
            self.assertEqual(len(early.splitlines()), filed_in_1970, text)


if __name__ == "__main__":
    support.main()
