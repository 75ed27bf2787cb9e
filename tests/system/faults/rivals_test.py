"""Two writers put other bytes under the same keys at once, while nodes are killed: what is
committed is read with its own bytes through every node.
"""

import collections
import http.client
import json
import struct
import threading
import time

from harness import cluster

KEYS = 1000
SECONDS = 5  # of epochs: each commit names one chunk, and a list is short
KILL_EVERY = 2  # seconds
MOST_TRIES = 60
UNDECIDED_SECONDS = 25  # after which homes agree on bytes that nobody committed


def packed(event):
    """One line in a zstd frame with one raw block."""
    line = json.dumps(event).encode() + b"\n"
    head = struct.pack("<IBB", 0xFD2FB528, 0x20, len(line))
    return head + struct.pack("<I", len(line) << 3 | 1)[:3] + line


class Writer(threading.Thread):
    """Puts its bytes under every key and commits them; goes from node to node until it is told."""

    def __init__(self, test, number, keys, barrier):
        super().__init__(daemon=True)
        self.members, self.number, self.keys, self.barrier = test.members, number, keys, barrier
        self.outcomes = collections.Counter()
        self.committed = {}  # key to value
        self.error = None
        self.clients = {}

    def value(self, place):
        return packed({"type": "RIVAL", "place": place, "writer": self.number})

    def call(self, place, act):
        """The answer of the first node that knows; None when nobody did."""
        for attempt in range(MOST_TRIES):
            member = self.members[(self.number + place + attempt) % len(self.members)]
            try:
                if member not in self.clients:
                    self.clients[member] = member.client()
                answer = act(self.clients[member])
                if answer.status not in (429, 503, 504):
                    return answer
            except (OSError, http.client.HTTPException):
                client = self.clients.pop(member, None)
                if client is not None:
                    client.connection.close()
            cluster.pause(0.1)
        return None

    def run(self):
        try:
            for place, key in enumerate(self.keys):
                self.barrier.wait(60)
                self.write(place, key)
        except Exception as error:  # pylint: disable=broad-except
            self.error = error
            self.barrier.abort()
        finally:
            for client in self.clients.values():
                client.connection.close()

    def write(self, place, key):
        value = self.value(place)
        stored = self.call(place, lambda client: client.put_chunk(key, value))
        self.outcomes[f"put {stored and stored.status}"] += 1
        if stored is None or stored.status not in (200, 201):
            return
        epoch = int(key.split(":")[0])
        done = self.call(place, lambda client: client.commit(epoch, {key: value}))
        self.outcomes[f"commit {done and done.status}"] += 1
        if done is not None and done.status in (200, 201):
            self.committed[key] = value


class RivalsTest(cluster.ClusterTest):
    def test_committed_bytes_are_read_through_every_node(self):
        self.make_cluster(3)
        first = int(time.time()) - SECONDS
        keys = [f"{first + place % SECONDS}:1:c:RIVAL::chunk{place + 1}" for place in range(KEYS)]
        barrier = threading.Barrier(2)
        writers = [Writer(self, number, keys, barrier) for number in range(2)]
        for writer in writers:
            writer.start()
        kills = self.kill_until_done(writers)
        for writer in writers:
            writer.join()
            self.assertIsNone(writer.error)
        self.say(f"{kills} kills; {[dict(writer.outcomes) for writer in writers]}")
        both = set(writers[0].committed) & set(writers[1].committed)
        self.assertEqual(both, set(), "two commits of one key were acknowledged")
        committed = {**writers[0].committed, **writers[1].committed}
        self.assertGreater(len(committed), KEYS / 2)
        self.await_well()
        self.check_lists(committed, first)  # at once
        self.await_agreement()
        self.check_keys(committed)
        self.check_homes_agree()

    def kill_until_done(self, writers):
        kills = 0
        while any(writer.is_alive() for writer in writers):
            member = self.members[kills % len(self.members)]
            cluster.pause(KILL_EVERY)
            member.kill()
            member.start()
            kills += 1
        return kills

    def await_agreement(self):
        """Homes have compared themselves, and have decided about keys that nobody committed."""
        for _ in range(2):
            for member in self.members:
                self.assert_done(member.cli("ring", "repair"))
            self.await_well()
            cluster.pause(UNDECIDED_SECONDS)

    def check_lists(self, committed, first):
        wanted = sorted(value[9:] for value in committed.values())
        for member in self.members:
            with member.client() as client:
                answer = client.get("/v1/events", from_=first, to=first + SECONDS, type="RIVAL")
            self.assertEqual(answer.status, 200, member.name)
            found = set(answer.body.splitlines(keepends=True))
            missing = [line for line in wanted if line not in found]
            self.assertEqual(missing[:3], [], f"{member.name}: {len(missing)} of {len(wanted)}")

    def check_keys(self, committed):
        for member in self.members:
            with member.client() as client:
                wrong = [key for key, value in committed.items()
                         if client.get_chunk(key).body != value]
            self.assertEqual(wrong[:3], [], f"{member.name}: {len(wrong)} of {len(committed)}")


if __name__ == "__main__":
    cluster.main()
