"""Senders over TCP that are not acknowledged, and those whose chunks have no names of their own."""

import hashlib
import socket
import time

from harness import collector, support
from collector_test import WithCollector

LINES, RATE = 5000, 500


def text(value):
    value = value.encode() if isinstance(value, str) else value
    head = bytes([0xa0 + len(value)]) if len(value) < 32 else b"\xd9" + bytes([len(value)])
    return head + value


def entry(seconds, line):
    return b"\x92\xce" + seconds.to_bytes(4, "big") + b"\x81" + text("log") + text(line)


class StreamsTest(WithCollector):
    def connect(self, running, name, source="127.0.0.1"):
        host, _, port = running.addresses[name].rpartition(":")
        connection = socket.create_connection((host, int(port)), timeout=support.HTTP_SECONDS,
                                              source_address=(source, 0))
        self.addCleanup(connection.close)
        return connection

    def start_stream(self, name, **options):
        return self.start_collector(f"--{name}", "127.0.0.1:0", "--stream-tenant", "acme",
                                    open_=None, **options)

    def test_a_quota_per_second_holds_a_syslog_client_and_loses_nothing(self):
        """Three times as much as its tenant may send, over one connection."""
        running = self.start_stream("syslog", tenants=(
            f"[tenants.acme.quota]\nevents_per_second = {RATE}\n"))
        begin = time.monotonic()
        with self.connect(running, "syslog") as client:
            client.settimeout(120)
            for i in range(LINES):
                client.sendall(b"<13>1 - h app - - - line %d\n" % i)
                ahead = (i + 1) / (3 * RATE) - (time.monotonic() - begin)
                if ahead > 0.01:
                    time.sleep(ahead)
        events = collector.await_events(self.node, LINES)
        lines = sorted(int(event["message"].split()[1]) for event in events)
        self.assertEqual(lines, list(range(LINES)), f"{len(lines)} lines, {running.log()}")
        self.assertGreater(running.metric("over_quota_total", tenant="acme"), 0)  # it was held
        if support.LONG:
            self.assertTrue(-5 < time.monotonic() - begin - LINES / RATE < 10)

    def send_chunk(self, client, entries, acknowledged=True):
        """As Fluent Bit does: the chunk's name is a hash of what is in it."""
        name = hashlib.sha512(entries).hexdigest()[:32]
        client.sendall(b"\x93" + text("web") + b"\xc6" + len(entries).to_bytes(4, "big") + entries
                       + b"\x82" + text("chunk") + text(name) + text("fluent_signal") + b"\x00")
        if acknowledged:
            self.assertEqual(client.recv(100), b"\x81" + text("ack") + text(name))

    def test_equal_lines_of_fluent_bit_are_all_stored_and_a_repeat_is_not(self):
        running = self.start_stream("forward", tenants="[tenants.acme]\n")
        line = entry(self.now, "GET /health")
        one = self.connect(running, "forward", "127.0.0.1")
        two = self.connect(running, "forward", "127.0.0.2")
        for client in (one, two, one):
            self.send_chunk(client, line)
        one.close()
        self.send_chunk(self.connect(running, "forward"), line)
        self.assertEqual(len(collector.await_events(self.node, 4)), 4)
        # The acknowledgement does not arrive: sent again, it is the same chunk.
        other = entry(self.now, "GET /")
        lost = self.connect(running, "forward")
        self.send_chunk(lost, other, acknowledged=False)
        running.await_metric("events_total", 5, tenant="acme", result="accepted")
        time.sleep(0.2)  # so that it is written
        lost.close()
        self.send_chunk(self.connect(running, "forward"), other)
        running.stop()
        events = collector.await_events(self.node, 5)
        self.assertEqual(sorted(event["log"] for event in events), ["GET /"] + ["GET /health"] * 4)


if __name__ == "__main__":
    support.main()
