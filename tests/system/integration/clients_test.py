"""Real clients, unmodified, against a real collector before a real node.

They are npm packages (clients/package.json), put into build/clients at the first run; if that
fails, these tests are skipped.
"""

import contextlib
import functools
import http.server
import json
import os
import shutil
import subprocess
import threading
import unittest

from harness import collector, support

HERE = os.path.dirname(os.path.abspath(__file__))
SOURCE = os.path.join(HERE, "clients")
INSTALLED = os.path.join(support.REPOSITORY, "build", "clients")
COUNT = 20


@functools.cache
def install():
    return subprocess.run([os.path.join(HERE, "..", "install_npm"), SOURCE, INSTALLED],
                          capture_output=True, text=True, check=False, timeout=600)


def require_clients(test):
    if install().returncode != 0:
        test.skipTest(f"npm install failed: {install().stderr.strip()[-300:]}")


class WithClients(support.NodeTest):
    def setUp(self):
        require_clients(self)
        super().setUp()
        self.node = self.start()
        self.running = collector.Collector(os.path.join(self.root, "spool"), self.node.grpc,
                                           "--open", "shop", "--forward", "127.0.0.1:0")
        self.addCleanup(self.running.kill)

    def send(self, client, where="http"):
        """What the client says of it."""
        done = subprocess.run(
            ["node", os.path.join(SOURCE, "send.mjs"), client,
             f"http://{self.running.addresses[where]}", str(COUNT)],
            capture_output=True, check=False, timeout=60,
            env=dict(os.environ, CARILLON_CLIENTS=INSTALLED))
        self.assertEqual(done.returncode, 0, done.stderr.decode()[-2000:])
        return json.loads(done.stdout.splitlines()[-1])

    def check(self, number_of, **where):
        """Every event is in the store, once."""
        events = collector.await_events(self.node, COUNT, **where)
        self.assertEqual(sorted(map(number_of, events)), list(range(COUNT)), events[:2])


class ClientsTest(WithClients):
    def test_splunk_logging(self):
        said = self.send("splunk")
        self.assertEqual((said["error"], said["errors"]), (None, []))
        self.check(lambda event: event["message"]["n"])

    def test_segments_library(self):
        self.assertEqual(self.send("segment")["errors"], [])
        self.check(lambda event: event["properties"]["n"])

    def test_opentelemetry_as_json(self):
        self.assertEqual(self.send("otlpJson")["failures"], [])
        self.check(lambda event: int(event["attributes"]["n"]))

    def test_opentelemetry_as_protobuf(self):
        self.assertEqual(self.send("otlpProtobuf")["failures"], [])
        self.check(lambda event: int(event["attributes"]["n"]))

    def test_elasticsearchs_bulk(self):
        said = self.send("elasticsearch")
        self.assertEqual((said["errors"], said["items"]), (False, [201] * COUNT))
        self.check(lambda event: event["n"])

    def test_winston_loki(self):
        self.assertEqual(self.send("winstonLoki")["errors"], [])
        self.check(lambda event: int(event["message"].split()[1]))

    def test_fluent_logger_with_acknowledgements(self):
        self.send("fluentLogger", where="forward")
        self.check(lambda event: event["n"])

    def test_fluent_org_logger_compressed_with_acknowledgements(self):
        self.send("fluentOrg", where="forward")
        self.check(lambda event: event["n"])


class RepeatsTest(WithClients):
    """What clients send again because they did not hear the answer is stored once."""

    @contextlib.contextmanager
    def deaf(self, times):
        """Passes requests on, and says 503 instead of the answer to the first so many."""
        target = self.running
        counts = {"lost": 0, "passed": 0}

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_POST(self):  # pylint: disable=invalid-name
                body = self.rfile.read(int(self.headers["Content-Length"]))
                headers = {name.replace("-", "_"): value for name, value in self.headers.items()
                           if name.lower() not in ("host", "content-length", "connection")}
                answer = target.post(body, path=self.path, **headers)
                counts["passed"] += 1
                status = answer.status
                if counts["lost"] < times:
                    counts["lost"] += 1
                    status = 503
                self.send_response(status)
                self.send_header("Content-Length", str(len(answer.body)))
                self.end_headers()
                self.wfile.write(answer.body)

            def log_message(self, *_):
                pass

        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        self.running.addresses["deaf"] = f"127.0.0.1:{server.server_address[1]}"
        try:
            yield counts
        finally:
            server.shutdown()
            thread.join()
            server.server_close()

    def test_segments_library_that_sends_again(self):
        with self.deaf(times=2) as counts:
            self.assertEqual(self.send("segment", where="deaf")["errors"], [])
        self.assertEqual(counts, {"lost": 2, "passed": COUNT // 5 + 2})
        self.check(lambda event: event["properties"]["n"])
        self.assertEqual(self.running.stop(), 0)
        self.check(lambda event: event["properties"]["n"])


class QuietFiles(http.server.SimpleHTTPRequestHandler):
    """The pages, and the libraries beside them."""

    LIBRARIES = {"td.min.js": "td-js-sdk", "mixpanel.umd.js": "mixpanel-browser",
                 "array.full.js": "posthog-js"}

    def translate_path(self, path):
        name = os.path.basename(path.partition("?")[0])
        if name in self.LIBRARIES:
            return os.path.join(INSTALLED, "node_modules", self.LIBRARIES[name], "dist", name)
        return os.path.join(SOURCE, name)

    def log_message(self, format, *arguments):
        pass


class PagesTest(WithClients):
    """Libraries for browsers, in pages of another origin, in jsdom."""

    def browse(self, url):
        """What the page says in the end."""
        page = subprocess.run(
            ["node", os.path.join(SOURCE, "browser.mjs"), url], capture_output=True, check=False,
            timeout=60, env=dict(os.environ, CARILLON_CLIENTS=INSTALLED))
        return (page.stdout or page.stderr).decode()

    @contextlib.contextmanager
    def pages(self):
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), QuietFiles)
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        try:
            yield f"http://127.0.0.1:{server.server_address[1]}"
        finally:
            server.shutdown()
            thread.join()
            server.server_close()

    def open(self, name):
        """Every event of the page is said to be kept."""
        with self.pages() as origin:
            said = self.browse(f"{origin}/{name}?count={COUNT}&key=1/any"
                               f"&collector=http://{self.running.http}")
        self.assertIn(" ".join(["kept"] * COUNT), said)

    def test_treasure_datas_sdk(self):
        self.open("page.html")
        self.check(lambda event: event["n"])

    def test_mixpanels_library_with_an_emoji(self):
        self.open("mixpanel.html")
        self.check(lambda event: event["properties"]["n"])
        events = collector.await_events(self.node, COUNT)
        self.assertEqual({event["event"] for event in events}, {"Liked \U0001f600"})

    def test_posthogs_library_with_an_emoji_as_its_page_is_left(self):
        self.open("posthog.html")
        self.check(lambda event: event["properties"]["n"])
        events = collector.await_events(self.node, COUNT)
        self.assertEqual({event["event"] for event in events}, {"Liked \U0001f600"})


@unittest.skipIf(shutil.which("chromium") is None, "there is no chromium")
class BrowserTest(PagesTest):
    """The same in headless Chromium."""

    def browse(self, url):
        return subprocess.run(
            ["chromium", "--headless", "--disable-gpu", "--disable-background-networking",
             *(["--no-sandbox"] if os.geteuid() == 0 else []),  # root has none
             "--user-agent=Mozilla/5.0 (X11; Linux x86_64) Chrome/156.0.0.0 Safari/537.36",
             f"--user-data-dir={os.path.join(self.root, 'browser')}",
             "--virtual-time-budget=20000", "--dump-dom", url],
            capture_output=True, check=False, timeout=120).stdout.decode()


if __name__ == "__main__":
    support.main()
