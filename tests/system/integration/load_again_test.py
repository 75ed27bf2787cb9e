"""`carillon load` of a file that was loaded before, in part or whole: each event is stored once."""

import bz2
import collections
import glob
import gzip
import io
import json
import lzma
import os
import random
import signal
import subprocess
import tarfile
import time
import zipfile

from harness import support

EVENTS = 1_000_000
GROWN_BY = 50_000
SECONDS = 900


class LoadAgainTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.random = random.Random(support.SEED)
        self.path = os.path.join(self.root, "events.ndjson")
        self.first_second = int(time.time()) - SECONDS - 10
        self.written = 0

    def write(self, count):
        """Events of a few seconds lie side by side, as in a log of several processes."""
        with open(self.path, "a", encoding="utf-8") as file:
            for number in range(self.written, self.written + count):
                second = number * SECONDS // (EVENTS + GROWN_BY) + self.random.randrange(3)
                kind = "WEB" if number % 3 else "API"
                file.write(f'{{"timestamp":{self.first_second + second},"type":"{kind}",'
                           f'"n":{number}}}\n')
        self.written += count

    def load(self, node, *options, path=None):
        done = node.cli("--format", "json", "load", *options, path or self.path, cwd=self.root)
        return json.loads(self.assert_done(done).stderr)

    def begin_load(self, node):
        return self.spawn(support.CLI, "--endpoint", node.grpc, "load", self.path,
                          stderr=subprocess.DEVNULL)

    def interrupt(self, node, with_signal):
        """Ends a load after some of it is stored."""
        loading = self.begin_load(node)
        before = self.stored_chunks(node)
        while loading.poll() is None and self.stored_chunks(node) < before + 20:
            time.sleep(0.01)
        time.sleep(self.random.random())
        loading.send_signal(with_signal)
        loading.wait(support.CLI_SECONDS)

    def stored_chunks(self, node):
        with node.client() as client:
            return sum(len(keys) for keys in client.seconds().values())

    def read(self, node, *options):
        read = node.cli("read", *options,
                        "--from", self.first_second - 10, "--to", int(time.time()) + 200)
        return self.assert_done(read, 3 if "--partial" in options else 0).stdout

    def assert_each_once(self, node):
        numbers = collections.Counter(
            int(line[line.rindex(b":") + 1:-1]) for line in self.read(node).splitlines())
        self.assertEqual(len(numbers), self.written)
        self.assertEqual(numbers.total(), self.written)

    def test_ctrl_c_among_stored_lines_stores_none_of_them_again(self):
        node = self.start(config=None)
        self.write(100_000)
        self.load(node)
        loading = self.begin_load(node)

        def has_read_some():
            if loading.poll() is not None:
                return True
            with open(f"/proc/{loading.pid}/io", encoding="ascii") as counters:
                return int(counters.readline().split()[1]) > 2 << 20

        while not has_read_some():
            time.sleep(0.001)
        loading.send_signal(signal.SIGINT)
        loading.wait(support.CLI_SECONDS)
        self.assert_each_once(node)

    def test_interrupted_repeated_and_grown(self):
        node = self.start(config=None)
        self.write(EVENTS)
        self.interrupt(node, signal.SIGKILL)
        self.interrupt(node, signal.SIGINT)
        self.load(node)
        self.assert_each_once(node)
        self.assertEqual(self.load(node)["stored_before"], EVENTS)
        self.write(GROWN_BY)
        summary = self.load(node)
        self.assertEqual((summary["events"], summary["stored_before"]), (self.written, EVENTS))
        self.assert_each_once(node)

    def test_every_packing_and_encoding_is_known_again(self):
        node = self.start()
        self.write(1000)
        with open(self.path, "rb") as file:
            text = file.read()
        zipped, tarred = io.BytesIO(), io.BytesIO()
        with zipfile.ZipFile(zipped, "w", zipfile.ZIP_DEFLATED) as archive:
            archive.writestr("logs/", b"")
            archive.writestr("logs/events.ndjson", text)
        with tarfile.open(fileobj=tarred, mode="w:gz") as archive:
            archive.add(self.path, "events.ndjson")
        for name, packed in {"gz": gzip.compress(text), "bz2": bz2.compress(text),
                             "xz": lzma.compress(text), "zip": zipped.getvalue(),
                             "tgz": tarred.getvalue(), "crlf": text.replace(b"\n", b"\r\n"),
                             "utf16": text.decode().encode("utf-16")}.items():
            path = f"{self.path}.{name}"
            with open(path, "wb") as file:
                file.write(packed)
            node.output("bucket", "create", name)
            for stored_before in (0, 1000):
                summary = self.load(node, "--bucket", name, path=path)
                self.assertEqual((summary["events"], summary["stored_before"], summary["bad"]),
                                 (1000, stored_before, 0), name)

    def test_two_loads_of_a_growing_file_at_once(self):
        node = self.start(config=None)
        self.write(100_000)
        loads = []
        for _ in range(4):
            loads.append(self.spawn(support.CLI, "--endpoint", node.grpc, "load", self.path,
                                    stderr=subprocess.PIPE))
            self.write(10_000)
        for load in loads:
            said = load.communicate(timeout=support.CLI_SECONDS)[1].decode()
            # A reader can see a part of a write, and so half a last line.
            cut_lines = said.count("JSON ends too early")
            self.assertIn((load.returncode, cut_lines), [(0, 0), (3, 1)], said)
        self.load(node)
        self.assert_each_once(node)

    def test_what_a_list_may_miss_is_not_stored_again(self):
        node = self.start()
        self.write(200_000)
        self.load(node)
        self.stop(node)
        lost = min(glob.glob(os.path.join(self.directory, "**", "*.seg"), recursive=True))
        os.remove(lost)
        node = self.start()
        refused = node.cli("--timeout", 1, "load", self.path, cwd=self.root)
        self.assertEqual(refused.returncode, 1)
        self.assertIn(b"cannot check which lines an earlier load stored", refused.stderr)
        self.assertLess(len(self.read(node, "--partial").splitlines()), self.written)
        self.stop(node)
        self.assert_done(support.run_cli("segment", "accept-loss", "--yes", self.directory))
        node = self.start()
        self.load(node)
        self.wait_until(lambda: b"may be missing" in node.output("bucket", "show", "events"),
                        "the loss is recorded")
        node.output("bucket", "close-loss", "events", "--yes")
        self.assert_each_once(node)

    def test_a_file_keeps_its_name(self):
        node = self.start()
        self.write(10)
        moved = os.path.join(self.root, "moved.ndjson")
        self.assertEqual(self.load(node, "--source", "web1")["stored_before"], 0)
        os.rename(self.path, moved)
        self.assertEqual(self.load(node, "--source", "web1", path=moved)["stored_before"], 10)
        self.assertEqual(self.load(node, path=moved)["stored_before"], 0)
        link = os.path.join(self.root, "link")
        os.symlink(moved, link)
        self.assertEqual(self.load(node, path=link)["stored_before"], 10)
        twice = node.cli("--format", "json", "--bucket", "events", "load", "--source", "new",
                         moved, moved, cwd=self.root)
        self.assertEqual(json.loads(self.assert_done(twice).stderr)["stored_before"], 10)

    def test_what_cannot_be_recognized_is_stored_each_time(self):
        node = self.start()
        self.write(10)
        with open(self.path, "rb") as file:
            text = file.read()
        for count in (10, 20):
            self.assert_done(node.cli("load", "-", stdin=text, cwd=self.root))
            self.assertEqual(len(self.read(node).splitlines()), count)
        self.load(node, "--time", "now")
        self.load(node, "--time", "now")
        self.load(node, "--shift-to", "now")
        self.load(node, "--shift-to", "now")
        self.assertEqual(len(self.read(node).splitlines()), 60)


class OtherFormTest(support.NodeTest):
    """An earlier load made other JSON of the same lines. Lines of JSON under the same --source
    give such chunks."""

    def setUp(self):
        super().setUp()
        self.node = self.start()
        self.second = int(time.time()) - 600

    def load(self, data, code=0, source="file"):
        done = self.node.cli("load", "--source", source, "--type", "log", "-", cwd=self.root,
                             stdin=data if isinstance(data, bytes) else data.encode())
        return self.assert_done(done, code).stderr

    def load_as_json(self, events):
        self.load("".join(json.dumps(event, separators=(",", ":")) + "\n" for event in events))

    def stored(self, field):
        read = self.node.output("read", "--from", "-1h")
        return sorted(json.loads(line)[field] for line in read.splitlines())

    def rows(self, cells):
        return [{"time": self.second + n // 4, "n": n, "x": x} for n, x in enumerate(cells)]

    def table(self, rows):
        return "time;n;x\n" + "".join("{time};{n};{x}\n".format(**row) for row in rows)

    def test_a_table_whose_cells_have_other_types_now(self):
        kinds = (["0,50", "1.250,75"], ["01067", 20095], ["NA", 7, 8, 9], ["1e3", "+7", 5])
        for number, kind in enumerate(kinds):
            self.second += 30
            rows = self.rows(self.random.choices(kind, k=40))
            self.load_as_json(rows[:self.random.randrange(10, 30)])
            for count in (33, 40, 40):
                self.load(self.table(rows[:count]))
            self.assertEqual(self.stored("n"), sorted([*range(40)] * (number + 1)), kind)

    def test_a_column_changes_its_type_as_the_file_grows(self):
        rows = self.rows([20095] * 10 + ["01067"])
        self.load(self.table(rows[:10]))
        self.load(self.table(rows))
        self.assertEqual(self.stored("n"), [*range(11)])

    def test_other_rows_and_other_files_are_stored(self):
        self.load_as_json(self.rows(["1,50", "2,50"]))
        self.load(self.table(self.rows(["1,50", "2,50"])), source="another")
        self.load(self.table(self.rows(["15,0", "2,50"])))
        self.assertEqual(self.stored("n"), [0, 0, 0, 1, 1, 1])

    def test_it_stops_at_rows_of_which_some_were_deleted(self):
        rows = self.rows(["1,50"] * 8)
        self.load_as_json(rows)
        self.node.output("delete", "--from", "-1h", "--to", "now", "--where", "n = 4", "--yes")
        self.assertIn(b"which lines are new", self.load(self.table(rows), code=1))
        self.assertEqual(self.stored("n"), [0, 1, 2, 3, 5, 6, 7])

    def test_an_archive_of_several_files_is_known_again(self):
        lines = [json.dumps(row) + "\n" for row in self.rows([1] * 18)]
        zipped = io.BytesIO()
        with zipfile.ZipFile(zipped, "w") as archive:
            for first in (0, 6, 12):
                archive.writestr(f"{first}.ndjson", "".join(lines[first:first + 6]))
        for _ in range(2):
            self.load(zipped.getvalue())
            self.assertEqual(self.stored("n"), [*range(18)])


if __name__ == "__main__":
    support.main()
