"""The table of hangs. A test is a row: a part that hangs or crawls. See hang_columns.py.

While the part hangs, `ring status` names it, and each column advances unless it cannot do without
that part. Then all heals without a command. Each row prints its longest waits, and asserts none.
"""

import json
import pathlib
import signal
import threading
import time

from harness import cluster, debian_python, peers, relay, s3_server  # noqa: F401
from harness.slow_disk import HANGS, is_ready

from hang_columns import SICK_NODE, SINCE, ColumnsTest, Refused, now


class RowTest(ColumnsTest):
    def check_row(self, row, culprit, heal, but=(), meanwhile=lambda: None):
        """Call it when the fault has begun. `but`: the columns that need the hanging part."""
        began, named = now(), None
        try:
            if culprit:
                self.await_named(self.healthy, culprit)
                named = now()
            self.await_progress(but)
            meanwhile()
            self.await_progress(but)
        finally:
            heal()
        self.check_ledger()
        self.print_row(row, began, named, but)
        for name, errors in self.errors(but).items():
            self.assertFalse([one for one in errors if isinstance(one, OSError)], name)


class DiskTest(RowTest):
    config = cluster.CONFIG + "index_buffer_mib = 4\n"

    def check_disk(self, row, seconds=0):
        def meanwhile():
            self.wait_until(lambda: not is_ready(self.sick), "the node is not ready")
            cluster.pause(seconds)

        self.check_row(row, f"{self.sick.directory} on {self.sick.name} hangs",
                       self.sick.disk.delay, meanwhile=meanwhile)
        self.stop_writing()
        self.check_homes_agree()

    def test_reads_hang(self):
        self.start_columns()
        self.sick.disk.delay(reads=HANGS)
        self.check_disk("reads hang")

    def test_reads_crawl(self):
        self.start_columns()
        self.sick.disk.delay(reads=1.8)
        self.check_row("reads take 1.8 s", f"{self.sick.directory} on {self.sick.name} is slow",
                       self.sick.disk.delay)

    def test_reads_are_slow(self):
        self.start_columns()
        self.sick.disk.delay(reads=0.3)
        self.check_row("reads take 0.3 s", None, self.sick.disk.delay)

    def test_syncs_complete_minutes_later(self):
        self.start_columns()
        self.sick.disk.delay(syncs=HANGS)
        self.check_disk("syncs hang for two minutes", seconds=110)

    def test_the_index_hangs(self):
        self.start_columns()
        self.healthy.node.output("bucket", "create", "filler")
        self.sick.disk.delay(reads=HANGS, syncs=HANGS, under="index")
        index = pathlib.Path(self.sick.directory, "index")
        tables = set(index.glob("*.sst"))
        second = int(time.time())
        while set(index.glob("*.sst")) <= tables and is_ready(self.sick):  # until a flush
            second -= 1
            self.healthy.node.output("--bucket", "filler", "load", "-", stdin="\n".join(
                json.dumps({"timestamp": second, "type": f"{n:060}", "subtype": "s" * 60})
                for n in range(500)).encode())
        self.check_disk("the index hangs")

    def test_a_spool_hangs(self):
        def meanwhile():
            errors = self.columns["collector"].errors
            self.wait_until(lambda: any(isinstance(one, Refused) for one in errors()), "a refusal")
            self.assertFalse(is_ready(self.edge))

        self.start_columns()
        self.edge.disk.delay(syncs=HANGS)
        self.check_row("a spool hangs", f"{self.edge.spool} hangs", self.edge.disk.delay,
                       but=["collector"], meanwhile=meanwhile)


class ProcessTest(RowTest):
    def test_a_node_is_frozen(self):
        self.start_columns()
        self.sick.signal(signal.SIGSTOP)
        self.check_row("a node is frozen", f"warning: {self.sick.name} ",
                       lambda: self.sick.signal(signal.SIGCONT), but=SICK_NODE)

    def test_s3_a_webhook_and_a_consumer_hang(self):
        """Three rows at once, because each holds up only its own follower."""
        def fault():
            s3_works.wait()

        def exported():
            return [event["n"] for name, data in s3.objects.copy().items() if name.endswith(".zst")
                    for event in peers.events_of(data, name)]

        self.start_columns()
        s3_works, flag = threading.Event(), pathlib.Path(self.root, "consumer_hangs")
        s3_works.set()
        s3 = s3_server.S3Server(fault)
        self.addCleanup(s3.stop)
        self.spawn_cli("export", "s3://lake/events", "--from", SINCE, "--every", "1h",
                       environment=s3.environment)
        self.wait_until(exported, "the first file")
        began, named = now(), {}
        s3_works.clear()
        self.hook_works.clear()
        flag.touch()
        try:
            late = self.post(self.healthy, ages=[7200])
            for row, culprit in (("a webhook", "hook audit"), ("a consumer", "group billing"),
                                 ("S3", "group export-")):
                self.await_named(self.healthy, culprit)
                named[row] = now()
            self.await_progress(but=["hook", "consume"])
        finally:
            s3_works.set()
            self.hook_works.set()
            flag.unlink()
        self.wait_until(lambda: late <= set(exported()), "the late event is exported")
        self.ledger.check("export", exported(), late)
        self.check_ledger()
        for row, at in named.items():
            self.print_row(f"{row} hangs", began, at, but=["hook", "consume"])


class LinkTest(RowTest):
    """Nodes, and clients of gRPC, reach each node through a relay."""

    def setUp(self):
        super().setUp()
        self.relays = self.enterContext(relay.Relays())

    def make_member(self, name):
        member = super().make_member(name)
        member.relay = cluster.free_port()
        self.relays.add(member.relay, member.grpc_port)
        member.arguments += ["--advertise", self.endpoint_of(member)]
        return member

    def endpoint_of(self, member):
        return f"127.0.0.1:{member.relay}"

    def test_connections_are_forgotten(self):
        """No part stays broken, so none is named."""
        self.start_columns()
        self.relays.forget(self.sick.relay)
        self.check_row("connections are forgotten", None, lambda: None)

    def test_a_link_works_in_one_direction(self):
        self.start_columns()
        self.relays.swallow(self.sick.relay)
        self.check_row("nothing reaches a node", f"warning: {self.sick.name} ",
                       lambda: self.relays.swallow(self.sick.relay, False))


if __name__ == "__main__":
    cluster.main()
