"""The commands in the manual of each release work as they did in that release.

The commands of a page run in their order on a new node with sample events: with the release's
programs, with this build's, and with the release's command line on this build's node. Each must
keep its exit code, and what a program reads of its output:

* of JSON, the fields and their types;
* of `read` and `sql`, the lines;
* of other text, which people read, the lines of the newest release.

The manuals come from the git history. The test has a network of its own, with only loopback.
"""

import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tarfile
import time

from harness import namespaces, releases, support

NOW = int(time.time()) // 86400 * 86400 + 14 * 3600 + 1800
support.TEST_SECONDS = 800

# These run until they are stopped, or need other machines, a collector, or the page's variables.
LEFT_OUT = re.compile(r"""
    ^carillon\ (local|psql|riak|host|tail|consume|graphite|login|replicate\ ams\d*|ring\ resize)\b
  | s3:// | https:// | :7490 | \$[a-zA-Z{(] | \ &(\ |$) | << | /metrics | random\(\) | EXPLAIN
""", re.VERBOSE)
# The rows of alert_history have the times of the run, so they are compared as other text is.
DATA = re.compile(r"carillon (--bucket \w+ )?(read|sql) (?!.*alert_history)")
# Times, sizes, ids, and secrets.
VARYING = re.compile(r"\bc[a-z]_\S+|\S*\d\S*( ([KMG]?B|m?s)\b)?")


def git(*arguments):
    return subprocess.check_output(["git", "-C", support.REPOSITORY, *arguments], text=True)


def is_complete(command):
    try:
        shlex.split(command, comments=True)
    except ValueError:
        return False
    return True


def commands_of(page):
    for block in re.findall(r"^```\w*\n(.*?)^```$", page, re.MULTILINE | re.DOTALL):
        lines = iter(block.replace("\\\n", "").splitlines())
        for line in lines:
            command = line.removeprefix("$ ")
            if not command.startswith(("carillon ", "curl ")):
                continue
            while not is_complete(command):
                command += "\n" + next(lines)
            if not LEFT_OUT.search(command):
                # The manual types a password and a confirmation, and has absolute paths.
                command = re.sub(r"(user create (admin|bob))", r"\1 --password-file pw", command)
                command = re.sub(r"^(carillon (delete|(view|bucket) remove)) (?!.*--yes)",
                                 r"\1 --yes ", command)
                yield re.sub(r" /(data|mnt|tmp|var)/", r" \1-", command)


def sample_events():
    """None is near an edge of the manuals' ranges, which move while the test runs."""
    return "".join(json.dumps({
        "timestamp": NOW - age, "type": "WEB" if n % 4 else "ORDER", "subtype": "view",
        "id": f"e{age + n}", "page": "home" if n % 3 else "cart", "visitor": f"u{12340 + n}",
        "status": 200 if n % 5 else 500, "ms": 30 * n, "price": n, "variant": "ab"[n % 2],
        "country": "NL", "customer": 1, "tuning": {"wallclock": n}}) + "\n"
        for age in (130, 1500, 4700, 80000) for n in range(12))


def write_inputs(directory, rows=3):
    """The files that the manuals load. With more `rows`, they have grown."""
    moments = [time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(NOW - 900 + n // 2))
               for n in range(rows)]
    for name, text in {
            "pw": "a password for this test\n", "batch.ndjson": sample_events(),
            "events.ndjson.zst": sample_events(), "customers.csv": "id,plan\n1,gold\n",
            "access.log": time.strftime('127.0.0.1 - - [%d/%b/%Y:%H:%M:%S +0000] "GET / HTTP/1.1" '
                                        '200 5 "-" "-"\n', time.gmtime(NOW - 900)),
            "events.json": json.dumps([{"event": "a", "at": moment} for moment in moments]),
            "orders.csv": "date;price;zip;size\n" + "".join(
                f"{moment};{n},50;{n % 2}1067;{n or 'NA'}\n" for n, moment in enumerate(moments)),
            "app.log": "".join(f"INFO {moment} took 5 ms\n" for moment in moments),
            "trace.log": "".join(f"{moment} ERROR a=1\n\tat main\n" for moment in moments)}.items():
        pathlib.Path(directory, name).write_text(text, "utf-8")
    with tarfile.open(f"{directory}/logs.tar.gz", "w:gz") as archive:
        for name in ("a", "b"):
            archive.add(f"{directory}/batch.ndjson", name)


def fields_in(value, where=""):
    if isinstance(value, dict):
        return {one for name, inner in value.items() for one in fields_in(inner, f"{where}.{name}")}
    if isinstance(value, list):
        return {one for inner in value for one in fields_in(inner, f"{where}[]")}
    kind = {bool: "boolean", str: "string"}.get(type(value), "number")
    return set() if value is None else {f"{where} {kind}"}


@releases.for_each(releases.ALL)
class ManualTest(support.NodeTest):
    commit = None

    def shell(self, programs, command, **variables):
        environment = {**os.environ, "PATH": f"{programs}:{os.environ['PATH']}", "no_proxy": "*",
                       "HOME": self.work, "CARILLON_ENDPOINT": "127.0.0.1:7480", **variables}
        return subprocess.run(["bash", "-c", re.sub("^curl ", "curl -sSf ", command)], input="",
                              capture_output=True, text=True, cwd=self.work, env=environment,
                              timeout=support.CLI_SECONDS, check=False)

    def start_node(self, programs):
        return self.start(f"{self.work}/node", listen="127.0.0.1:7480",
                          http_listen="127.0.0.1:7481", program=f"{programs}/carillond")

    def begin(self, programs):
        self.work = os.path.join(self.root, "work")
        shutil.rmtree(self.work, ignore_errors=True)
        os.mkdir(self.work)
        write_inputs(self.work)
        self.live_at(NOW)
        return self.start_node(programs)

    def play(self, commands, node_programs, programs):
        node = self.begin(node_programs)
        self.assert_done(self.shell(programs, "carillon bucket create shop && carillon load "
                                    "batch.ndjson && carillon --bucket shop load batch.ndjson"))
        results, login = [], {}
        for command in commands:
            # A view is filled in the background, and the text that is compared says how far.
            if " view show" in command and self.commit == releases.NEWEST:
                as_text = command.replace("--format json ", "")
                self.wait_until(lambda show=as_text, given=login: "1 day merged" in self.shell(
                    programs, show, **given).stdout, "the view has stored yesterday")
            results.append(self.shell(programs, command, **login))
            if " alert create" in command:  # in every release, the first evaluation comes later
                self.wait_until(lambda given=login: " unknown " not in self.shell(
                    programs, "carillon alert list", **given).stdout, "the alerts have run")
            if "user create admin" in command:
                login = {"CARILLON_USER": "admin", "CARILLON_PASSWORD_FILE": "pw"}
        node.kill()
        return results

    def compare(self, command, old, new):
        # UPGRADING lists this break: being the only node is no longer among a ring's `troubles`.
        was_degraded = self.commit == releases.FIRST and " ring status" in command
        if was_degraded:
            self.assertIn(new.returncode, (0, old.returncode), new.stderr)
        else:
            self.assertEqual(new.returncode, old.returncode, new.stderr)
        if DATA.match(command):
            self.assertEqual(*(sorted(done.stdout.splitlines()) for done in (old, new)))
        elif old.stdout.startswith(("{", "[")):
            had, has = (fields_in(releases.json_list(done.stdout)) for done in (old, new))
            self.assertLessEqual(had - has, {"[].troubles[] string"} if was_degraded else set())
        elif self.commit == releases.NEWEST:
            had, has = ([" ".join(VARYING.sub("#", line).split())
                         for line in done.stdout.splitlines()] for done in (old, new))
            # The jobs of one second are ordered by their random names; the query has no ORDER BY.
            if " job list" in command or "FROM alert_history" in command:
                had, has = sorted(had), sorted(has)
            self.assertEqual(had, has)

    def test_its_commands(self):
        released, compared = releases.programs(self.commit), set()
        for path in git("ls-tree", "-r", "--name-only", self.commit).splitlines():
            typed = path.endswith(".md") and list(commands_of(git("show", f"{self.commit}:{path}")))
            if not typed:
                continue
            as_json = [re.sub("^carillon ", "carillon --format json ", one) for one in typed]
            for commands in (typed, as_json):
                before = self.play(commands, released, released)
                for programs in (support.BINARIES, released):
                    after = self.play(commands, support.BINARIES, programs)
                    for name, command, old, new in zip(typed, commands, before, after):
                        if old.returncode in (0, 3):  # else it lacks something here
                            compared.add((path, name))
                            with self.subTest(path=path, command=command, programs=programs):
                                self.compare(command, old, new)
        self.assertGreater(len(compared), 10)
        print(f"({len(compared)} commands)", end=" ", flush=True)


@releases.for_each(releases.AFTER_FIRST)  # 0.1.0 stored a file each time
class LoadAgainTest(support.NodeTest):
    commit = None

    def test_only_the_new_lines_of_its_files_are_stored(self):
        self.live_at(NOW)
        node, counts = self.start(), []
        for programs, rows in ((releases.programs(self.commit), 11), (support.BINARIES, 14)):
            write_inputs(self.root, rows)
            for arguments in (("access.log", "trace.log", "logs.tar.gz"),
                              ("--type", "order", "--time-field", "/date", "orders.csv")):
                self.assert_done(subprocess.run(
                    [f"{programs}/carillon", "--endpoint", node.grpc, "load", *arguments],
                    cwd=self.root, capture_output=True, check=False))
            counts.append(len(node.output("read", "--from", "-2d").splitlines()))
        self.assertEqual(counts[1] - counts[0], 6)


if __name__ == "__main__":
    if not namespaces.enter_own_network():
        sys.exit("this test needs a network namespace")
    support.main()
