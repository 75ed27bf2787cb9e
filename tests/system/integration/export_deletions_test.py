"""A deletion reaches the exported events that the cluster no longer shows, and no others."""

import json
import pathlib
import signal
import subprocess
import time
import unittest

from harness import backups, peers, support

FIRST = backups.past_hour(30)
HOUR = backups.HOUR
ANN = ("--where", "event.user = 'ann'")
FORMATS = {"plain": (), "keyed": ("--with-key",), "parquet": ("--packing", "parquet")}


@unittest.skipUnless(peers.DUCKDB, "no DuckDB: tests/system/install_peers")
class ExportDeletionsTest(backups.BackupTest):
    def setUp(self) -> None:
        super().setUp()
        self.node = self.start()

    def put(self, second: int, number: int, users: dict[int, str], mark: str = "") -> None:
        """Stores one chunk. `users`: by the `n` of their events."""
        lines = [json.dumps({"n": n, "user": user, **({"m": mark} if mark else {})})
                 for n, user in users.items()]
        key = f"{FIRST + second}:1:cell0:A::chunk{(1 << 32) + number}"
        with self.node.client() as client:
            answer = client.request("PUT", f"/v1/chunks/{key}", "\n".join(lines), commit=1)
        self.assertEqual(answer.status, 200, answer)

    def export_all(self, code: int = 0) -> None:
        for name, options in FORMATS.items():
            said = self.run_on(self.node, self.directory_destination(name), "export", "--from",
                               FIRST, "--to", FIRST + 3 * HOUR, "--every", "1h", *options,
                               code=code)
            self.assertNotRegex(said, "may keep deleted|loses its events")

    def start_service(self) -> None:
        self.service = self.spawn(
            support.CLI, "--endpoint", self.node.grpc, "export", f"{self.root}/running", "--from",
            FIRST, "--every", "1h", "--packing", "parquet", stdout=subprocess.DEVNULL)

    def await_service(self) -> None:
        """Waits until the node has heard from the service, so that `delete` gives it no warning."""
        self.wait_until(lambda: self.node.cli("delete", "--from", 0, "--to", "now", *ANN).stderr
                        .count(b"keeps the events in its files") == len(FORMATS), "it runs")

    def exported(self, name: str) -> list[int]:
        root = pathlib.Path(self.root, name)
        numbers = [one.get("event", one)["n"] for path in root.rglob("events-*.zst")
                   for one in peers.events_of(path.read_bytes(), path.name)]
        for path in root.rglob("events-*.parquet"):
            copy = pathlib.Path(self.root, "copy.parquet")
            copy.write_bytes(path.read_bytes())
            numbers += map(int, peers.ask_duckdb(f"SELECT event->>'n' FROM '{copy}'").split())
        return sorted(numbers)

    def check(self, numbers: list[int], code: int = 0) -> None:
        self.export_all(code)
        self.assertEqual({name: self.exported(name) for name in FORMATS},
                         dict.fromkeys(FORMATS, numbers))
        self.wait_until(lambda: self.exported("running") == numbers,
                        lambda: self.exported("running"))

    def lose_chunks(self, *marks: bytes) -> None:
        self.stop(self.node)
        for path in pathlib.Path(self.node.directory, "segments").glob("*.seg"):
            with open(path, "r+b") as file:
                data = file.read()
                for mark in marks:
                    if mark in data:
                        file.seek(data.index(mark))
                        file.write(b"XXXX")
        self.node = self.start(self.node.directory)
        self.wait_until(lambda: self.node.cli("read", "--from", FIRST, "--partial").returncode == 3
                        and b"may be missing" in self.node.output("bucket", "show", "events"),
                        "the loss is recorded")

    def test_beside_a_lost_chunk_and_in_it(self) -> None:
        self.put(0, 1, {1: "ann", 2: "bob"})
        self.put(0, 2, {3: "cat", 4: "ann"}, mark="q5Zk")
        self.put(0, 3, {5: "ann"})
        self.put(HOUR, 1, {6: "ann", 7: "dan"}, mark="w8Yj")  # no other chunk of its file changes
        self.start_service()
        self.check([*range(1, 8)])
        self.lose_chunks(b"q5Zk", b"w8Yj")
        self.await_service()
        self.node.output("delete", "--from", 0, "--to", "now", *ANN, "--yes")
        self.assertEqual(self.exported("running"), [2, 3, 7])
        self.check([2, 3, 7], code=3)

    def test_hidden_events(self) -> None:
        self.put(0, 1, {1: "ann", 2: "bob"})
        self.put(HOUR, 1, {3: "ann"})
        self.put(2 * HOUR, 1, {4: "ann", 5: "cat"})
        self.start_service()
        self.check([*range(1, 6)])
        ttl = int(time.time()) - FIRST - HOUR - HOUR // 2
        self.node.output("bucket", "set", "events", "--ttl", f"{ttl}s", "--yes")
        # This frees the nodes' disks, and leaves the archive.
        self.delete(self.node, "--from", 0, "--to", FIRST + HOUR)
        self.delete(self.node, *ANN)
        self.assertEqual(self.exported("running"), [2, 5])
        self.check([2, 5])

    def test_a_refused_deletion_changes_no_file(self) -> None:
        self.put(0, 1, {1: "ann", 2: "bob"})
        self.start_service()
        self.check([1, 2])
        self.node.output("view", "create", "numbers", "SELECT date_trunc('hour', time) AS t, n, "
                         "count(*) AS events FROM events GROUP BY t, n", "--since", FIRST)
        with self.node.client() as client:
            self.wait_until(lambda: client.seconds(bucket="numbers"), "the view has its hour")
        self.node.output("bucket", "set", "events", "--ttl", "1h", "--yes")
        refused = self.node.cli("delete", "--from", 0, "--to", "now", *ANN, "--yes")
        self.assertIn(b"nothing was deleted", refused.stderr)
        self.check([1, 2])

    def test_the_command_names_the_export_for_which_it_waits(self) -> None:
        self.put(0, 1, {1: "ann", 2: "bob"})
        self.start_service()
        self.check([1, 2])
        self.await_service()
        self.service.send_signal(signal.SIGSTOP)
        self.addCleanup(self.service.send_signal, signal.SIGCONT)
        log = pathlib.Path(self.root, "delete.log")
        with log.open("wb") as file:
            deletion = self.spawn(support.CLI, "--endpoint", self.node.grpc, "delete", "--from", 0,
                                  "--to", "now", *ANN, "--yes", stdout=file, stderr=file)
        self.wait_until(lambda: "waiting for export" in log.read_text(), log.read_text)
        self.assertIsNone(deletion.poll())
        self.service.send_signal(signal.SIGCONT)
        self.assertEqual(deletion.wait(), 0, log.read_text())
        self.assertEqual(self.exported("running"), [2])


if __name__ == "__main__":
    support.main()
