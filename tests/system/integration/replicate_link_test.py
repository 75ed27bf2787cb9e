"""Replication over a link that is counted, delayed, and cut, while its processes are killed."""

import base64
import itertools
import json
import os
import threading
import time

from harness import collector, replication, support
from harness.replication import endpoints, ids, load

ROUNDS = 24 if support.LONG else 4


class Site:
    """A cluster with its collector, and the service that fetches the other site's dc."""

    def __init__(self, test, dc, count, partitions):
        self.test, self.dc = test, dc
        self.nodes = test.cluster(dc, count, partitions)
        self.relays, self.ports = test.link_to(self.nodes)
        self.collector = collector.Collector(os.path.join(test.root, f"{dc}-spool"),
                                             endpoints(self.nodes), "--open", "shop", "--dc", dc)
        test.addCleanup(self.collector.kill)
        self.other = self.service = None

    def start_service(self):
        self.service = self.test.serve(self.other.ports, self.nodes, self.other.dc)

    def kill_service(self):
        self.service.kill()
        self.start_service()

    def kill_node(self):
        index = self.test.random.randrange(len(self.nodes))
        self.nodes[index].kill()
        time.sleep(self.test.random.uniform(0, 1))
        self.nodes[index] = self.test.start(self.nodes[index].directory,
                                            arguments=["--name", f"node{index + 1}"])

    def cut_link(self):
        for is_cut in (True, False):
            for port in self.ports:
                self.relays.cut(port, is_cut)
            time.sleep(self.test.random.uniform(0, 1) * is_cut)

    def post(self, events):
        lines = "".join(json.dumps({"type": "order", **event}) + "\n" for event in events)
        answer = self.collector.post(lines, Content_Type="application/x-ndjson")
        assert answer.status < 300, answer


def watermark(at, dc):
    with at.client() as client:
        marks = client.get("/v1/seconds", from_=0, to=1).json()["watermarks"]
    return marks.get(dc, 0)


class LinkTest(replication.ReplicationTest):
    def test_every_event_is_in_both_clusters_once_and_no_deleted_one_returns(self):
        ams, lhr = Site(self, "ams", 3, 16), Site(self, "lhr", 1, 8)
        ams.other, lhr.other = lhr, ams
        kept, numbers, stop = [], itertools.count(), threading.Event()

        def write():
            while not stop.wait(0.1):
                for site in (ams, lhr):
                    batch = [next(numbers) for _ in range(5)]
                    site.post({"id": number} for number in batch)
                    kept.extend(batch)

        writer = threading.Thread(target=write)
        writer.start()
        self.addCleanup(writer.join)
        self.addCleanup(stop.set)
        for site in (ams, lhr):
            site.start_service()
        for turn in range(ROUNDS):
            site = (ams, lhr)[turn % 2]
            # Late events, of which half are deleted while the faults go on.
            late = [next(numbers) for _ in range(200)]
            first = int(time.time()) - self.random.randrange(100, 5 * 86400)
            load(site.nodes[0], [{"id": number, "timestamp": first + i // 10, "doomed": i % 2}
                                 for i, number in enumerate(late)], site.dc)
            kept.extend(late[::2])
            faults = [site.kill_node, site.cut_link, site.other.kill_service, site.other.kill_node]
            self.random.shuffle(faults)
            faults[0]()
            deletion = ("delete", "--dc", site.dc, "--from", first, "--to", first + 20,
                        "--where", "doomed = 1", "--yes")
            self.wait_until(lambda: site.nodes[0].cli(*deletion).returncode == 0,  # noqa: B023
                            "the deletion")
            for fault in faults[1:]:
                fault()
        self.assertTrue(writer.is_alive())
        stop.set()
        writer.join()
        ended = time.time()
        for site in (ams, lhr):
            self.await_events(site.nodes[0], kept, ams.service, lhr.service)
            self.wait_until(lambda: watermark(site.nodes[0], site.other.dc) >= ended,  # noqa: B023
                            site.service.log)

    def test_a_value_crosses_once_and_no_second_is_complete_before_its_chunks(self):
        ams, (lhr,) = self.cluster("ams"), self.cluster("lhr")
        relays, ports = self.link_to(ams)
        relays.delay(ports[0], 0.05, 0.05)
        first = int(time.time()) - 3 * 3600
        load(ams[0], [{"id": i, "timestamp": first + i * 180,
                       "noise": base64.b64encode(self.random.randbytes(100_000)).decode()}
                      for i in range(60)], "ams")
        with ams[0].client() as client:
            wanted = client.seconds()
        began = time.monotonic()
        service = self.serve(ports, [lhr], "ams", "--bandwidth", "2MB")
        mark = self.wait_until(lambda: watermark(ams[0], "ams"), "the load's seal")

        def is_complete():
            complete = watermark(lhr, "ams")
            with lhr.client() as client:
                copied = client.seconds()
            for second, keys in wanted.items():
                if second[0] <= complete:
                    self.assertEqual(copied.get(second), keys)
            return complete >= mark and copied == wanted

        self.wait_until(is_complete, service.log)
        self.assertLess(relays.bytes(ports[0]), 1.03 * 60 * 100_000)
        self.assertGreater(time.monotonic() - began, 2.4)  # the limit lets 1 MB go at once

    if support.LONG:  # it takes minutes, and asserts times
        def test_an_idle_link_is_quiet_and_late_and_new_events_arrive_in_time(self):
            self.check_idle_link_and_times()

    def check_idle_link_and_times(self):
        ams, (lhr,) = self.cluster("ams"), self.cluster("lhr")
        relays, ports = self.link_to(ams)
        relays.delay(ports[0], 0.05, 0.05)
        now = int(time.time())
        week = now // 3600 * 3600 - 7 * 86400
        times = [now - hour * 3600 for hour in range(191)] + list(range(week, week + 3600))
        load(ams[0], [{"id": i, "timestamp": at} for i, at in enumerate(sorted(times))], "ams")
        service = self.serve(ports, [lhr], "ams")
        self.wait_until(lambda: len(ids(lhr)) == len(times), service.log, seconds=120)
        for _ in range(2):  # the hours that it has written to are compared once more
            time.sleep(20)
            self.wait_until(lambda: replication.statuses(lhr)[0]["pending_hours"] == 0, "rest", 400)

        def bytes_of(seconds, before=lambda: None):
            count = relays.bytes(ports[0])
            before()
            time.sleep(seconds)
            return relays.bytes(ports[0]) - count

        idle = bytes_of(60)
        late = bytes_of(30, lambda: load(ams[0], [{"id": -1, "timestamp": week + 5}], "ams"))
        self.assertIn(-1, ids(lhr))
        delays = []
        with ams[0].client() as source, lhr.client() as target:
            for number in range(100):
                time.sleep(self.random.uniform(0, 0.25))
                second = int(time.time())
                key = f"{second}:ams:cell0:probe::chunk{number}"
                source.put_chunk(key, b"value")
                source.commit(second, {key: b"value"}, dc="ams")
                began = time.monotonic()
                while key not in target.seconds(from_=second).get((second, "ams"), []):
                    time.sleep(0.02)
                delays.append(time.monotonic() - began)
        delays.sort()
        print(f"idle: {idle} bytes a minute; a late event: {late - idle // 2} bytes; commit to "
              f"readable: p50 {delays[49]:.2f} s, p99 {delays[98]:.2f} s", flush=True)
        self.assertLess(idle, 200_000)
        self.assertLess(late, 300_000)
        self.assertLess(delays[98], 1)


if __name__ == "__main__":
    support.TEST_SECONDS = 900 if support.LONG else support.TEST_SECONDS
    support.main()
