"""In an emptied destination, a backup or an export writes nothing. An archive warns and goes on."""

import pathlib
import re
import shutil
import signal
import subprocess
import time

from harness import backups, collector, peers, process, support
from harness.backups import HOUR, past_hour, visits


class LostDestinationTest(backups.BackupTest):
    def setUp(self):
        super().setUp()
        self.mount_point = pathlib.Path(self.root, "mnt")
        self.disk = pathlib.Path(self.root, "disk")
        self.destination = self.directory_destination("mnt/carillon")

    def unmount(self):
        self.mount_point.rename(self.disk)
        self.mount_point.mkdir()

    def mount(self):
        self.assertEqual(list(self.mount_point.iterdir()), [])
        self.disk.replace(self.mount_point)

    def events(self):
        return [event for name in self.destination.names() if name.endswith(".zst")
                for event in peers.events_of(self.destination.read(name), name)]

    def test_a_backup_fails_until_its_disk_returns_or_it_is_forgotten(self):
        node, destination = self.start(), self.destination
        self.load(node, visits(past_hour(1), 3))
        self.back_up(node, destination, "--max-lag", "1h")
        self.unmount()
        for mode in (["--once", "--max-lag", "1h"], ["--once"], ["--bucket", "events"], []):
            self.assertIn("backup forget", self.run_on(node, destination, "backup", *mode, code=1))
        link = self.directory_destination("link/carillon")
        pathlib.Path(self.root, "link").symlink_to(self.mount_point)
        self.assertIn("is gone", self.run_on(node, link, "backup", "--once", code=1))
        self.wait_until(lambda: b"is gone" in node.cli("ring", "status").stdout,
                        "ring status reports the lost destination")
        self.mount()
        self.assertEqual(self.back_up(node, destination, "--max-lag", "1h")["events"], 0)
        self.run_on(node, destination, "backup status")
        self.unmount()
        self.run_on(node, destination, "backup forget")
        self.assertEqual(self.back_up(node, destination, "--max-lag", "1h")["events"], 12)

    def test_an_export_of_the_next_range_needs_only_its_owner_file(self):
        node = self.start()
        self.load(node, visits(past_hour(4), 3, step=HOUR))

        def export(hours_ago, code=0):
            return self.run_on(node, self.destination, "export", "--from", past_hour(hours_ago),
                               "--to", past_hour(hours_ago - 1), code=code)

        self.assertIn("0 events", export(5))  # the group exists, and has no files yet
        export(4)
        for year in pathlib.Path(self.destination.text).glob("2*"):
            shutil.rmtree(year)
        export(3)
        self.assertEqual(len(self.events()), 4)
        shutil.rmtree(self.destination.text)
        said = export(2, code=1)
        node.output("group", "remove", re.search(r"group remove ([\w-]+)", said)[1])
        export(2)
        self.assertEqual(len(self.events()), 4)

    def test_a_repeated_range_fails_until_its_disk_is_back_and_then_follows_a_deletion(self):
        node, first = self.start(), past_hour(2)
        self.load(node, [f'{{"timestamp":{first},"type":"WEB","n":{n}}}' for n in range(2)])
        options = ("--from", first, "--to", first + 600)
        self.run_on(node, self.destination, "export", *options)
        node.output("delete", *options, "--where", "n = 0", "--yes")
        self.unmount()
        self.assertIn("mount its disk",
                      self.run_on(node, self.destination, "export", *options, code=1))
        self.mount()
        self.run_on(node, self.destination, "export", *options)
        self.assertEqual([event["n"] for event in self.events()], [1])

    def test_a_deletion_waits_while_the_disk_of_a_running_export_is_away(self):
        node, first = self.start(), int(time.time()) // 10 * 10 - 40
        self.load(node, [f'{{"timestamp":{first},"type":"WEB","n":{n}}}' for n in range(2)])
        options = ("--every", "10s", "--from", first)
        service = self.spawn(support.CLI, "--endpoint", node.grpc, "export", self.destination.text,
                             *options, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.wait_until(
            lambda: any(name.endswith(".manifest.json") for name in self.destination.names()),
            "the window is written", seconds=100)
        self.unmount()
        with node.client() as client:
            client.request("POST", "/v1/buckets/events/delete",
                           f'{{"from":{first},"to":{first + 1},"where":"n = 0"}}')

            def job():
                return client.get("/v1/jobs").json()["jobs"][0]

            self.wait_until(lambda: "cannot rewrite" in job().get("error", ""), job, seconds=100)
            self.mount()
            self.wait_until(lambda: job()["state"] == "done", job, seconds=100)
        self.assertEqual([event["n"] for event in self.events()], [1])
        self.assertEqual(process.end(service, signal.SIGTERM), 0)

    def test_an_export_of_a_user_with_one_bucket_notices_too(self):
        node, first = self.start(), past_hour(2)
        self.load(node, visits(first, 1))
        password = pathlib.Path(self.root, "password")
        password.write_text("a long password of a test")
        login = {"CARILLON_USER": "ann", "CARILLON_PASSWORD_FILE": str(password)}
        node.output("user", "create", "ann", "--password-file", password)
        node.output("user", "create", "bob", "--admin", "events", "--password-file", password,
                    environment=login)
        self.destination.environment = {**login, "CARILLON_USER": "bob"}
        options = ("export", "--from", first, "--to", first + 600)
        self.assertNotIn("have gone", self.run_on(node, self.destination, *options))
        self.unmount()
        self.assertIn("have gone", self.run_on(node, self.destination, *options, code=1))

    def test_an_archive_warns_and_goes_on(self):
        config = pathlib.Path(self.root, "collector.toml")
        config.write_text(f'open = "acme"\narchive = "{self.destination.text}"\n')

        def start_and_post(number):
            running = collector.Collector(self.root + "/spool", "", "--config", str(config))
            self.addCleanup(running.kill)
            self.assertEqual(running.post({"type": "WEB", "n": number}).status, 200)
            return running

        def stop_and_read(running):
            self.assertEqual(running.stop(), 0)
            return sorted(event["n"] for event in self.events())

        self.assertEqual(stop_and_read(start_and_post(1)), [1])
        self.unmount()
        running = start_and_post(2)
        self.assertEqual(stop_and_read(running), [2])
        self.assertEqual(running.log().count("have gone"), 1)
        running = start_and_post(3)
        self.assertEqual(stop_and_read(running), [2, 3])


if __name__ == "__main__":
    support.main()
