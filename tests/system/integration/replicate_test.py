"""`carillon replicate` between real clusters: what it copies, and what it refuses."""

import json
import os
import shutil
import time

from harness import hook_program, replication, riak, support
from harness.replication import ids, load, statuses

ALL = ("--from", "-7d", "--to", "now+1m", "--yes")


def orders(numbers, age=100):
    first = int(time.time()) - age
    return [{"id": number, "timestamp": first + number % 50} for number in numbers]


class ReplicateTest(replication.ReplicationTest):
    def setUp(self):
        super().setUp()
        (self.ams,), (self.lhr,) = self.cluster("ams"), self.cluster("lhr", partitions=16)

    def once(self, source, target, *more, dc="ams", code=0):
        done = target.cli("--format", "json", "replicate", source.grpc, "--dc", dc, "--once", *more)
        return json.loads(self.assert_done(done, code).stdout)

    def assert_refused(self, done, text, code=1):
        self.assertIn(text, self.assert_done(done, code).stderr.decode())

    def test_a_target_that_joins_after_deletions_gets_the_same_lines_and_dictionaries(self):
        first = int(time.time()) - 4000
        load(self.ams, [{"id": i, "timestamp": first + i // 3, "page": "/index.html",
                         "agent": "Mozilla/5.0 (X11; Linux x86_64) Gecko/20100101 Firefox/115.0"}
                        for i in range(4500)], "ams", "--dictionaries", "on")
        self.assertIn(b"order", self.ams.output("dictionary", "list"))
        load(self.ams, orders([9000]), "other")
        self.ams.output("delete", "--where", "id < 30 AND id % 2 = 0", *ALL)
        self.assertEqual(self.once(self.ams, self.lhr)["events"], 4485)
        self.await_events(self.lhr, [i for i in range(4500) if i >= 30 or i % 2])
        self.assertRegex(self.lhr.output("dictionary", "list"), b"order.*retired")
        for source, target in ((self.ams, self.lhr), (self.lhr, self.ams)):
            self.assertEqual(set(self.once(source, target).values()), {0})
        self.assertEqual(statuses(self.lhr), [])

    def test_the_service_follows_deletions_and_refills_a_target_that_lost_its_disk(self):
        load(self.ams, orders(range(100)), "ams")
        service = self.serve([self.ams], [self.lhr], "ams")
        self.await_events(self.lhr, range(100), service)
        backup = os.path.join(self.root, "backup")
        self.lhr.output("backup", backup, "--once")
        load(self.ams, orders([100], age=6 * 86400), "ams")
        self.ams.output("delete", "--where", "id < 10", *ALL)
        self.await_events(self.lhr, range(10, 101), service)

        for scope in ([], ["--dc", "ams"]):
            self.assert_refused(self.lhr.cli("delete", *scope, *ALL), self.ams.grpc)
        self.assert_refused(self.lhr.cli("bucket", "remove", "events", "--yes"), "is replicated")
        self.assert_refused(self.lhr.cli("restore", backup, "--bucket", "events", "--as-of", "now",
                                         "--yes"), "is replicated")
        self.assert_refused(self.lhr.cli("bucket", "remove", "copy-status", "--yes"), "system")
        self.assert_done(self.lhr.cli("delete", "--dc", "lhr", *ALL))
        gateway = riak.Gateway(os.path.join(self.root, "riak.log"), self.lhr.grpc)
        self.addCleanup(gateway.kill)
        with riak.Client(gateway.protobuf) as client:
            key = client.keys("data")[0]
            with self.assertRaisesRegex(riak.Refused, "dc ams of bucket events is replicated"):
                client.delete("data", key)
            self.assertIsNotNone(client.get("data", key))
            own = key.replace(":ams:", ":lhr:")
            client.put("data", own, b'[{"id":0}]')
            client.delete("data", own)
            self.assertIsNone(client.get("data", own))

        self.lhr.kill()
        shutil.rmtree(self.lhr.directory)
        (self.lhr,) = self.cluster("lhr")
        self.await_events(self.lhr, range(10, 101), service)
        self.await_state(self.lhr, "ok")
        self.assertEqual(service.stop(), 0, service.log())
        self.lhr.output("replicate", "remove", "events.ams")
        self.lhr.output("delete", *ALL)
        self.await_events(self.lhr, [])

    def test_deletions_on_both_sides_of_an_outage_are_not_undone(self):
        second = int(time.time()) - 100
        load(self.ams, [{"id": number, "timestamp": second} for number in range(6)], "ams")
        self.once(self.ams, self.lhr)
        for cluster, number in ((self.ams, 1), (self.lhr, 2), (self.lhr, 3)):
            cluster.output("delete", "--where", f"id = {number}", *ALL)
        self.assertEqual(self.once(self.lhr, self.ams, code=3)["conflicts"], 1)
        self.await_events(self.ams, [0, 2, 3, 4, 5])
        self.lhr.output("delete", "--where", "id = 1", *ALL)
        self.assertEqual(self.once(self.lhr, self.ams)["conflicts"], 0)
        self.await_events(self.ams, [0, 4, 5])

    def test_a_chunk_that_the_target_has_deleted_does_not_return_as_the_sources_remainder(self):
        second = int(time.time()) - 100
        load(self.ams, [{"id": number, "timestamp": second} for number in range(6)], "ams")
        self.once(self.ams, self.lhr)
        self.lhr.output("delete", *ALL)
        for number in (1, 2):
            self.ams.output("delete", "--where", f"id = {number}", *ALL)
        for source, target in ((self.ams, self.lhr), (self.lhr, self.ams)):
            self.assertEqual(self.once(source, target, code=3)["conflicts"], 1)
        self.await_events(self.lhr, [])
        self.ams.output("delete", *ALL)
        self.assertEqual(self.once(self.ams, self.lhr)["conflicts"], 0)

    def count_deletions_to_repeat(self, service):
        """Waits for a report that has seen all deletions so far."""
        now = time.time()
        for _ in range(2):  # the service checks the deletions between two reports
            now = self.wait_until(lambda: [one["reported_at"] for one in statuses(self.lhr)
                                           if one["reported_at"] > now], service.log)[0]
        return statuses(self.lhr)[0]["deletions_to_repeat"]

    def options_of_repeat(self):
        advice = self.assert_done(self.lhr.cli("replicate", "status"), 3).stdout.decode()
        return advice.split("repeat it here, with ")[1].splitlines()[0].split()

    def test_a_deletion_that_the_sources_ttl_hides_is_a_problem_until_it_is_repeated(self):
        load(self.ams, orders(range(10), age=3 * 86400) + orders([10]), "ams")
        service = self.serve([self.ams], [self.lhr], "ams", "--max-lag", "4s")
        self.await_events(self.lhr, range(11), service)
        self.assertEqual(service.stop(), 0, service.log())
        relative = "id = 3 AND time > now() - interval '5 days'"
        old = ("--from", 0, "--to", int(time.time()) - 2 * 86400, "--yes")
        for condition in ("id = 1", "id = 99", relative):
            self.ams.output("delete", "--where", condition, *old)
        deleted_at = int(time.time())
        self.wait_until(lambda: int(time.time()) > deleted_at, service.log)  # now() is in seconds
        self.ams.output("bucket", "set", "events", "--ttl", "1d")
        self.once(self.ams, self.lhr, code=3)

        service = self.serve([self.ams], [self.lhr], "ams", "--max-lag", "4s")
        self.wait_until(lambda: b"apply 3 deletions" in self.lhr.cli("ring", "status").stdout,
                        service.log)
        options = self.options_of_repeat()
        # Another condition, a narrower deletion, and another value of now().
        for other in (["id = 2"], ["id = 1", "--type", "refund"], [relative]):
            self.lhr.output("delete", "--where", *other, *options)
        self.assertEqual(self.count_deletions_to_repeat(service), 3)
        for repeat in ("id=1", "id = 99"):  # the second one finds nothing
            self.lhr.output("delete", "--where", repeat, *options)
        self.await_events(self.lhr, [0, *range(4, 11)], service)
        self.wait_until(lambda: statuses(self.lhr)[0]["deletions_to_repeat"] == 1, service.log)
        # A report of the same moment can replace a dismissal.
        self.wait_until(lambda: self.lhr.output("replicate", "dismiss", "events.ams") and
                        self.count_deletions_to_repeat(service) == 0, service.log)
        self.wait_until(lambda: self.lhr.cli("replicate", "status").returncode == 0, service.log)

    def test_the_end_of_a_chain_learns_of_a_deletion_whose_events_only_it_still_has(self):
        (fra,) = self.cluster("fra")
        load(self.ams, orders(range(3), age=3 * 86400), "ams")
        self.once(self.ams, fra)
        for node in (self.ams, self.lhr):
            node.output("bucket", "set", "events", "--ttl", "1d")
        self.serve([self.ams], [self.lhr], "ams", "--max-lag", "4s")
        last = self.serve([self.lhr], [fra], "ams", "--max-lag", "4s")
        said = self.ams.output("delete", "--where", "id = 1", *ALL)
        self.assertIn(b"deleted 1 event", said)  # it was hidden, not gone
        self.wait_until(lambda: b"apply 1 deletion" in fra.cli("ring", "status").stdout, last.log)
        self.assertEqual(last.stop(), 0, last.log())
        removed = self.assert_done(fra.cli("replicate", "remove", "events.ams"))
        self.assertIn(b"repeat it here", removed.stderr)

    def test_setups_that_cannot_work_are_refused_and_change_nothing(self):
        def attempt(*more, source=self.ams, target=self.lhr):
            return target.cli("replicate", source.grpc, *more)

        self.assert_refused(attempt(), "--dc is required", 2)
        self.assert_refused(attempt("--dc", "ams", source=self.lhr), "the same cluster")
        self.ams.output("bucket", "create", "big", "--max-chunk-bytes", "1MiB")
        self.assert_refused(attempt("--dc", "ams", "--bucket", "big"), "target: no bucket 'big'")
        self.lhr.output("bucket", "create", "big")
        self.assert_refused(attempt("--dc", "ams", "--bucket", "big"), "--max-chunk-bytes 1048576")
        self.ams.output("view", "create", "sums", "SELECT date_trunc('hour', time) AS t, count(*) "
                        "AS n FROM events GROUP BY t")
        self.assert_refused(attempt("--dc", "1", "--bucket", "sums"), "is a view")
        self.assert_refused(attempt("--dc", "1", "--bucket", "views"), "system bucket")
        now = int(time.time())
        with self.lhr.client() as client:
            seal = json.dumps({"chunks": [], "seal": {"writer": 7, "epoch": now}})
            self.assertLess(client.request("POST", f"/v1/seconds/{now}-1", body=seal).status, 300)
        self.assert_refused(attempt("--dc", "1"), "a dc of its own")
        self.assertEqual(statuses(self.lhr), [])

        (fra,) = self.cluster("fra")
        load(self.ams, orders([1]), "ams")
        services = [self.serve([self.ams], [self.lhr], "ams")]
        self.await_state(self.lhr, "ok")
        services.append(self.serve([self.lhr], [fra], "ams"))
        self.await_events(fra, [1], *services)
        for source in (self.lhr, fra):
            self.assert_refused(attempt("--dc", "ams", source=source, target=self.ams), "circle")
        self.assertEqual(statuses(self.ams), [])

    def test_removing_the_sources_bucket_removes_nothing_even_if_it_is_restored(self):
        backup = os.path.join(self.root, "backup")
        for bucket in ("watched", "unwatched"):
            for one in (self.ams, self.lhr):
                one.output("bucket", "create", bucket)
            load(self.ams, orders(range(20)), "ams", "--bucket", bucket)
            arguments = ("replicate", self.ams.grpc, "--dc", "ams", "--bucket", bucket)
            service = self.serve([self.ams], [self.lhr], "ams", "--bucket", bucket)
            self.await_events(self.lhr, range(20), service, bucket=bucket)
            if bucket == "unwatched":
                service.kill()
                self.ams.output("backup", backup, "--once")
            self.ams.output("bucket", "remove", bucket, "--yes")
            if bucket == "watched":
                self.assertEqual(service.process.wait(60), 1, service.log())
            self.ams.output("bucket", "create", bucket)
            self.assert_refused(self.lhr.cli(*arguments), f"replicate remove {bucket}.ams")
            self.assert_refused(self.lhr.cli(*arguments, "--once"), "add --from")
            self.assertEqual(len(ids(self.lhr, bucket)), 20)
        self.ams.output("restore", backup, "--bucket", bucket, "--as-of", "now", "--yes")
        self.lhr.output("replicate", "remove", "unwatched.ams")
        since = self.lhr.cli(*arguments).stderr.decode().split("--from ")[1].split()[0]
        load(self.ams, [{"id": 20, "timestamp": int(since)}], "ams", "--bucket", bucket)
        service = self.serve([self.ams], [self.lhr], "ams", "--bucket", bucket, "--from", since,
                             "--max-lag", "4s")
        self.await_events(self.lhr, range(21), service, bucket=bucket)
        # The restored seconds are before --from, so the service can only name their deletion.
        deletion = ("delete", "--bucket", bucket, "--where", "id = 1")
        self.ams.output(*deletion, *ALL)
        self.wait_until(lambda: statuses(self.lhr)[0]["deletions_to_repeat"], service.log)
        self.lhr.output(*deletion, *self.options_of_repeat(), "--yes")
        self.await_events(self.lhr, [0, *range(2, 21)], service, bucket=bucket)

    def test_events_with_a_mistaken_dc_are_named_and_can_be_erased(self):
        load(self.ams, orders([1]), "ams")
        load(self.ams, orders([2], age=2), "1")
        service = self.serve([self.ams], [self.lhr], "ams")
        self.await_events(self.lhr, [1], service)
        self.wait_until(lambda: "new events of dc 1," in str(service.log()), service.log)
        load(self.lhr, orders([3]), "ams")
        self.once(self.lhr, self.ams)
        self.ams.output("delete", "--dc", "ams", "--where", "id = 3", *ALL)
        self.await_events(self.lhr, [1], service)

    def test_a_mistyped_dc_is_named(self):
        load(self.ams, orders([1]), "ams")
        text = "found no events of dc asm in the source, which has dc ams"
        self.assertIn(text.encode(), self.lhr.cli("replicate", self.ams.grpc, "--dc", "asm",
                                                  "--once").stderr)
        self.serve([self.ams], [self.lhr], "asm")
        self.assertIn(text, self.await_state(self.lhr, "failing")["trouble"])
        load(self.ams, orders([2]), "asm")
        self.await_state(self.lhr, "ok")

    def test_a_deletion_leaves_the_targets_own_events_under_the_same_key(self):
        key = f"{int(time.time())}:ams:cell0:order::chunk1"
        for one, lines in ((self.ams, b'{"id":0}\n{"id":1}\n'), (self.lhr, b'{"id":2}\n')):
            one.output("put", key, "-", "--encode", "--commit", stdin=lines)
        for source, target in ((self.ams, self.lhr), (self.lhr, self.ams), (self.ams, self.lhr)):
            self.assertEqual(self.once(source, target)["conflicts"], 0)
            self.await_events(target, [0, 1, 2])
        self.ams.output("delete", "--where", "id = 0", *ALL)
        self.lhr.cli("replicate", self.ams.grpc, "--dc", "ams", "--once")
        self.await_events(self.lhr, [1, 2])

    def test_conflicts_and_a_stopped_service_are_problems(self):
        key = f"{int(time.time())}:ams:cell0:order::chunk1"
        for number, one in enumerate((self.ams, self.lhr)):
            one.output("put", key, "-", "--encode", "--commit", stdin=b'{"id":%d}\n' % number)
        self.ams.output("delete", *ALL)
        self.assertEqual(self.once(self.ams, self.lhr, code=3)["conflicts"], 1)
        self.await_events(self.lhr, [1])
        service = self.serve([self.ams], [self.lhr], "ams", "--max-lag", "4s")

        def await_problem(text):
            self.wait_until(lambda: text in self.lhr.cli("ring", "status").stdout.decode(),
                            lambda: (text, self.lhr.cli("ring", "status"), service.log()))

        await_problem(key)
        self.assertIn(key.encode(), self.assert_done(self.lhr.cli("replicate", "status"), 3).stdout)
        service.kill()
        await_problem("is not running")
        with self.lhr.client() as client:
            labels = '{copy="events.ams",kind="replication"}'
            self.assertGreater(client.metric("carillon_copy_lag_seconds" + labels), 4)
            self.assertEqual(client.get("/v1/copies").json()["copies"][0]["state"], "silent")
            self.assertEqual(client.request("DELETE", "/v1/copies/events.ams").status, 200)
        self.assert_done(self.lhr.cli("ring", "status"))


class ReaderOfReplicaTest(replication.ReplicationTest):
    def test_a_dc_without_writers_does_not_hold_back_complete_to(self):
        node, now = self.start(), int(time.time())
        with node.client() as client:
            def seal(dc, epoch, **more):
                body = json.dumps({"chunks": [], "seal": {"writer": 7, "epoch": epoch, **more}})
                self.assertLess(client.request("POST", f"/v1/seconds/{now}-{dc}", body).status, 300)
                sql = "SELECT type FROM events WHERE time >= '-1h' LIMIT 1"
                return client.request("POST", "/v1/query", json.dumps({"sql": sql}),
                                      {"Content-Type": "application/json"}).json()["complete_to"]

            self.assertEqual(seal("lhr", now - 10), now - 10)
            self.assertEqual(seal("ams", now - 50), now - 50)
            self.assertEqual(seal("ams", now - 50, leaves=True), now - 10)
            self.assertEqual(seal("lhr", now - 10, leaves=True), now - 10)

    def test_an_old_seal_does_not_hold_back_settled_to(self):
        node = self.start()
        with node.client() as client:
            def check(sealed):
                query = json.dumps({"sql": "SELECT type FROM events WHERE time >= '-1h' LIMIT 1"})
                before = int(time.time())
                answer = client.request("POST", "/v1/query", query).json()
                self.assertEqual(answer["complete_to"], sealed)
                self.assertIn(answer["settled_to"], [max(sealed or 0, now - 9) for now in
                                                     range(before, int(time.time()) + 1)])

            check(None)
            for age in (600, 2):
                epoch = int(time.time()) - age
                body = json.dumps({"chunks": [], "seal": {"writer": 7, "epoch": epoch}})
                self.assertLess(client.request("POST", f"/v1/seconds/{epoch}-1", body).status, 300)
                check(epoch)

    def test_a_hook_with_a_delay_gets_no_second_before_it(self):
        node, delays = self.start(), []

        def answer(epoch, _):
            delays.append(time.time() - epoch)
            return 200, b""

        program = hook_program.Program(answer)
        self.addCleanup(program.stop)
        self.assert_done(node.cli("hook", "create", "slow", program.url, "--delay", "2h"), 2)
        node.output("hook", "create", "slow", program.url, "--events", "--since", "-1m",
                    "--delay", "3s")
        load(node, [{"n": 1}], "ams", "--time", "now")
        self.wait_until(program.numbers, "the delivery")
        self.assertGreaterEqual(delays[0], 4)


class SecureReplicateTest(replication.ReplicationTest):
    def secure_node(self, name, *rights):
        """Returns the node, its admin's environment, a user's certs, and that user's token file."""
        certs = os.path.join(self.root, name + "-certs")
        for words in (["init"], ["node", name, "--host", "127.0.0.1"]):
            self.assert_done(support.run_cli("certs", *words, "--dir", certs))
        one = self.start(os.path.join(self.root, name),
                         arguments=["--name", name, "--certs", os.path.join(certs, name)])
        admin = {"CARILLON_CERTS": os.path.join(certs, "user-admin")}
        one.output("user", "create", "admin", stdin=b"correct horse\n", environment=admin)
        one.output("user", "create", "copier", "--no-password", *rights, environment=admin)
        public = os.path.join(self.root, name + "-ca")
        os.mkdir(public)
        shutil.copy(os.path.join(certs, "ca.crt"), public)
        token = os.path.join(self.root, name + ".token")
        with open(token, "wb", opener=lambda path, flags: os.open(path, flags, 0o600)) as file:
            file.write(one.output("user", "token", "copier", environment=admin))
        return one, admin, public, token

    def test_each_cluster_has_its_own_authority_and_a_user_with_the_least_right(self):
        ams, ams_admin, ams_certs, ams_token = self.secure_node("ams", "--read", "events")
        lhr, lhr_admin, lhr_certs, lhr_token = self.secure_node("lhr", "--admin", "events")
        first = int(time.time()) - 4000
        load(ams, [{"id": i, "timestamp": first + i // 3, "agent": "Mozilla/5.0 (X11; Linux x86_64)"
                    " Gecko/20100101 Firefox/115.0"} for i in range(4500)], "ams",
             "--dictionaries", "on", environment=ams_admin)
        self.assertIn(b"order", ams.output("dictionary", "list", environment=ams_admin))
        copier = {"CARILLON_CERTS": lhr_certs, "CARILLON_TOKEN_FILE": lhr_token}
        anonymous = lhr.cli("replicate", ams.grpc, "--dc", "ams", "--source-certs", ams_certs,
                            environment=copier)
        self.assertRegex(self.assert_done(anonymous, 1).stderr,
                         b"source: unauthorized: log in.*--source-token-file")
        plain = lhr.cli("replicate", ams.grpc, "--dc", "ams", "--once", environment=copier)
        self.assertIn(b"source", self.assert_done(plain, 1).stderr)
        service = self.serve([ams], [lhr], "ams", "--source-certs", ams_certs, "--max-lag", "4s",
                             "--source-token-file", ams_token, environment=copier)
        self.await_events(lhr, range(4500), service, environment=lhr_admin)
        self.assertRegex(lhr.output("dictionary", "list", environment=lhr_admin), b"order.*active")
        ams.output("delete", "--where", "id < 10", *ALL, environment=ams_admin)
        self.await_events(lhr, range(10, 4500), service, environment=lhr_admin)
        self.wait_until(lambda: b"active" not in lhr.output("dictionary", "list",
                                                            environment=lhr_admin), service.log)
        self.await_state(lhr, "ok", environment=copier)


if __name__ == "__main__":
    support.main()
