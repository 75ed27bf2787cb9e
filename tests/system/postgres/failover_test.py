"""Which node gets a query if the first one is frozen, refuses, or is merely slow."""

import http.server
import socket
import threading

from harness import postgres, support

ANSWER = b'{"columns":["count"],"rows":[[42]],"complete_to":null,"partial":false,"read":{}}\n'


class FailoverTest(postgres.PostgresTest):
    def setUp(self):
        super().setUp()
        self.node = self.start()
        self.node.output("load", "--time", "now", "-", stdin=b'{"type":"web"}\n')
        self.database = self.serve(self.node)
        self.probed = threading.Event()

    def mock_node(self, status_of_query, status_of_probe=lambda headers: 404):
        """Returns its address. With a status of None, it closes the connection. A node of 0.1.0
        answers probes with 404."""
        probed = self.probed

        class Handler(http.server.BaseHTTPRequestHandler):
            def respond(self, status):
                self.wfile.write(b"HTTP/1.0 %d X\r\n\r\n%s" % (status, ANSWER))

            def do_GET(self):
                self.respond(status_of_probe(self.headers))
                probed.set()

            def do_POST(self):
                self.rfile.read(int(self.headers["Content-Length"]))
                if status := status_of_query():
                    self.respond(status)

        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        self.addCleanup(server.shutdown)
        return f"127.0.0.1:{server.server_port}"

    def count_at(self, *nodes):
        self.connect("postgres").execute(
            f"ALTER SERVER carillon OPTIONS (SET nodes '{','.join(nodes)}')")
        return self.database.execute("SELECT count(*) FROM web").fetchone()[0]

    def test_a_frozen_node_is_passed_by_and_not_asked_again(self):
        with socket.create_server(("127.0.0.1", 0)) as frozen:
            nodes = f"127.0.0.1:{frozen.getsockname()[1]}", self.node.http
            self.assertEqual([self.count_at(*nodes), self.count_at(*nodes)], [1, 1])
            frozen.setblocking(False)
            methods = []
            with self.assertRaises(BlockingIOError):
                while True:
                    with frozen.accept()[0] as connection:
                        methods.append(connection.recv(4))
            self.assertEqual(methods.count(b"POST"), 1)

    def test_a_node_that_cannot_serve_is_passed_by_only_for_a_better_one(self):
        refusing = self.mock_node(lambda: 503)
        self.assertEqual(self.count_at(refusing, self.mock_node(lambda: None), self.node.http), 1)
        for other in (refusing, support.free_address()):
            starting = self.mock_node([200, 503, 503, 503, 503].pop)
            self.assertEqual(self.count_at(starting, other), 42)

    def test_a_query_that_a_proxy_has_swallowed_is_repeated(self):
        repeated, attempts = threading.Event(), []
        self.addCleanup(repeated.set)

        def swallow_the_first():
            attempts.append(None)
            if len(attempts) == 1:
                repeated.wait()
                return None
            repeated.set()
            return 200

        def pass_on(headers):
            with self.node.client() as client:
                return client.request("GET", "/livez", headers=dict(headers)).status

        self.assertEqual(self.count_at(self.mock_node(swallow_the_first, pass_on)), 42)

    def test_a_long_query_stays_at_its_node(self):
        def after_two_probes():
            for _ in range(2):
                self.assertTrue(self.probed.wait(support.HTTP_SECONDS))
                self.probed.clear()
            return 200

        self.assertEqual(self.count_at(self.mock_node(after_two_probes), self.node.http), 42)


if __name__ == "__main__":
    support.main()
