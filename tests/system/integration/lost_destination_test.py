"""Backups, exports, and archives write nothing below the mount point of a missing disk."""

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

    def test_an_export_of_the_next_range_fails_until_its_group_is_removed(self):
        node = self.start()
        self.load(node, visits(past_hour(4), 3, step=HOUR))

        def export(hours_ago, code=0):
            return self.run_on(node, self.destination, "export", "--from", past_hour(hours_ago),
                               "--to", past_hour(hours_ago - 1), code=code)

        self.assertIn("0 events", export(5))  # the group exists, and has no files yet
        export(4)
        self.unmount()
        said = export(3, code=1)
        self.mount()
        export(3)
        self.assertEqual(len(self.events()), 8)
        self.unmount()
        node.output("group", "remove", re.search(r"group remove ([\w-]+)", said)[1])
        export(2)
        self.assertEqual(len(self.events()), 4)

    def test_a_repeated_range_warns_that_the_disk_misses_a_deletion(self):
        node, first = self.start(), past_hour(2)
        self.load(node, [f'{{"timestamp":{first},"type":"WEB","n":{n}}}' for n in range(2)])
        options = ("--from", first, "--to", first + 600)
        self.run_on(node, self.destination, "export", *options)
        node.output("delete", *options, "--where", "n = 0", "--yes")
        self.unmount()
        said = self.assert_done(node.cli("export", self.destination.text, *options)).stderr.decode()
        self.assertIn("not mounted", said)
        shutil.rmtree(self.destination.text)
        self.mount()
        node.output("group", "remove", re.search(r"group remove ([\w-]+)", said)[1])
        self.run_on(node, self.destination, "export", *options, "--overwrite")
        self.assertEqual([event["n"] for event in self.events()], [1])

    def test_an_export_service_waits_for_its_disk_and_does_not_start_without_it(self):
        node, first = self.start(), int(time.time()) // 10 * 10 - 40
        self.load(node, visits(first, 1))
        options = ("--every", "10s", "--from", first)
        service = self.spawn(support.CLI, "--endpoint", node.grpc, "export", self.destination.text,
                             *options, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.wait_until(lambda: any(name.endswith(".json") for name in self.destination.names()),
                        "the first window is written", seconds=100)
        self.unmount()
        self.load(node, visits(first + 1, 1))
        self.wait_until(lambda: b"have gone" in node.cli("group", "list").stdout,
                        "the group shows the error")
        self.assertIn("have gone", self.run_on(node, self.destination, "export", *options, code=1))
        self.mount()
        self.wait_until(lambda: len(self.events()) == 8, "the late events are written", seconds=100)
        self.assertEqual(process.end(service, signal.SIGTERM), 0)

    def test_an_export_of_a_user_with_one_bucket_notices_too(self):
        node, first = self.start(), int(time.time()) // 10 * 10 - 40
        self.load(node, visits(first, 1) + visits(first + 10, 1))
        password = pathlib.Path(self.root, "password")
        password.write_text("a long password of a test")
        login = {"CARILLON_USER": "ann", "CARILLON_PASSWORD_FILE": str(password)}
        node.output("user", "create", "ann", "--password-file", password)
        node.output("user", "create", "bob", "--admin", "events", "--password-file", password,
                    environment=login)
        self.destination.environment = {**login, "CARILLON_USER": "bob"}
        options = ("--every", "10s", "--from", first)
        service = self.spawn(support.CLI, "--endpoint", node.grpc, "export", self.destination.text,
                             *options, "--parallel", 1, environment=self.destination.environment,
                             stdout=subprocess.DEVNULL)
        self.wait_until(lambda: sum(one.endswith(".json") for one in self.destination.names()) == 2,
                        "both windows are written", seconds=100)
        self.assertEqual(process.end(service, signal.SIGTERM), 0)
        self.unmount()
        self.assertIn("have gone", self.run_on(node, self.destination, "export", *options, code=1))

    def test_an_archive_keeps_its_events_in_the_spool(self):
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

        def await_error(running):
            return running.await_status(lambda one: one["archive"]["trouble"])["archive"]["trouble"]

        self.assertEqual(stop_and_read(start_and_post(1)), [1])
        self.unmount()
        running = start_and_post(2)
        self.assertIn("have gone", await_error(running))
        self.mount()
        self.assertEqual(stop_and_read(running), [1, 2])
        for name in self.destination.names():  # a program that moves the files leaves directories
            self.destination.remove(name)
        self.assertEqual(stop_and_read(start_and_post(3)), [3])
        self.unmount()
        running = start_and_post(4)
        pathlib.Path(re.search(r"remove (\S+)", await_error(running))[1]).unlink()
        self.assertEqual(stop_and_read(running), [4])


if __name__ == "__main__":
    support.main()
