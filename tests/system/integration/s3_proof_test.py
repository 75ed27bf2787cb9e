"""A proxy before S3 answers instead of it. No command takes that answer for S3's."""

import os

from harness import backups, peers, process, s3_server, support

PAGES = [(200, {"Content-Type": "text/html", "ETag": '"5f-16"'}, b"<html>Back soon</html>"),
         (200, {"Content-Type": "application/json"}, b'{"status":"maintenance"}'),
         (200, {}, b"")]
NO_ROUTE = (404, {"Content-Type": "text/plain"}, b"404 page not found")
REFUSAL = "the response is not from S3"


class ProofTest(backups.BackupTest):
    def setUp(self):
        super().setUp()
        self.server = s3_server.S3Server()
        self.addCleanup(self.server.stop)
        self.server.keys_per_page = 100
        self.destination = backups.Directory("s3://logs/all")
        self.destination.environment = self.server.environment
        self.node = self.start()
        self.lines = self.load(self.node, backups.visits(backups.past_hour(1), 3))

    def show(self, page, *methods):
        self.server.page = lambda method, _: page if method in methods else None

    def export_despite(self, page, *methods):
        """Ends the page when the export has reported it. Returns the number of exported events."""
        self.show(page, *methods)
        with process.Process(
                [support.CLI, "--endpoint", self.node.grpc, "export", self.destination.text,
                 "--from", backups.past_hour(1)], os.path.join(self.root, "export.log"),
                environment=self.server.environment) as export:
            self.wait_until(lambda: REFUSAL in export.log() or export.process.poll() is not None,
                            export.log)
            self.assertIn(REFUSAL, export.log())
            self.show(None)
            self.assertEqual(export.process.wait(support.CLI_SECONDS), 0, export.log())
        return sum(len(peers.events_of(data, name)) for name, data in self.server.objects.items()
                   if name.endswith(".zst"))

    def test_an_export_writes_its_file_again(self):
        for n, page in enumerate(PAGES, 1):
            self.lines += self.load(self.node, backups.visits(backups.past_hour(1) + 10 * n, 1))
            self.assertEqual(self.export_despite(page, "PUT"), len(self.lines))

    def test_an_export_removes_its_file_again(self):
        for n, page in enumerate([PAGES[0], NO_ROUTE], 1):
            self.load(self.node, backups.visits(backups.past_hour(1) + 10 * n, 1))
            self.run_on(self.node, self.destination, "export", "--from", backups.past_hour(1))
            self.delete(self.node)
            self.assertEqual(self.export_despite(page, "DELETE"), 0)

    def test_a_page_is_not_read_as_a_file(self):
        for page in PAGES:
            self.assertEqual(self.export_despite(page, "GET", "PUT"), len(self.lines))

    def test_a_page_that_ends_before_the_proof_is_not_read_as_a_file(self):
        for page in PAGES:
            once = [page]
            self.server.page = lambda method, _: once.pop() if method == "GET" and once else None
            self.run_on(self.node, self.destination, "export", "--from", backups.past_hour(1))
            self.assertFalse(once)

    def test_a_backup_reports_a_failed_check_for_missed_deletions(self):
        self.back_up(self.node, self.destination)
        self.delete(self.node)
        earlier = set(self.server.objects)

        def page(_, path):
            is_saved = any("catalog" in name for name in set(self.server.objects) - earlier)
            return (400, {}, b"") if is_saved and "states" in path else None

        self.server.page = page
        self.assertIn("cannot check whether this backup has missed deletions of bucket events",
                      self.run_on(self.node, self.destination, "backup", "--once"))

    def test_a_server_without_the_headers_of_s3_works(self):
        self.server.own_headers = {}
        self.back_up(self.node, self.destination)
        self.assertIn("12 events", self.run_on(None, self.destination, "backup verify", "--read"))


if __name__ == "__main__":
    support.main()
