"""A restore, a replication, and a repeated load put back what a lost disk held.

Each test loses one of three nodes under buckets with `n_val` 1. Such a bucket then has seconds
without their manifest, and manifests that list lost chunks.
"""

import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import time

from harness import cluster, load, programs, support

CONFIG = support.SMALL_SEGMENTS + "partitions = 8\ncolumns_percent = 0\n"
SECONDS = 30
TYPES = ("api", "web")
USERS = 4  # events in each chunk
EVENTS = SECONDS * len(TYPES) * USERS
ALL = list(range(EVENTS))
NOT_ERASED = [n for n in ALL if n % USERS != 0]
CLOSE = "close the loss: carillon bucket close-loss {}"


class RefillCase(cluster.ClusterTest):
    config = CONFIG

    def begin(self, *buckets):
        self.home = self.make_cluster(3)[0]
        self.far = self.make_member("far").start()
        self.first = int(time.time()) - 900
        self.backup = os.path.join(self.root, "backup")
        self.file = self.write("events", ALL)
        for bucket in buckets:
            for member in (self.home, self.far):
                self.do(member, bucket, "bucket", "create", bucket, "--n-val", 1)

    def write(self, name, numbers, pad=lambda n: ""):
        path = os.path.join(self.root, name)
        with open(path, "w", encoding="utf-8") as file:
            for n in numbers:
                chunk, user = divmod(n, USERS)
                second, kind = divmod(chunk, len(TYPES))
                event = {"timestamp": self.first + second, "type": TYPES[kind], "n": n,
                         "user": user, "pad": pad(n)}
                print(json.dumps(event), file=file)
        return path

    def do(self, member, bucket, *arguments, code=0):
        """Returns all that the command has printed."""
        done = self.assert_done(member.cli("--bucket", bucket, *arguments, cwd=self.root), code)
        return (done.stdout + done.stderr).decode()

    def save(self, *flags, code=0):
        done = self.assert_done(self.home.cli("backup", self.backup, "--once", *flags), code)
        return (done.stdout + done.stderr).decode()

    def copy(self, source, target, bucket, code=0):
        return self.do(target, bucket, "replicate", source.grpc, "--dc", 1, "--once", code=code)

    def serve(self, source, target, bucket):
        """Starts a replication, and returns a function that reads its log."""
        path = os.path.join(self.root, f"{bucket}.replication")
        with open(path, "wb") as log:
            self.spawn(support.CLI, "--endpoint", target.grpc, "--bucket", bucket, "replicate",
                       source.grpc, "--dc", 1, "--max-lag", "60s", stderr=log,
                       stdout=subprocess.DEVNULL)

        def read():
            with open(path, encoding="utf-8") as log:
                return log.read()
        return read

    def numbers(self, member, bucket):
        read = member.cli("--bucket", bucket, "read", "--from", self.first, "--partial")
        return sorted(json.loads(line)["n"] for line in read.stdout.splitlines())

    def erase(self, bucket, user=0):
        self.do(self.home, bucket, "delete", "--from", self.first, "--to", "now", "--where",
                f'"user" = {user}', "--yes")

    def lose_disk(self):
        victim = self.members[2]
        victim.kill()
        shutil.rmtree(victim.directory)
        self.wait_until(
            lambda: self.home.cli("ring", "readmit", victim.name, "--accept-loss").returncode == 0,
            "the node is readmitted")
        victim.start(join=self.home)
        self.assert_done(self.home.cli("ring", "wait", "--for", "60s"))
        self.wait_until(lambda: self.home.cli("seconds", "--from", self.first).returncode == 0,
                        "lists are complete")

    def count_lost(self, bucket, events=EVENTS):
        lost = events - len(self.numbers(self.home, bucket))
        self.assertTrue(0 < lost < events, lost)
        return lost


class RefillTest(RefillCase):
    def test_each_copy_puts_back_what_was_lost_and_names_the_rest(self):
        self.begin("saved", "copied", "followed", "loaded", "behind")
        for bucket in ("saved", "copied", "loaded", "behind"):
            self.do(self.home, bucket, "load", self.file)
        self.do(self.far, "followed", "load", self.file)
        self.copy(self.home, self.far, "copied")
        log = self.serve(self.far, self.home, "followed")
        self.wait_until(lambda: self.numbers(self.home, "followed") == ALL, "the first copy")
        self.save()
        self.do(self.home, "behind", "load", self.write("unsaved", range(EVENTS, 2 * EVENTS)))
        self.lose_disk()

        lost = self.count_lost("saved")
        said = self.do(self.home, "saved", "restore", self.backup)
        self.assertIn(f"restored {lost} events", said)
        self.assertIn(f"already has {EVENTS - lost} events", said)
        self.assertIn("lists no lost chunk", said)
        self.assertIn("whose manifest is lost cannot be counted", said)
        self.assertNotIn("warning", said)
        self.assertIn(CLOSE.format("saved"), said)
        self.assertEqual(self.numbers(self.home, "saved"), ALL)
        self.assertIn("restored 0 events", self.do(self.home, "saved", "restore", self.backup))
        self.do(self.home, "saved", "bucket", "close-loss", "saved")
        self.assertNotIn("loss", self.do(self.home, "saved", "restore", self.backup))

        said = self.do(self.home, "behind", "restore", self.backup)
        self.assertEqual(self.numbers(self.home, "behind")[:EVENTS], ALL)
        lacking = re.search(r"bucket behind still lacks \d+ events", said)
        self.assertTrue(lacking, said)
        self.assertIn(lacking[0], self.do(self.home, "behind", "bucket", "close-loss", "behind",
                                          code=1))

        lost = self.count_lost("copied")
        said = self.copy(self.far, self.home, "copied")
        self.assertIn(f"copied {lost} events", said)
        self.assertIn(CLOSE.format("copied"), said)
        self.assertEqual(self.numbers(self.home, "copied"), ALL)

        lost = self.count_lost("loaded")
        said = self.do(self.home, "loaded", "load", self.file)
        self.assertIn(f"{EVENTS - lost} of them were stored before", said)
        self.assertIn(CLOSE.format("loaded"), said)
        self.assertEqual(self.numbers(self.home, "loaded"), ALL)
        self.assertIn("restored 0 events", self.do(self.home, "loaded", "restore", self.backup))

        self.wait_until(lambda: CLOSE.format("followed") in log(), "the service has refilled")
        self.assertEqual(self.numbers(self.home, "followed"), ALL)

    def test_no_refill_brings_back_what_was_deleted_during_the_loss(self):
        self.begin("saved", "copied", "emptied", "erased", "stale")
        for bucket in ("saved", "copied", "emptied", "erased", "stale"):
            self.do(self.home, bucket, "load", self.file)
        self.copy(self.home, self.far, "copied")
        self.erase("erased")
        self.save()
        self.erase("stale")
        self.lose_disk()

        self.erase("saved")
        self.assertIn("refill bucket stale from another copy", self.save(code=3))
        self.assertIn("the copy has missed that deletion",
                      self.do(self.home, "saved", "restore", self.backup))
        self.assertEqual(self.numbers(self.home, "saved"), NOT_ERASED)
        self.assertIn("restored 0 events", self.do(self.home, "saved", "restore", self.backup))
        self.save("--bucket", "saved", code=3)
        self.do(self.home, "saved", "restore", self.backup, "--into", "again", code=3)
        self.assertEqual(self.numbers(self.home, "again"), NOT_ERASED)

        self.erase("copied")
        self.copy(self.far, self.home, "copied")
        self.assertEqual(self.numbers(self.home, "copied"), NOT_ERASED)
        self.copy(self.home, self.far, "copied", code=3)  # the loss is still open
        self.assertEqual(self.numbers(self.far, "copied"), NOT_ERASED)

        half = self.first + SECONDS // 2
        self.do(self.home, "emptied", "delete", "--from", half, "--to", "now", "--yes")
        self.do(self.home, "emptied", "restore", self.backup)
        self.assertEqual(self.numbers(self.home, "emptied"), ALL[:EVENTS // 2])

        # The lost chunks are remainders of a deletion that the backup has.
        self.count_lost("erased", len(NOT_ERASED))
        self.do(self.home, "erased", "restore", self.backup)
        self.assertEqual(self.numbers(self.home, "erased"), NOT_ERASED)

        # The backup has only the chunks from before the deletion. Its runs since have kept them.
        self.do(self.home, "stale", "restore", self.backup)
        self.assertEqual(self.numbers(self.home, "stale"), NOT_ERASED)

    def test_a_refill_applies_a_deletion_only_to_the_type_that_it_names(self):
        self.begin("saved")
        file = pathlib.Path(self.file)
        file.write_text(file.read_text("utf-8").replace("web", "café"), "utf-8")
        self.do(self.home, "saved", "load", self.file)
        self.save()
        self.lose_disk()
        self.do(self.home, "saved", "delete", "--from", self.first, "--to", "now", "--type",
                "caf__", "--yes")
        self.do(self.home, "saved", "restore", self.backup)
        self.assertEqual(self.numbers(self.home, "saved"), ALL)

    def test_a_refill_applies_a_deletion_to_numbers_in_quotes(self):
        self.begin("saved")
        file = pathlib.Path(self.file)
        file.write_text(file.read_text("utf-8").replace('"user": 0', '"user": "0"'), "utf-8")
        self.do(self.home, "saved", "load", self.file)
        self.save()
        self.lose_disk()
        self.erase("saved")
        self.do(self.home, "saved", "restore", self.backup)
        self.assertEqual(self.numbers(self.home, "saved"), NOT_ERASED)

    def test_a_deletion_takes_no_later_second_from_a_replication(self):
        self.begin("one")
        self.lose_disk()
        self.do(self.home, "one", "delete", "--from", self.first, "--to", "now+1h", "--where",
                '"user" = 0', "--yes")
        self.first = int(time.time()) + 1
        self.wait_until(lambda: time.time() >= self.first, "the next second has begun")
        events = "".join(json.dumps({"timestamp": self.first, "type": f"t{n}", "n": n, "user": 0})
                         + "\n" for n in range(40))
        self.assert_done(self.home.cli("--bucket", "one", "load", "-", stdin=events.encode()))
        self.copy(self.home, self.far, "one", code=3)  # the first loss is still open
        self.lose_disk()
        self.assertLess(len(self.numbers(self.home, "one")), 40)
        self.copy(self.far, self.home, "one")
        self.assertEqual(self.numbers(self.home, "one"), list(range(40)))

    def test_a_restore_after_a_closed_loss_returns_no_deleted_event(self):
        self.begin("one")
        self.do(self.home, "one", "load", "--dictionaries", "off", self.file)
        self.save()
        self.erase("one")
        self.lose_disk()
        self.do(self.home, "one", "bucket", "close-loss", "one", "--yes")
        self.do(self.home, "one", "restore", self.backup, "--yes")
        self.assertEqual(self.numbers(self.home, "one"), NOT_ERASED)

    def test_chunks_that_cannot_get_their_bytes_again_return_once(self):
        buckets = ("kept", "loaded", "saved", "copied", "closed-loaded", "closed-saved")
        self.begin(*buckets)
        words = [self.random.randbytes(12).hex() for _ in range(40)]
        many = list(range(EVENTS * 4))
        padded = self.write("padded", many, lambda n: " ".join(self.random.sample(words, 20)))
        for bucket in buckets:
            self.assertNotIn('"dictionaries":0',
                             self.do(self.home, bucket, "--format", "json", "load", padded))
        self.copy(self.home, self.far, "copied")
        self.save()
        self.lose_disk()
        for bucket in buckets:
            self.count_lost(bucket, len(many))
            if bucket != "kept":
                self.do(self.home, bucket, "dictionary", "remove", "--recompress", "--force")
        cluster.pause(4)  # the nodes then refuse chunks that need those dictionaries
        for bucket in buckets:
            with self.subTest(bucket):
                if "closed" in bucket:
                    self.do(self.home, bucket, "bucket", "close-loss", bucket, "--yes")
                if "saved" in bucket:
                    self.do(self.home, bucket, "restore", self.backup)
                elif bucket == "copied":
                    self.copy(self.far, self.home, bucket)
                else:
                    self.assertIn("put back", self.do(self.home, bucket, "load", padded))
                self.assertEqual(self.numbers(self.home, bucket), many)
                self.assertIn("restored 0 events",
                              self.do(self.home, bucket, "restore", self.backup))
                self.assertEqual(self.numbers(self.home, bucket), many)

    def test_a_copy_passes_what_its_source_has_lost_and_gets_it_later(self):
        self.begin("shop")
        self.do(self.home, "shop", "load", self.file)
        self.save()
        self.copy(self.home, self.far, "shop")
        more = self.write("more", range(EVENTS, 2 * EVENTS))
        self.do(self.home, "shop", "load", more)
        self.lose_disk()
        expected = sorted({*ALL, *self.numbers(self.home, "shop")})

        def saved(name):
            self.do(self.far, "shop", "restore", self.backup, "--into", name, code=3)
            return self.numbers(self.far, name)

        self.assertIn("bucket close-loss shop", self.save("--max-lag", "1h", code=3))
        status = self.do(self.home, "shop", "backup", "status", self.backup, code=3)
        self.assertRegex(status, r"service: ok(?s:.*)this backup has passed a loss: events of shop")
        self.assertEqual(saved("first"), expected)

        self.assertIn("that the source has lost", self.copy(self.home, self.far, "shop", code=3))
        self.serve(self.home, self.far, "shop")
        self.wait_until(lambda: re.search(r" ok (?s:.*)this replication has passed a loss",
                                          self.far.cli("replicate", "status").stdout.decode()),
                        "the replication is ok, and names the loss")
        self.assertEqual(self.numbers(self.far, "shop"), expected)

        everything = list(range(2 * EVENTS))
        self.do(self.home, "shop", "load", more)
        self.wait_until(lambda: self.numbers(self.far, "shop") == everything, "the chunks arrive")
        self.save(code=3)
        self.assertEqual(saved("second"), everything)


class DeletionTest(RefillCase):
    """Each way of refilling has a bucket of its name. Only the last user is never deleted."""

    def words_of(self, way: str) -> list[object]:
        return {"restore": ["restore", self.backup], "load": ["load", self.file],
                "replicate": ["replicate", self.far.grpc, "--dc", 1, "--once"]}[way]

    def fill(self) -> tuple[str, ...]:
        ways = ("restore", "replicate", "load")
        self.begin(*ways)
        for way in ways:
            self.do(self.home, way, "load", self.file)
        self.copy(self.home, self.far, "replicate")
        self.save()
        return ways

    def assert_has_users(self, bucket: str, *users: int) -> None:
        """The read after the loss is closed must succeed."""
        self.do(self.home, bucket, "bucket", "close-loss", bucket)
        read = self.assert_done(self.home.cli("--bucket", bucket, "read", "--from", self.first))
        self.assertEqual(sorted(json.loads(line)["n"] for line in read.stdout.splitlines()),
                         [n for n in ALL if n % USERS in users])

    def begin_slow_refill(self, way: str) -> subprocess.Popen[bytes]:
        """Stops the command when it has put back some events."""
        before = len(self.numbers(self.home, way))
        self.do(self.home, way, "bucket", "set", way, "--quota", 200)
        refill = self.spawn(support.CLI, "--endpoint", self.home.grpc, "--bucket", way,
                            *self.words_of(way), stdout=subprocess.DEVNULL)
        self.wait_until(lambda: len(self.numbers(self.home, way)) > before, "events return")
        refill.send_signal(signal.SIGSTOP)
        self.do(self.home, way, "bucket", "set", way, "--quota", 0)
        return refill

    def test_deletions_that_the_copy_has_missed_hold_and_block_nothing(self) -> None:
        ways = self.fill()
        for way in ways:
            self.erase(way, 0)
            self.erase(way, 1)
        self.lose_disk()
        for way in ways:
            with self.subTest(way):
                self.count_lost(way, EVENTS // 2)
                self.assertIn("left out", self.do(self.home, way, *self.words_of(way)))
                self.assert_has_users(way, 2, 3)
        self.copy(self.home, self.far, "replicate")
        self.assertEqual(self.numbers(self.far, "replicate"), self.numbers(self.home, "replicate"))

    def test_deletions_during_a_refill_and_after_its_kill_hold(self) -> None:
        ways = self.fill()
        self.lose_disk()
        for way in ways:
            with self.subTest(way):
                self.erase(way, 0)
                killed = self.begin_slow_refill(way)
                killed.kill()
                killed.wait()
                self.erase(way, 1)
                refill = self.begin_slow_refill(way)
                self.erase(way, 2)
                refill.send_signal(signal.SIGCONT)
                self.assertEqual(refill.wait(programs.CLI_SECONDS), 0)
                self.assert_has_users(way, 3)

    def test_a_new_file_is_loaded_whole_into_a_loss(self) -> None:
        self.begin("shop")
        self.lose_disk()
        self.erase("shop")
        later = time.time() + 1
        os.utime(self.file, (later, later))
        self.do(self.home, "shop", "load", self.file)
        self.assert_has_users("shop", *range(USERS))

    def test_no_repeated_request_brings_back_deleted_events(self) -> None:
        self.begin("blobs", "posts")
        lines = pathlib.Path(self.file).read_text("utf-8").splitlines(keepends=True)

        def request(*arguments: object, **query: object) -> None:
            """Repeats a request whose outcome is unknown, as a logger does."""
            def is_stored() -> bool:
                with self.home.client() as client:
                    answer = client.request(*arguments, **query)
                self.assertIn(answer.status, (200, *load.RETRIED), answer)
                return answer.status == 200

            self.wait_until(is_stored, "the request succeeds")

        def send() -> None:
            for chunk in range(EVENTS // USERS):
                key = f"{self.first + chunk // 2}:1:web7:{TYPES[chunk % 2]}::chunk{2**32}"
                request("PUT", f"/v1/chunks/{key}", "".join(lines[chunk * USERS:][:USERS]),
                        bucket="blobs", commit=1)
            request("POST", "/v1/events", "".join(lines), {"Idempotency-Key": "all"},
                    bucket="posts")

        send()
        for bucket in ("blobs", "posts"):
            self.erase(bucket, 0)
        self.lose_disk()
        for bucket in ("blobs", "posts"):
            self.erase(bucket, 1)
        send()
        for bucket in ("blobs", "posts"):
            self.assert_has_users(bucket, 2, 3)
        send()
        self.assert_has_users("blobs", 2, 3)


class OneNodeTest(RefillCase):
    def test_a_restore_replaces_a_damaged_chunk(self):
        home = self.home = self.make_cluster(1)[0]
        self.first = int(time.time()) - 900
        self.backup = os.path.join(self.root, "backup")
        self.do(home, "events", "load", self.write("events", ALL))
        self.save()
        manifest = self.do(home, "events", "get", f"{self.first}-1")
        value = home.node.output("get", re.search(r"\d+:1:[\w:]+", manifest)[0])
        home.stop()
        for path in pathlib.Path(home.directory).glob("segments/*.seg"):
            path.write_bytes(path.read_bytes().replace(value, value[::-1]))
        home.start()
        self.assertEqual(self.count_lost("events"), USERS)
        self.assertIn(f"restored {USERS} events", self.do(home, "events", "restore", self.backup))
        self.assertEqual(self.numbers(home, "events"), ALL)

    def test_a_copy_says_that_early_removal_has_overtaken_it(self):
        home = self.home = self.make_cluster(1)[0]
        far = self.make_member("far").start()
        self.first = int(time.time()) - 3600
        self.backup = os.path.join(self.root, "backup")
        disk = shutil.disk_usage(self.root)
        if disk.free > 0.88 * disk.total:
            self.skipTest("the disk is too empty for watermark_free_percent")
        self.save()
        large = self.write("large", ALL, lambda n: self.random.randbytes(15_000).hex())
        self.do(home, "events", "load", large)
        home.stop()
        home.config += "watermark_free_percent = 90\n"
        home.start()
        self.wait_until(lambda: len(self.numbers(home, "events")) < EVENTS, "events are removed")
        removed = r"has passed a loss: events of events before \S+ may be missing: they were"
        self.assertRegex(self.save(code=3), removed)
        self.assertRegex(self.copy(home, far, "events", code=3), removed)


if __name__ == "__main__":
    cluster.main()
