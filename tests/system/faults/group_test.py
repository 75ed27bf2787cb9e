"""Consumer groups and exports: members and nodes are killed, and every event is done once."""

import json
import os
import random
import signal
import subprocess
import time

from harness import cluster, s3_server, support

EVENTS = 1500
SEEDS = int(os.environ.get("CARILLON_GROUP_SEEDS", "1"))


class GroupTest(cluster.ClusterTest):
    def setUp(self):
        super().setUp()
        self.make_cluster(3)
        self.number = 0
        self.processes = []

    def load(self, count, first):
        numbers = range(self.number, self.number + count)
        self.number += count
        lines = "".join(json.dumps({"timestamp": first + (n - numbers[0]) * 300 // count,
                                    "type": "WEB", "n": n}) + "\n" for n in numbers)
        self.assert_done(self.alive()[0].cli("load", "-", stdin=lines.encode()))
        return set(numbers)

    def run_member(self, *arguments, environment=None):
        endpoints = ",".join(member.grpc for member in self.members)
        process = self.spawn(support.CLI, *arguments,
                             environment={"CARILLON_ENDPOINT": endpoints, **(environment or {})},
                             stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.processes.append(process)
        return process

    def hurt(self, chance, start):
        """Kills a member of the group, and now and then a node. Both come back."""
        victim = chance.randrange(len(self.processes))
        self.processes[victim].kill()
        self.processes[victim].wait()
        self.processes[victim] = start()
        self.processes.pop()
        if chance.random() < 0.3:
            node = chance.choice(self.members)
            node.signal(signal.SIGKILL)
            node.kill()
            time.sleep(chance.random())
            node.start()
            self.await_well()

    def test_every_event_is_done(self):
        chance = random.Random(support.SEED)
        done = os.path.join(self.root, "done")
        os.mkdir(done)
        # A repeat has the same name, and so the same place.
        command = f"cat > {done}/tmp.$$ && sleep 0.1 && mv {done}/tmp.$$ {done}/$CARILLON_BATCH"
        first = int(time.time()) - 400

        def start():
            return self.run_member("consume", "all", "--exec", command)

        self.assert_done(self.alive()[0].cli("group", "create", "all", "--from", first, "--batch",
                                             "2000"))
        wanted = self.load(EVENTS, first)
        for _ in range(3):
            start()
        for _ in range(4):
            self.hurt(chance, start)
            wanted |= self.load(50, first)  # late

        def numbers():
            found = []
            for name in os.listdir(done):
                if not name.startswith("tmp"):
                    with open(os.path.join(done, name), encoding="utf-8") as file:
                        found += [json.loads(line)["n"] for line in file]
            return sorted(found)

        self.wait_until(lambda: len(numbers()) >= len(wanted), "all events are done", 90)
        self.assertEqual(numbers(), sorted(wanted))

    def export(self, seed):
        chance = random.Random(seed)
        server = s3_server.S3Server(s3_server.seeded_faults(seed))
        self.addCleanup(server.stop)
        first = (int(time.time()) - 3600 - 400 * (seed - support.SEED)) // 60 * 60
        wanted = self.load(EVENTS, first)
        place = [f"s3://logs/{seed}", "--from", first, "--to", first + 300, "--every", "1m"]

        def start():
            return self.run_member("export", *place, environment=server.environment)

        for _ in range(3):
            start()
        for _ in range(3):
            time.sleep(chance.random() * 2)
            self.hurt(chance, start)
        self.assertEqual([process.wait(120) for process in self.processes], [0, 0, 0])
        self.processes.clear()
        numbers = []
        for name, data in server.objects.items():
            if name.endswith(".zst"):
                lines = subprocess.run(["zstd", "-dc"], input=data, stdout=subprocess.PIPE,
                                       check=True).stdout
                numbers += [json.loads(line)["n"] for line in lines.splitlines()]
        self.assertEqual(sorted(numbers), sorted(wanted), f"seed {seed}")
        manifests = [json.loads(data) for name, data in server.objects.items()
                     if name.endswith(".json")]
        self.assertEqual(sum(one["events"] for one in manifests), len(numbers))

    def test_an_export_has_every_event_once(self):
        for seed in range(support.SEED, support.SEED + SEEDS):
            self.export(seed)


if __name__ == "__main__":
    cluster.main()
