"""The collector as the agent of a host (files, host events), and what its edge adds: parsed user
agents, packed chunks, the mirror."""

import collections
import json
import os
import shutil
import socket
import subprocess
import threading
import time
import unittest.mock

from harness import collector, programs, support
from collector_test import WithCollector

KILLS = int(os.environ.get("CARILLON_KILLS", "3"))
USAGE = 2


def messages(events):
    return collections.Counter(one["message"] for one in events if "message" in one)


class LogWriter(threading.Thread):
    """Writes numbered lines, and rotates its file now and then, until it is told to stop."""

    def __init__(self, path, random, rotate):
        super().__init__()
        self.path = path
        self.random = random
        self.rotate = rotate  # called with this
        self.written = []
        self.stopping = threading.Event()
        self.began = time.monotonic()

    def run(self):
        file = open(self.path, "ab", buffering=0)  # pylint: disable=consider-using-with
        number = 0
        while not self.stopping.is_set():
            for _ in range(self.random.randint(1, 20)):
                line = f"line {number} " + "x" * self.random.randint(0, 200)
                number += 1
                self.written.append(line)
                data = line.encode() + b"\n"
                cut = self.random.randint(0, len(data))
                file.write(data[:cut])
                file.write(data[cut:])
            if self.random.random() < 0.02:
                file = self.rotate(self, file)
            time.sleep(0.005)
        file.close()

    def stop(self):
        self.stopping.set()
        self.join()


class TailTest(WithCollector):
    def path(self, name):
        return os.path.join(self.root, name)

    def start_agent(self, config, *arguments):
        path = self.path("agent.toml")
        with open(path, "w", encoding="utf-8") as file:
            file.write(config)
        return self.start_collector("--config", path, *arguments)

    def await_messages(self, wanted):
        """Waits until all wanted lines are there; returns the counts of all that are."""
        return support.poll(lambda: messages(collector.read_events(self.node)),
                            lambda found: not wanted - found)

    def test_lines_of_files_become_events(self):
        log = self.path("app.log")
        with open(log, "wb") as file:
            file.write(b"before it came\n")
        running = self.start_collector("--tail", self.path("app*.log"))
        running.await_metric("tail_files", 1)
        with open(log, "ab") as file:
            file.write(b'say "hi"\nbytes \xff\xfe\n' + b"y" * 70_000 + b"\nunfinished")
        events = collector.await_events(self.node, 3)
        long = next(one for one in events if "cut" in one)
        self.assertEqual(long["message"], "y" * 65536)
        self.assertEqual(messages(events), collections.Counter(
            ['say "hi"', "bytes \ufffd\ufffd", long["message"]]))
        for one in events:
            self.assertEqual((one["file"], one["type"]), (log, "event"))
            self.assertEqual(one["host"], os.uname().nodename)
        self.assertEqual(running.metric("tail_cut_lines_total"), 1)
        with open(log, "ab") as file:
            file.write(b" no more\n")
        events = collector.await_events(self.node, 4)
        self.assertEqual(messages(events)["unfinished no more"], 1)

    def test_a_log_gives_its_own_times_and_fields(self):
        shown = time.strftime("%b %e %H:%M:%S", time.gmtime(self.now - 600 + 7200))
        with open(self.path("app.log"), "w", encoding="utf-8") as file:
            file.write(f"{shown} web1 app[7]: failed\n  at main\n")
        running = self.start_agent(f"""
[[tail]]
paths = ["{self.root}/app.log", "{self.root}/lgos/*"]
format = "log"
zone = "+02:00"
start = "beginning"
""")
        (event,) = collector.await_events(self.node, 1)
        self.assertEqual([event[name] for name in ("timestamp", "host", "pid", "message")],
                         [self.now - 600, "web1", 7, "failed\n  at main"])
        self.assertEqual(event["agent_host"], os.uname().nodename)
        self.assertEqual(running.log().count("lgos/* matches no file"), 1)

    def test_times_without_a_zone_are_in_that_of_the_host(self):
        shown = time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(self.now - 600 - 5 * 3600))
        config = ""
        for name, line in [("log", f"{shown} up"), ("json", json.dumps({"ts": shown}))]:
            with open(self.path(f"app.{name}"), "w", encoding="utf-8") as file:
                file.write(f"{line}\n" * 2)
            config += (f'[[tail]]\npaths = "{self.root}/app.{name}"\nformat = "{name}"\n'
                       'start = "beginning"\n')
        for count, zone in ((4, "America/Bogota"), (8, "XYZ5")):  # a file, and a rule of POSIX
            with unittest.mock.patch.dict(os.environ, TZ=zone):
                running = self.start_agent(config)
            events = collector.await_events(self.node, count)
            self.assertEqual([one["timestamp"] for one in events], [self.now - 600] * count)
            self.assertEqual(running.stop(), 0)
            shutil.rmtree(self.spool())

    def test_a_stop_stores_the_trace_that_waits(self):
        trace = "TypeError: x\n    at f (/a.js:1:2)"
        with open(self.path("app.log"), "w", encoding="utf-8") as file:
            file.write(f"up\n{trace}\n")
        running = self.start_agent(
            f'[[tail]]\npaths = "{self.root}/app.log"\nstart = "beginning"\n')
        running.await_metric("tail_lines_total", 1)
        self.assertEqual(running.stop(), 0, running.log())
        self.assertEqual(messages(collector.await_events(self.node, 2)), {"up": 1, trace: 1})

    def test_json_lines_are_events_of_their_own_and_go_through_the_rules(self):
        log = self.path("app.json")
        event = {"timestamp": self.now, "type": "WEB", "subtype": "app", "card": "4111"}
        with open(log, "w", encoding="utf-8") as file:
            file.write(json.dumps(event) + "\nno json\n" + json.dumps(dict(event, drop=True)) + "\n")
        running = self.start_agent(f"""
[[tail]]
paths = ["{self.root}/*.json", "{self.root}/*.nothing"]
format = "json"
start = "beginning"
tenant = "acme"
[tenants.acme]
enrich = []
[[tenants.acme.rules]]
when = {{ field = "drop", exists = true }}
do = "drop"
[[tenants.acme.rules]]
do = "redact"
fields = ["card"]
""")
        events = collector.await_events(self.node, 2)
        self.assertEqual([one for one in events if "card" in one],
                         [dict(event, card="[redacted]", _file=log, _host=os.uname().nodename)])
        self.assertEqual(messages(events), {"no json": 1})
        self.assertEqual(running.metric("tail_unparsed_lines_total"), 1)

    def test_the_lines_of_an_unknown_tenant_wait_until_it_is_created(self):
        with open(self.path("app.log"), "w", encoding="utf-8") as file:
            file.write("early\n")
        running = self.start_agent(f"""
[[tail]]
paths = "{self.root}/app.log"
start = "beginning"
tenant = "later"
""")
        warning = "tenant 'later': no such tenant: run `carillon tenant create later`"
        self.wait_until(lambda: warning in running.log(), "a warning")
        time.sleep(1)  # the agent tries five times a second
        self.assertEqual(running.log().count(warning), 1)
        self.assert_done(self.node.cli("tenant", "create", "later"))
        self.assertEqual(messages(collector.await_events(self.node, 1)), {"early": 1})

    def rotate_and_compare(self, rotate, paths):
        """Kills the agent again and again while a writer rotates its file; each line must come
        once."""
        log = self.path("app.log")
        config = f'[[tail]]\npaths = "{self.root}/{paths}"\nstart = "beginning"\n'
        running = self.start_agent(config)
        writer = LogWriter(log, self.random, rotate)
        writer.start()
        try:
            for _ in range(KILLS):
                time.sleep(self.random.uniform(0.3, 2.0))
                running.kill()
                time.sleep(self.random.uniform(0, 0.5))
                running = self.start_agent(config)
            time.sleep(1)
        finally:
            writer.stop()
        wanted = collections.Counter(writer.written)
        found = self.await_messages(wanted)
        self.assertEqual(+(wanted - found), collections.Counter(), running.log()[-2000:])
        self.assertEqual(found - wanted, collections.Counter(), running.log()[-2000:])
        print(f"{len(wanted)} lines, {KILLS} kills", flush=True)

    def rename(self, writer, file):
        number = getattr(writer, "rotations", 0)
        writer.rotations = number + 1
        os.rename(writer.path, f"{writer.path}.{number}")
        if self.random.random() < 0.5:  # logrotate renames before the writer opens anew
            line = f"late {number}"
            file.write(line.encode() + b"\n")
            writer.written.append(line)
        file.close()
        return open(writer.path, "ab", buffering=0)

    def test_a_rotation_by_rename_and_kills_lose_and_repeat_nothing(self):
        self.rotate_and_compare(self.rename, "app.log*")

    def test_the_rest_of_a_renamed_file_is_found_although_no_pattern_matches_it(self):
        def rotate(writer, file):  # not twice while nobody looks
            if time.monotonic() - getattr(writer, "rotated", writer.began) < 3:
                return file
            writer.rotated = time.monotonic()
            return self.rename(writer, file)

        self.rotate_and_compare(rotate, "app.log")

    def test_a_rotation_by_copy_and_kills_lose_and_repeat_nothing(self):
        def rotate(writer, file):
            number = getattr(writer, "rotations", 0)
            writer.rotations = number + 1
            shutil.copy(writer.path, f"{writer.path}.{number}")
            os.truncate(writer.path, 0)
            return file

        self.rotate_and_compare(rotate, "app.log*")

    def test_what_a_full_spool_does_not_take_stays_in_the_file(self):
        self.node.kill()
        log = self.path("app.log")
        lines = [f"{i} " + os.urandom(5000).hex() for i in range(4000)]
        with open(log, "w", encoding="utf-8") as file:
            file.write("\n".join(lines) + "\n")
        running = self.start_agent(f'spool_mib = 16\n[[tail]]\npaths = "{log}"\n'
                                   'start = "beginning"\n')
        self.wait_until(lambda: "cannot store its lines" in running.log(), running.log)
        self.assertGreater(running.metric("tail_lag_bytes"), 10_000_000)
        self.assertLess(running.metric("spool_bytes"), 32 << 20)
        self.node = self.start()
        self.wait_until(lambda: running.metric("events_committed_total") >= len(lines),
                        running.log, 120)
        self.assertEqual(messages(collector.read_events(self.node)), collections.Counter(lines))

    def test_wrong_tails_are_told(self):
        for config, words in [
                ('[[tail]]\npaths = "log"\n', b"'log' is not an absolute path"),
                ('[[tail]]\n', b"`paths` is missing"),
                ('[[tail]]\npaths = "/logs/**.log"\n', b"a whole path component"),
                ('[[tail]]\npaths = "/logs/*.gz"\n', b"never read"),
                ('[[tail]]\npaths = "/logs/**/*.log"\nformat = "container"\n', None),
                ('[[tail]]\npaths = "/a"\nformat = "xml"\n', b"want 'json' or 'line'"),
                ('[[tail]]\npaths = "/a"\nzone = "UTC"\n', b"zone needs the format"),
                ('[[tail]]\npaths = "/a"\nformat = "json"\nzone = "UTC"\n', None),
                ('[[tail]]\npaths = "/a"\ndate_order = "dmy"\n', b'need format = "log"'),
                ('[[tail]]\npaths = "/a"\nformat = "log"\npattern = "sylog"\n', b"no named group"),
                ('[[tail]]\npaths = "/a"\nformat = "log"\npattern = "syslog"\n', None),
                ('[[tail]]\npaths = "/a"\nmultiline = "("\n', b"invalid pattern"),
                ('[[tail]]\npaths = "/a"\nexclude = ["debug.log"]\n', b"can match no path"),
                ('[journal]\nformat = "json"\nmultiline = "^[0-9]"\n', None),
                ('[[tail]]\npaths = "/a"\nstart = "middle"\n', b"want 'end' or 'beginning'"),
                ('[[tail]]\npaths = "/a"\n[[tail]]\npaths = "/a"\n', b"defined twice"),
                ('[[tail]]\npaths = "/a"\nmax_line_kib = 0\n', b"1..1024"),
                ('[[tail]]\npaths = "/a"\nlines = 1\n', b"unknown key 'lines'"),
                ('[tail]\npaths = "/a"\n', b"[[tail]]"),
                ('[host]\nevery_seconds = 0\n', b"1..3600"),
                ('[host]\n', None)]:
            path = self.path("bad.toml")
            with open(path, "w", encoding="utf-8") as file:
                file.write("spool = '/x'\nopen = 'acme'\n" + config)
            result = subprocess.run(
                [collector.COLLECTOR, "config", "check", "--config", path],
                capture_output=True, timeout=20, check=False)
            self.assertEqual(result.returncode, 0 if words is None else USAGE, result)
            self.assertIn(words or b"", result.stderr)


class HostTest(WithCollector):
    def test_the_host_reports_itself(self):
        path = os.path.join(self.root, "agent.toml")
        with open(path, "w", encoding="utf-8") as file:
            file.write('[host]\nevery_seconds = 1\nname = "web1"\n')
        running = self.start_collector("--config", path)
        events = collector.await_events(self.node, 2, type_="host")
        self.assertGreaterEqual(len(events), 2)
        for one in events:
            self.assertEqual(one["host"], "web1")
            self.assertGreater(one["memory"]["mem_total_bytes"], 0)
            self.assertGreater(one["cpu"]["cpus"], 0)
            self.assertIn("1m", one["cpu"]["load"])
            self.assertIn("interfaces", one["network"])
            self.assertIn("devices", one["disk"])
        self.assertEqual(running.stop(), 0, running.log())


class UserAgentTest(WithCollector):
    CHROME = ("Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) "
              "Chrome/120.0.0.0 Safari/537.36")

    def test_a_user_agent_is_parsed_and_cannot_be_claimed(self):
        running = self.start_collector(tenants="[tenants.acme]\nuser_agent = ['ctx.ua']\n")
        self.accept(running, {"n": 1, "_ua": {"browser": "mine"}}, 1, User_Agent=self.CHROME)
        self.accept(running, {"n": 2, "ctx": {"ua": "curl/7.88.1"}}, 1, User_Agent=self.CHROME)
        events = {one["n"]: one for one in collector.await_events(self.node, 2)}
        self.assertEqual(events[1]["_ua"], {"browser": "Chrome", "browser_version": "120.0.0",
                                            "os": "Windows", "os_version": "10"})
        self.assertEqual(events[2]["_ua"]["browser"], "curl")

    def test_rules_that_are_not_there_are_reported_and_tried_again(self):
        path, rules = os.path.join(self.root, "ua.toml"), os.path.join(self.root, "regexes.yaml")
        with open(path, "w", encoding="utf-8") as file:
            file.write(f"user_agent_rules = '{rules}'\n[tenants.acme]\nuser_agent = true\n")
        checked = subprocess.run(
            [programs.COLLECTOR, "config", "check", "--config", path, "--spool", self.spool()],
            capture_output=True, text=True, check=True)
        self.assertIn(rules, checked.stderr)
        running = self.start_collector("--config", path)
        self.assertIn(rules, running.log())
        self.wait_until(lambda: rules.encode() in self.node.cli("ring", "status").stdout,
                        "ring status names the file")
        os.symlink("/usr/share/uap-core/regexes.yaml", rules)
        self.assertEqual(running.await_status(lambda now: not now["problems"])["problems"], [])


class ChunkTest(WithCollector):
    def put(self, running, key, value, **headers):
        with running.client() as client:
            return client.request("PUT", f"/v1/chunks/{key}", body=value, headers={
                name.replace("_", "-"): value for name, value in headers.items()})

    def pack(self, lines):
        return subprocess.run(["zstd", "-c"], input=lines, capture_output=True, check=True).stdout

    def test_a_packed_chunk_is_stored_under_its_key(self):
        running = self.start_collector(tenants="[tenants.acme]\npacked_chunks = true\n")
        key = f"{self.now}:1:cell9:WEB:app:chunk12"
        value = self.pack(b'{"n":1}\n{"n":2}\n')
        answer = self.put(running, key, value, X_Carillon_Crc32c=support.crc32c(value))
        self.assertEqual(answer.status, 201, answer)
        self.assertEqual(self.put(running, key, value).status, 201)  # the answer was lost
        events = collector.await_events(self.node, 2, type_="WEB")
        self.assertEqual(events, [{"n": 1}, {"n": 2}])
        with self.node.client() as client:
            self.assertEqual(client.get_chunk(key).body, value)

    def test_a_packed_chunk_above_the_limit_of_its_bucket_is_stored_once_and_in_order(self):
        running = self.start_collector(tenants="[tenants.acme]\npacked_chunks = true\n")
        events = [{"n": n, "pad": self.random.randbytes(200).hex()} for n in range(400)]

        def send(number, part):
            value = self.pack("".join(json.dumps(one) + "\n" for one in part).encode())
            key = f"{self.now}:1:cell9:WEB:app:chunk{number}"
            self.assertEqual(self.put(running, key, value).status, 201)
            running.await_status(lambda status: status["spool"]["chunks_waiting"] == 0)

        send(1 << 32, events[:200])
        self.node.output("bucket", "set", "events", "--max-chunk-bytes", "10000")
        for _ in range(2):  # an agent repeats a chunk whose acknowledgement was lost
            send(1 << 32, events[:200])
            send(2 << 32, events[200:])
        self.assertEqual(running.stop(), 0)
        self.assertEqual(collector.read_events(self.node), events)
        self.assertNotIn("dead letter", running.log())

    def test_a_packed_chunk_outlives_the_collector(self):
        running = self.start_collector(tenants="[tenants.acme]\npacked_chunks = true\n")
        self.node.kill()
        value = self.pack(b'{"n":1}\n')
        for number in range(20):
            key = f"{self.now}:1:cell9:WEB:app:chunk{number}"
            self.assertEqual(self.put(running, key, value).status, 201)
        running.kill()
        self.node = self.start()
        self.start_collector()
        self.assertEqual(len(collector.await_events(self.node, 20)), 20)

    def test_a_packed_chunk_is_refused_for_what_is_wrong_with_it(self):
        running = self.start_collector(tenants="[tenants.acme]\npacked_chunks = true\n")
        key = f"{self.now}:1:cell9:WEB:app:chunk0"
        value = self.pack(b'{"n":1}\n')
        for wrong_key, wrong, headers, status in [
                ("nonsense", value, {}, 400),
                (key, b"nonsense", {}, 400),
                (key, self.pack(b"no json\n"), {}, 400),
                (key, value, {"X_Carillon_Crc32c": "00000000"}, 400),
                (key.replace(":1:", ":2:"), value, {}, 400),
                (f"{self.now - 9000 * 86400}:1:cell9:WEB:app:chunk0", value, {}, 400)]:
            answer = self.put(running, wrong_key, wrong, **headers)
            self.assertEqual(answer.status, status, (wrong_key, headers, answer))
        self.assertEqual(running.stop(), 0)
        running = self.start_collector(tenants="")
        self.assertEqual(self.put(running, key, value).status, 403)


class MirrorTest(WithCollector):
    def start_second(self, *arguments):
        running = collector.Collector(self.spool() + "-2", self.node.grpc, "--open", "second",
                                      *arguments, "--tenants", self.write("""
[tenants.second]
type = "COPY"
"""))
        self.addCleanup(running.kill)
        return running

    def write(self, text):
        path = os.path.join(self.root, f"second-{len(text)}.toml")
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return path

    def start_with_mirror(self, url, more=""):
        return self.start_collector("--config", self.write(f'mirror = "{url}"\n{more}'))

    def test_accepted_requests_arrive_at_the_other_collector_as_they_came(self):
        second = self.start_second()
        running = self.start_with_mirror(f"http://{second.http}")
        self.accept(running, [{"n": n} for n in range(10)], 10)
        packed = subprocess.run(["zstd"], input=b'{"n":10}', capture_output=True, check=True)
        self.accept(running, packed.stdout, 1, Content_Encoding="zstd")
        self.assertEqual(running.post("{oops").status, 400)
        running.await_metric("mirror_sent_total", 2)
        copies = collector.await_events(self.node, 11, type_="COPY")
        self.assertEqual(sorted(one["n"] for one in copies), list(range(11)))
        self.assertEqual(len(collector.await_events(self.node, 11, type_="event")), 11)
        self.assertEqual(second.metric("requests_total", dialect="native", code="OK"), 2)
        self.assertEqual(second.metric("requests_total", dialect="native",
                                       code="INVALID_ARGUMENT"), 0)

    def test_a_share_is_copied_and_always_the_same(self):
        second = self.start_second()
        running = self.start_with_mirror(f"http://{second.http}",
                                         "[tenants.acme]\nmirror_rate = 0.5\n")
        for _ in range(2):
            for n in range(100):
                self.accept(running, {"n": n}, 1)
        counts = support.poll(
            lambda: collections.Counter(
                one["n"] for one in collector.read_events(self.node, type_="COPY")),
            lambda found: len(found) > 20 and set(found.values()) == {2})
        self.assertTrue(20 < len(counts) < 80, counts)
        self.assertEqual(set(counts.values()), {2})

    def test_a_dead_or_silent_mirror_changes_nothing(self):
        with socket.socket() as silent:  # accepts, and never answers
            silent.bind(("127.0.0.1", 0))
            silent.listen(64)
            for port, failing in [(1, True), (silent.getsockname()[1], False)]:
                running = self.start_with_mirror(f"http://127.0.0.1:{port}")
                with running.client() as client, support.within(30):
                    for n in range(2000):
                        answer = client.request("POST", "/v1/events", body=b'{"pad":"%s","n":%d}' % (
                            b"x" * 30_000, n))
                        self.assertEqual(answer.status, 200)
                if failing:
                    running.await_metric("mirror_failed_total", 1000)
                else:  # 32 MiB wait, and no more
                    running.await_metric("mirror_dropped_total", 500)
                with support.within(25):
                    self.assertEqual(running.stop(), 0, running.log())
        self.assertEqual(len(collector.read_events(self.node)), 4000)


if __name__ == "__main__":
    support.main()
