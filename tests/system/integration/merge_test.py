"""The space of small chunks returns after a deletion, and their bytes go at once."""

import base64
import json
import os
import pathlib
import time

from harness import support

CHUNK_BYTES = 3000
TYPES = 10  # with subtypes: the chunks of each second


class MergeCase(support.NodeTest):
    def load_archive(self, node, chunks):
        """Loads a bucket without a ttl. Half of the chunks have the type `gone`."""
        self.assert_done(node.cli("bucket", "create", "archive", "--ttl", "forever"))
        first = int(time.time()) - 9000 - chunks // TYPES
        path = os.path.join(self.root, "events")
        with open(path, "w", encoding="ascii") as events:
            for n in range(chunks):
                print(json.dumps({"timestamp": first + n // TYPES,
                                  "type": "gone" if n % 2 else "kept", "subtype": f"s{n % TYPES}",
                                  "noise": base64.b64encode(os.urandom(CHUNK_BYTES)).decode()}),
                      file=events)
        self.assert_done(node.cli("--bucket", "archive", "load", path))
        os.remove(path)

    def delete_half(self, node):
        self.assert_done(node.cli("--bucket", "archive", "delete", "--from", "0", "--to", "now",
                                  "--type", "gone", "--yes"))


class MergeTest(MergeCase):
    CHUNKS = 2000
    CONFIG = "allocate_mib = 1\nballast_mib = 0\npartitions = 8\nclock_settle_seconds = 0\n"

    def segments(self):
        return list(pathlib.Path(self.directory).glob("segments/*.seg"))

    def bytes_at_rest(self, node):
        """Of the segment files, without the space that is reserved at their ends."""
        with node.client() as client:
            self.wait_until(lambda: client.metric("carillon_merge_pending") == 0, "merges end", 90)
        return sum(len(path.read_bytes().rstrip(b"\0")) for path in self.segments())

    def test_space_returns_after_a_deletion_a_kill_and_the_removal_of_the_bucket(self):
        node = self.start(config=self.CONFIG)
        self.load_archive(node, self.CHUNKS)
        loaded = self.bytes_at_rest(node)
        self.assertGreater(loaded, self.CHUNKS * CHUNK_BYTES)
        with node.client() as client:
            self.assertEqual(client.metric("carillon_merged_bytes_total"), 0)

        self.delete_half(node)
        node.kill()
        node = self.start(config=self.CONFIG)
        self.assertLess(self.bytes_at_rest(node), 1.5 * loaded / 2)
        kept = node.output("--bucket", "archive", "read", "--from", "0", "--to", "now").splitlines()
        self.assertEqual([json.loads(line)["type"] for line in kept],
                         ["kept"] * (self.CHUNKS // 2))

        self.assert_done(node.cli("bucket", "remove", "archive", "--yes"))
        self.assertLess(self.bytes_at_rest(node), loaded / 6)
        self.stop(node)
        self.assert_done(support.run_cli("check", self.directory))

    def test_a_deletion_leaves_no_byte_of_a_chunk(self):
        node = self.start(config=self.CONFIG)
        second = int(time.time()) - 60
        chunks = {f"{second}:1:cell0:WEB:app:chunk{n}": b"secret" * n for n in (1, 500, 1450, 9000)}
        with node.client() as client:
            for key, value in chunks.items():
                self.assertEqual(client.put_chunk(key, value).status, 201)
            self.assertEqual(client.commit(second, chunks).status, 201)
        holder, = [path for path in self.segments() if b"secret" in path.read_bytes()]
        self.assert_done(node.cli("delete", "--from", "0", "--to", "now", "--yes"))
        self.stop(node)
        self.assertFalse([path for path in self.segments() if b"secret" in path.read_bytes()])
        dump = self.assert_done(support.run_cli("segment", "dump", str(holder))).stdout
        self.assertEqual(dump.count(b" erased"), len(chunks))


if __name__ == "__main__":
    support.main()
