"""Every kind of follower beside the ledger of complete seconds. Each total equals SQL's."""

import collections
import json
import time

from harness import cluster, debian_python, followers, ledger  # noqa: F401

from complete_ledger import CompleteLedger


class FollowersLedgerTest(CompleteLedger):
    def test_they_change_nodes_through_kills_stalls_and_restarts(self):
        first = int(time.time()) - 3600
        readers = followers.start_all(self, [member.node for member in self.members], first)[1:]
        for member in self.random.sample(self.members, len(self.members)):
            self.play(self.kill_nodes, [member], 2)
        self.play(self.stall_the_nodes)
        self.play(self.kill_nodes, self.members, 4)
        self.play(self.restart_the_writers)
        self.check()  # also of the manual's feeder
        sql = f"SELECT epoch, count(*) FROM events WHERE epoch >= {first} GROUP BY 1"
        with self.members[0].client() as client:
            answer = client.request("POST", "/v1/query", json.dumps({"sql": sql})).json()
        counts = dict(answer["rows"])

        def differences(reader):
            if not reader.is_complete:
                return len(reader.events()) - sum(counts.values())
            got = collections.Counter({second: len(events) for second, events
                                       in ledger.events_by_second(reader.lines()).items()})
            got.subtract(counts)
            return {second: more for second, more in got.items() if more}

        for reader in readers:
            self.wait_until(lambda reader=reader: not differences(reader),
                            lambda reader=reader: f"{reader.name} differs: {differences(reader)}")
        self.say(f"{len(readers)} followers have {sum(counts.values())} events each")


if __name__ == "__main__":
    cluster.main()
