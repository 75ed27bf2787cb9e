"""A loss takes nothing from an export and doubles nothing for a consumer group, also beside a
deletion that they have not seen."""

import gzip
import json
import pathlib

from harness import backups, support

FIRST = backups.past_hour(30)
FORMATS = {"plain": (), "keyed": ("--with-key",)}
MARK = "q5Zk"


class ExportLossesTest(backups.BackupTest):
    def setUp(self) -> None:
        """The deletion leaves a remainder with the event 2, and the node loses that chunk."""
        super().setUp()
        self.node = self.start()
        self.load(self.node, [json.dumps({"timestamp": FIRST + second, "n": n, "m": mark})
                              for n, second, mark in ((1, 0, ""), (2, 0, MARK), (3, 1, ""))])
        self.assert_exports([1, 2, 3])
        self.assertEqual(self.consume(), [1, 2, 3])
        # With so many open batches, the group looks at the deletion only when a consumer runs.
        self.load(self.node, [json.dumps({"timestamp": FIRST + backups.HOUR + 60 * minute, "n": 0})
                              for minute in range(70)])
        self.wait_until(lambda: self.open_batches() >= 64, "the group is full")
        self.back_up(self.node, self.directory_destination())
        self.delete(self.node, "--where", "n = 1")
        self.stop(self.node)
        for path in pathlib.Path(self.node.directory, "segments").glob("*.seg"):
            with open(path, "r+b") as file:
                if (place := file.read().rfind(MARK.encode())) >= 0:
                    file.seek(place)
                    file.write(b"XXXX")
        self.node = self.start(self.node.directory)
        self.wait_until(lambda: self.node.cli("read", "--from", FIRST).returncode == 3
                        and b"may be missing" in self.node.output("bucket", "show", "events"),
                        "the loss is recorded")

    def consume(self) -> list[int]:
        done = self.node.cli("consume", "all", "--from", FIRST, "--for", 3, "--partial")
        return sorted(n for line in done.stdout.splitlines() if (n := json.loads(line)["n"]))

    def open_batches(self) -> int:
        shown = self.node.output("group", "show", "all", "--format", "json")
        return json.loads(shown)["open_batches"]

    def assert_exports(self, numbers: list[int], code: int = 0) -> None:
        for name, options in FORMATS.items():
            self.run_on(self.node, self.directory_destination(name), "export", "--from", FIRST,
                        "--to", FIRST + backups.HOUR, "--every", "1h", "--packing", "gzip",
                        *options, code=code)
            lines = [json.loads(line) for path in pathlib.Path(self.root, name).rglob("*.gz")
                     for line in gzip.decompress(path.read_bytes()).splitlines()]
            self.assertEqual(sorted(one.get("event", one)["n"] for one in lines), numbers, name)

    def test_a_file_keeps_the_events_of_a_lost_remainder_and_a_refill_doubles_none(self) -> None:
        self.assert_exports([2, 3], code=3)
        self.run_on(self.node, self.directory_destination(), "restore", "--yes")
        self.node.output("bucket", "close-loss", "events", "--yes")
        self.assert_exports([2, 3])

    def test_a_consumer_gets_no_event_of_a_refilled_remainder_again(self) -> None:
        self.assertEqual(self.consume(), [])
        self.run_on(self.node, self.directory_destination(), "restore", "--yes")
        self.assertEqual(self.consume(), [])

    def test_it_keeps_them_if_the_loss_is_closed_before_the_export_runs(self) -> None:
        self.node.output("bucket", "close-loss", "events", "--yes")
        self.assert_exports([2, 3])


if __name__ == "__main__":
    support.main()
