"""After its events have expired, a view has each hour whole, or says that it has not."""

import json
import os
import pathlib
import time

from harness import support

HOUR = int(time.time()) // 3600 * 3600 - 5 * 3600
PAGES = "SELECT date_trunc('hour', time) AS t, url, count(*) AS n FROM events GROUP BY 1, 2"
PARTIAL = 3


def lines_of(events):
    return "".join(json.dumps({"type": "web", **event}) + "\n" for event in events).encode()


class ViewGapsTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.node = self.start()

    def keys(self, bucket):
        with self.node.client() as client:
            return [key for keys in client.seconds(bucket=bucket).values() for key in keys]

    def total(self, *options):
        return self.node.cli("sql", "--as", "csv", *options,
                             "SELECT sum(n) FROM pages WHERE t > '-30d'")

    def lose_one_of_three_events(self):
        self.node.output("load", "-", stdin=lines_of(
            {"timestamp": HOUR + n, "url": url} for n, url in enumerate(("a", "q5Zk", "b"))))
        self.stop(self.node)
        for path in pathlib.Path(self.node.directory, "segments").glob("*.seg"):
            with open(path, "r+b") as file:
                if (place := file.read().rfind(b"q5Zk")) >= 0:
                    file.seek(place)
                    file.write(b"XXXX")
        self.node = self.start(self.node.directory)
        self.wait_until(lambda: self.node.cli("read", "--from", HOUR).returncode == PARTIAL
                        and b"may be missing" in self.node.output("bucket", "show", "events"),
                        "the loss is recorded")

    def store(self):
        self.node.output("view", "create", "pages", PAGES)
        self.wait_until(lambda: any(key.startswith(f"{HOUR}:") for key in self.keys("pages")),
                        "the view has stored the hour", seconds=120)

    def expire(self):
        self.node.output("bucket", "set", "events", "--ttl", "3h", "--yes")

    def test_an_hour_above_the_limit_of_a_chunk_is_stored_whole(self):
        self.node.output("load", "-", stdin=lines_of(
            {"timestamp": HOUR + n // 200, "url": os.urandom(900).hex()} for n in range(11000)))
        self.store()
        self.expire()
        self.wait_until(lambda: self.total().stdout.split()[-1:] == [b"11000"], self.total)

    def test_an_hour_of_an_open_loss_stays_partial_until_it_is_deleted(self):
        self.lose_one_of_three_events()
        self.store()
        self.expire()
        self.wait_until(lambda: b"could not store this hour" in self.total().stderr, self.total)
        self.assert_done(self.total(), PARTIAL)
        self.assertEqual(self.total("--partial").stdout.split()[-1], b"2")
        self.node.output("delete", "--bucket", "pages", "--from", HOUR, "--to", HOUR + 3600,
                         "--yes")
        self.wait_until(lambda: self.total().returncode == 0, self.total)

    def test_a_closed_loss_leaves_no_gap(self):
        self.lose_one_of_three_events()
        self.store()
        self.node.output("bucket", "close-loss", "events", "--yes")
        self.wait_until(lambda: not any(":hour-gap:" in key for key in self.keys("pages")),
                        "the gap has ended", seconds=120)
        self.expire()
        self.assertEqual(self.assert_done(self.total()).stdout.split()[-1], b"2")


if __name__ == "__main__":
    support.main()
