"""docs/examples/logger.py and feeder.py, as they are shipped."""

import contextlib
import json
import signal
import socket
import subprocess
import sys
import threading
import time
from decimal import Decimal

from harness import debian_python, ledger, support  # noqa: F401

import carillon

LINES = b'{"user":1}\n{"user":2}\n'


class LoggerTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.node = self.start()
        self.client = self.enterContext(self.node.client())

    def start_logger(self, *addresses):
        return self.spawn(sys.executable, ledger.LOGGER, *addresses, self.node.http, bufsize=0,
                          stdin=subprocess.PIPE, stderr=subprocess.PIPE)

    def watermark(self):
        return self.client.get("/v1/seconds", from_="-1s").json()["watermarks"].get("1", 0)

    def stored(self):
        return [json.loads(line) for line in self.client.get(
            "/v1/events", from_="-1h", with_="key").body.splitlines()]

    def test_it_repeats_a_408_and_keeps_its_connection(self):
        server = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        logger = self.start_logger(f"127.0.0.1:{server.getsockname()[1]}")
        link = self.enterContext(server.accept()[0])
        host, _, port = self.node.http.rpartition(":")
        node = self.enterContext(socket.create_connection((host, int(port))))

        def copy_responses():
            with contextlib.suppress(OSError):
                while data := node.recv(1 << 16):
                    statuses.append(data[:12])
                    link.sendall(data)

        statuses, requests = [], 0
        threading.Thread(target=copy_responses, daemon=True).start()
        logger.stdin.write(LINES)
        while requests < 2:  # the second request stalls in its header
            data = link.recv(1 << 16)
            self.assertTrue(data, "the logger has closed its connection")
            requests += data.startswith(b"PUT")
            node.sendall(data if requests < 2 else data[:40])
        self.wait_until(lambda: b"HTTP/1.1 408" in statuses, "the node gives up the request")
        logger.communicate()
        self.assertEqual(logger.returncode, 0)
        self.assertEqual([line["event"] for line in self.stored()], [{"user": 1}, {"user": 2}])

    def test_lines_of_an_outage_keep_their_seconds_and_hold_the_seal(self):
        logger = self.start_logger()
        self.wait_until(self.watermark, "the logger announces itself")
        self.node.process.send_signal(signal.SIGSTOP)
        began = int(time.time())
        # The pipe holds less than one line, so a write ends only when the logger reads.
        line = b'{"text":"%s"}\n' % (200_000 * b"a")
        while time.time() < began + 3:
            logger.stdin.write(line)
            time.sleep(0.2)
        logger.stdin.write(200_000 * b" " + b"\n")
        ended = int(time.time())
        time.sleep(1)
        self.node.process.send_signal(signal.SIGCONT)
        marked = self.client.get("/v1/events", follow=1, with_="key", marks=1, from_=began,
                                 to=ended + 1).body.splitlines()
        logger.communicate()
        stored = self.stored()
        self.assertLessEqual(max(line["epoch"] for line in stored), ended)
        self.assertEqual(sum(b'"event"' in line for line in marked), len(stored))

    def test_sigterm_sends_the_last_lines_and_holds_no_reader(self):
        logger = self.start_logger()
        self.wait_until(self.watermark, "the logger announces itself")
        logger.stdin.write(LINES)
        logger.terminate()
        self.assertEqual(logger.wait(), 0)
        self.assertEqual([line["epoch"] <= self.watermark() for line in self.stored()], [True] * 2)
        later = self.watermark() + 1
        self.wait_until(lambda: time.time() > later, "the next second begins")
        self.client.request("PUT", f"/v1/chunks/{later}:1:c:app::chunk0", b"", commit=1, seal=7)
        self.assertEqual(self.watermark(), later)

    def test_a_wrong_address_or_name_ends_it_with_a_reason(self):
        for address, name, reason in (("127.0.0.1:port", "a", b"port"),
                                      (self.node.http, "a b", b"writer")):
            done = subprocess.run([sys.executable, ledger.LOGGER, address], input=LINES,
                                  env={"WRITER": name}, capture_output=True, check=False)
            self.assertEqual(done.returncode, 1)
            self.assertIn(reason, done.stderr)

    def test_bad_lines_are_printed_and_the_others_are_stored(self):
        large = json.dumps({"a": self.random.randbytes(600_000).hex()}).encode()
        bad = [b"oops", b"[1]", b'{"a":NaN}', b'{"a":"\xff"}', large]
        logger = self.start_logger()
        _, said = logger.communicate(b"\n".join(
            [*(b'{"n":%d}\n%s' % pair for pair in enumerate(bad)), b"", b'{"n":5}']))
        self.assertEqual((logger.returncode, said.count(b"skipped")), (0, len(bad)), said)
        stored = self.stored()
        self.assertCountEqual([line["event"]["n"] for line in stored], range(6))
        self.assertLessEqual(stored[-1]["epoch"], self.watermark())


class FeederTest(support.NodeTest):
    def test_it_prints_each_second_once_through_a_deletion_and_a_restart(self):
        node = self.start(http_listen=support.free_address())
        first = int(time.time()) - 20

        def put(second, number, body, **query):
            with node.client() as client:
                path = f"/v1/chunks/{first + second}:1:c:WEB::chunk{2**32 + number}"
                self.assertEqual(client.request("PUT", path, body, commit=1, **query).status, 200)

        def assert_next(second, *users, **flags):
            line = next(line for line in map(json.loads, feeder.stdout)
                        if line["events"] or line["second"] >= first + second)
            self.assertEqual(line, {"second": first + second, **flags,
                                    "events": [{"user": user} for user in users]})

        put(0, 0, LINES, seal=7)
        put(1, 0, b'{"user":3}')
        feeder = self.spawn(sys.executable, ledger.FEEDER, node.http, stdout=subprocess.PIPE)
        assert_next(0, 1, 2)
        put(0, 1, b'{"user":4}')
        assert_next(0, 4, late=True)
        node.output("delete", "--from", "-1h", "--to", "now", "--where", '"user" = 1', "--yes")
        assert_next(0, 4, 2, replaces=True)
        node.kill()
        node = self.start(http_listen=node.http)
        put(1, 1, b'{"user":5}', seal=7)
        assert_next(1, 3, 5)
        put(2, 0, b"", seal=7)
        assert_next(2)

    def test_it_and_the_python_client_read_the_deepest_event_and_a_long_integer(self):
        node = self.start()
        second = int(time.time()) - 20
        deep, digits = b'{"a":' * 1000 + b"1" + b"}" * 1000, "9" * 4301
        with node.client() as client:
            response = client.request("PUT", f"/v1/chunks/{second}:1:c:WEB::chunk{2**32}",
                                      deep + b'\n{"a":%s,"b":2}' % digits.encode(),
                                      commit=1, seal=7)
        self.assertEqual(response.status, 200)
        feeder = self.spawn(sys.executable, ledger.FEEDER, node.http, stdout=subprocess.PIPE)
        self.assertIn(b'[%s,{"a":%s,"b":2}]' % (deep, digits.encode()),
                      next(line for line in feeder.stdout if b'"a"' in line).replace(b" ", b""))
        with carillon.Client(node.grpc) as client:
            value, long = client.read("-1h")
        for _ in range(1000):
            value = value["a"]
        self.assertEqual((value, long), (1, {"a": Decimal(digits), "b": 2}))


if __name__ == "__main__":
    support.main()
