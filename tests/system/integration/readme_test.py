"""Types the commands of README, the tutorial, and other pages into a shell, as they are printed.

A block marked `sh` holds commands, and an unmarked block after it shows their output. The shell
runs in a directory that looks like a built checkout, where free ports replace the default ones.
"""

import base64
import glob
import json
import os
import pathlib
import re
import shlex
import subprocess
import time
import unittest

from harness import support

TUTORIAL = "docs/TUTORIAL.md"
SENDING = "docs/using/SENDING.md"
CLIENTS = "docs/using/CLIENTS.md"
SIZING = "docs/operating/SIZING.md"
BUILD = "tools/setup"  # starts the one block that is not typed: the programs are built already
PORTS = (*range(7480, 7488), 7490)
SERVER = re.compile(r"^(?:carillond|carillon-collector) ", re.MULTILINE)
RATE = re.compile(r"(to clients|between nodes) ([\d.]+) ([KMG]?)B/s")
TYPED = "-- typed"

# Reads a large event again and again while `top` measures the traffic of the cluster.
READ_BESIDE_TOP = """
carillon top | grep 'between nodes' &
for n in $(seq 50); do carillon read --from -10m --type big; done >/dev/null; wait $!
"""

# Output that differs from run to run.
VARYING = re.compile(r"""
    \d{4}-\d\d-\d\dT[\d:]+Z    # a time
  | [\d.]+\ [KMGT]?B\b         # a size
  | \d{4,}(\.\d+)?             # an epoch, a chunk number, or a port
  | ^[A-Z](?=\ )               # a node's letter, which depends on who joined first
""", re.VERBOSE)

# Follows the function `events` of CLIENTS.
PRINT_ALL = """
import json, sys
node = "127.0.0.1:7481"
listed = urllib.request.urlopen(f"http://{node}/v1/seconds?chunks=1&from={sys.argv[1]}")
seconds = json.load(listed)["seconds"]
for key in [key for second in seconds for key in second["keys"]]:
    value = urllib.request.urlopen(f"http://{node}/v1/chunks/{key}").read()
    if zstandard.get_frame_parameters(value).dict_id:
        print("with a dictionary")
    for line in events(node, "events", key, value):
        print(line.decode())
"""


def all_blocks(page):
    with open(os.path.join(support.REPOSITORY, page), encoding="utf-8") as file:
        return re.findall(r"^```(\w*)\n(.*?)^```$", file.read(), re.MULTILINE | re.DOTALL)


def blocks(page, language, containing=""):
    return [text for mark, text in all_blocks(page) if mark == language and containing in text]


def tutorial_steps(page=TUTORIAL):
    """Pairs of commands and the output that the page shows for them, which may be empty."""
    found = all_blocks(page)
    for (mark, text), (next_mark, next_text) in zip(found, [*found[1:], ("sh", "")]):
        if mark == "sh" and not text.startswith("tools/"):
            yield text, "" if next_mark else next_text


def stable(line):
    return VARYING.sub("#", " ".join(line.split()))


def missing_lines(shown, printed):
    """A shown line that ends with `...` needs only the same beginning."""
    lines = [stable(line) for line in printed]

    def is_printed(line):
        if line.endswith("..."):
            return any(one.startswith(line.removesuffix("...")) for one in [*lines, ""])
        return line in lines

    return [line for line in shown.splitlines() if not is_printed(stable(line))]


def printed_commands():
    """The page and the arguments of each `carillon` that begins a line of a `sh` block."""
    for page in glob.glob("docs/**/*.md", root_dir=support.REPOSITORY, recursive=True):
        for block in blocks(page, "sh"):
            unquoted = re.sub(r"""\\\n|"[^"]*"|'[^'\n]*'|#.*""", " ", block)
            for line in re.findall(r"^carillon ([^|&<>\n]*)", unquoted, re.MULTILINE):
                yield page, shlex.split(line)


def flags_of_commands():
    """The table of REFERENCE, which a test below compares with the program."""
    with open(os.path.join(support.REPOSITORY, "docs/REFERENCE.md"), encoding="utf-8") as file:
        table = file.read().partition("## The command line")[2].partition("\n## ")[0]
    return {command: set(re.findall(r"--[\w-]+", flags))
            for command, flags in re.findall(r"^\| `(.+?)` \|.*\|(.*)\|$", table, re.MULTILINE)}


class ReadmeTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        self.ports = {str(port): str(support.free_port()) for port in PORTS}
        self.add_program("carillon")
        self.add_program("carillond", "--listen 127.0.0.1:7480 --http 127.0.0.1:7481")
        self.add_program("carillon-collector", "--endpoint 127.0.0.1:7480 --http 127.0.0.1:7490")
        self.stdout, self.stderr = (os.path.join(self.root, name) for name in ("out", "err"))
        with open(self.stdout, "ab") as stdout, open(self.stderr, "ab") as stderr:
            self.shell = subprocess.Popen(
                ["bash", "-euo", "pipefail"], cwd=self.root, stdin=subprocess.PIPE, stdout=stdout,
                stderr=stderr, text=True, preexec_fn=support.die_with_parent,
                env=dict(os.environ, CARILLON_ENDPOINT=self.localize("127.0.0.1:7480")))
        self.addCleanup(self.shell.communicate)
        self.addCleanup(self.shell.kill)

    def add_program(self, name, addresses=""):
        """The program dies with the shell, and gets `addresses` unless the command has its own."""
        path = os.path.join(self.root, "build", "quick", "bin", name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        program = os.path.join(support.BINARIES, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(f"""#!/bin/sh
case "$*" in *--listen* | *agent.toml*) ;; *) set -- {self.localize(addresses)} "$@" ;; esac
exec setpriv --pdeathsig KILL {program} "$@"
""")
        os.chmod(path, 0o755)

    def localize(self, text):
        """Replaces the manual's ports and /tmp by those of this test."""
        text = re.sub(r"\b74\d\d\b", lambda port: self.ports[port.group()], text)
        return text.replace("/tmp/", self.root + "/")

    def type(self, commands, shown=""):
        """Returns the lines printed until the commands have ended and their servers are ready.
        It also waits for the lines of `shown`, which a background job may print later."""
        start = os.path.getsize(self.stdout)
        self.shell.stdin.write(f"{self.localize(commands)}\necho; echo '{TYPED}'\n")
        self.shell.stdin.flush()

        def printed():
            with open(self.stdout, "rb") as file:
                file.seek(start)
                return file.read().decode().splitlines()

        def has_ended():
            if self.shell.poll() is not None:
                with open(self.stderr, encoding="utf-8") as file:
                    self.fail(f"{commands} failed: {file.read()[-2000:]}")
            lines = printed()
            return (TYPED in lines and lines.count("ready") == len(SERVER.findall(commands))
                    and not missing_lines(shown, lines))

        self.wait_until(has_ended, commands + shown)
        return [line for line in printed() if line not in ("", TYPED)]

    def start_as_in_the_tutorial(self, *words):
        """Sets the path, and types the first block that contains each of the words."""
        for word in ("export PATH", *words):
            self.type(blocks(TUTORIAL, "sh", word)[0])

    def assert_shown(self, shown, printed, commands):
        self.assertEqual(missing_lines(shown, printed), [], "\n".join([commands, *printed]))

    def assert_reads_come_from_the_primaries(self):
        """`top` measures one second, in which a busy machine may finish too few reads."""
        def has_little_between_nodes():
            rates = {name: float(number) * 1000 ** ["", "K", "M", "G"].index(prefix)
                     for name, number, prefix in RATE.findall("".join(self.type(READ_BESIDE_TOP)))}
            return rates["to clients"] > 5 * rates["between nodes"]

        event = {"data": base64.b64encode(self.random.randbytes(300_000)).decode()}
        pathlib.Path(self.root, "big.json").write_text(json.dumps(event) + "\n", "utf-8")
        self.type("carillon load --type big --time now big.json")
        self.wait_until(has_little_between_nodes,
                        "the readers get far more bytes than pass between nodes")

    def assert_the_reader_waits(self, reader, slow_logger):
        """The slow logger sends a second that has long ended, and the reader gets it whole."""
        printed = self.type(*reader)
        (held,) = map(int, self.type("echo $next"))
        self.wait_until(lambda: time.time() > held + 3, "the second has ended")
        self.assertNotIn(f'"second":{held}', pathlib.Path(self.stdout).read_text("utf-8"), printed)
        self.type(*slow_logger)
        self.type("wait $!")

    def test_readme_and_then_the_tutorial_print_what_they_show(self):
        os.symlink(os.path.join(support.REPOSITORY, "docs"), os.path.join(self.root, "docs"))
        # These nodes stand for those of tools/quickstart, which are no jobs of the reader's shell.
        self.start_as_in_the_tutorial("carillond", "node2", "ring plan", "ring commit")
        self.type("quickstart=$(jobs -p); disown -a")
        logger, dashboard, reader, slow_logger, *others = tutorial_steps("README.md")
        self.assertEqual(len(others), 4)
        for commands, shown in (logger, dashboard):
            self.assert_shown(shown, self.type(commands), commands)
        self.assert_the_reader_waits(reader, slow_logger)
        self.assert_reads_come_from_the_primaries()
        for commands, shown in others:
            self.assert_shown(shown, self.type(commands), commands)
        self.assertEqual(self.type("jobs -r"), [], "README stops all that it starts")
        self.type("""kill $quickstart
            for node in $quickstart; do while [ -e /proc/$node ]; do sleep 0.1; done; done
            rm -r /tmp/carillon""")

        steps = list(tutorial_steps())
        self.assertGreater(len(steps), 10)
        for commands, shown in steps:
            self.assert_shown(shown, self.type(commands), commands)
        self.assertEqual(self.type("jobs -r"), [], "the tutorial stops all that it starts")

    def test_example_of_sending_stores_a_second_and_leaves(self):
        self.start_as_in_the_tutorial("carillond")
        put, leave = blocks(SENDING, "sh", "/v1/writers/web7")
        self.assertEqual(self.type(put), blocks(SENDING, "")[0].splitlines())
        self.assertIn("web7", "".join(self.type("carillon seconds --writers")))
        self.type(leave)
        self.assertNotIn("web7", "".join(self.type("carillon seconds --writers")))

    def test_the_drill_of_a_restore_prints_what_it_shows(self):
        self.start_as_in_the_tutorial("carillond", "carillon load")
        found = all_blocks("docs/operating/BACKUP.md")
        steps = [(text, shown) for (mark, text), (_, shown) in zip(found, found[1:])
                 if mark == "sh" and "drill" in text]
        self.assertEqual(len(steps), 3)
        for commands, shown in steps:
            self.assert_shown(shown, self.type(commands), commands)

    def test_the_steps_of_a_restore_bring_the_alerts_back(self):
        page = "docs/operating/BACKUP.md"
        self.start_as_in_the_tutorial("carillond", "carillon load")
        self.type("carillon alert create heartbeat 'SELECT 1 AS up'")
        self.type(blocks(page, "sh", "backup verify")[0])
        with open(os.path.join(support.REPOSITORY, page), encoding="utf-8") as file:
            (step,) = re.findall(r"Run `(carillon restore DEST.*?)`", file.read())
        self.type("export CARILLON_ENDPOINT=127.0.0.1:7484")
        self.type(step.replace("DEST", "/tmp/drill/backup"))
        self.wait_until(lambda: "heartbeat" in "".join(self.type("carillon alert list")),
                        "the new cluster has the alert")

    def test_every_printed_command_and_flag_exists(self):
        known = flags_of_commands()
        commands = list(printed_commands())
        self.assertGreater(len(commands), 100)
        for page, words in commands:
            if words[0] in ("--endpoint", "--context"):
                words = words[2:]
            self.assertIn(words[0], known, page)
            subcommand = " ".join(words[:2])
            if not known[words[0]] and any(name.startswith(words[0] + " ") for name in known):
                self.assertIn(subcommand, known, page)
            flags = known["carillon"] | known[words[0]] | known.get(subcommand, set())
            used = {word for word in words if word.startswith("--")}
            self.assertLessEqual(used, flags, f"{page}: {words}")

    def test_the_sizing_page_has_the_figures_of_the_model(self):
        os.symlink(os.path.join(support.REPOSITORY, "tools"), os.path.join(self.root, "tools"))
        measure, model = blocks(SIZING, "sh")
        self.start_as_in_the_tutorial("carillond", "carillon load")
        (totals,) = self.type(measure)
        self.assertRegex(totals, r" 3 +102 B +\d+ B ")
        self.assertEqual(self.type(model), blocks(SIZING, "")[0].splitlines())
        with open(os.path.join(support.REPOSITORY, SIZING), encoding="utf-8") as file:
            rows = re.findall(r"^\| (\d+) \| (\d+) \| (\d+) \| (.+) \| (\d+) \|$", file.read(),
                              re.MULTILINE)
        self.assertGreater(len(rows), 3)
        for json_gb, stored_gb, days, disks, nodes in rows:
            lines = self.type(f"tools/dev/scaling_model.py --json-gb {json_gb} "
                              f"--stored-gb {stored_gb} --days {days}")
            self.assertRegex("\n".join(lines), rf"(?ms)^disks +{disks}$.*^nodes +{nodes},")

    def test_the_steps_of_an_erasure_delete_one_person(self):
        page = "docs/operating/DELETING.md"
        self.start_as_in_the_tutorial("carillond")
        self.type("""carillon bucket create shop
            printf '{"visitor":"%s"}\\n' u12345 u2 |
              carillon load --bucket shop --type WEB --time -2h -""")
        read_lake = """zstd -dc $(find lake -name '*.zst') |
            sed 's/"_second":[0-9]*,"type":"WEB",//'"""
        self.type("""carillon backup safe/cluster1 --once
            carillon export lake/shop --bucket shop --from -3h --to -1h""")
        self.assertIn('{"visitor":"u12345"}', self.type(read_lake))
        delete, erase = blocks(page, "sh", "u12345")
        self.type(delete)
        self.type(erase.replace("s3://", "./").rstrip() + " --yes")
        for read in ("carillon read --bucket shop --from -3h", read_lake):
            self.assertEqual(self.type(read), ['{"visitor":"u2"}'], read)

    def test_the_agent_follows_a_log_with_the_printed_configuration(self):
        page = "docs/operating/AGENT.md"
        self.start_as_in_the_tutorial("carillond")
        configuration = re.sub(r'"/(var|srv)/', r'"/tmp/\1/', blocks(page, "toml")[0])
        self.type(f"mkdir -p var/log/nginx; cat >agent.toml <<'END'\n{configuration}END")
        self.type(blocks(page, "sh")[0])
        read = "carillon read --type nginx --subtype access"
        self.wait_until(lambda: self.type(f"echo 'GET /' >>var/log/nginx/access.log; {read}"),
                        "a line is stored")
        self.assertEqual(json.loads(self.type(read)[0])["message"], "GET /")

    def test_the_commands_of_troubleshooting_find_the_events(self):
        self.start_as_in_the_tutorial("carillond", "carillon load")
        status, types, writers = blocks("docs/operating/MONITORING.md", "sh")
        self.assertIn("all is well", "\n".join(self.type(status)))
        self.assertEqual([line.split() for line in self.type(types) if "WEB" in line],
                         [["WEB", "2"]] * 2)
        self.type(writers)

    def test_the_examples_of_the_http_api_succeed(self):
        self.start_as_in_the_tutorial("carillond")
        self.type("""carillon bucket create shop
            curl() { command curl -sS --fail-with-body "$@"; }""")
        examples = blocks("docs/reference/HTTP.md", "sh")
        self.assertGreater(len(examples), 5)
        for commands in examples:
            self.assertRegex(self.type(commands)[0], r'^\{"\w+":', commands)

    def test_the_examples_of_buckets_and_views_succeed(self):
        self.start_as_in_the_tutorial("carillond", "carillon load")
        self.type(blocks("docs/operating/BUCKETS.md", "sh")[0])
        self.assertIn("30d", self.type("carillon bucket show events")[1].split())
        (views,) = blocks("docs/using/QUERIES.md", "sh", "view create")
        self.assertIn(["/cart", "1"], [line.split() for line in self.type(views)])

    def test_the_scripts_that_a_newcomer_runs_exist(self):
        commands = "".join(blocks("README.md", "sh") + blocks(TUTORIAL, "sh", BUILD))
        scripts = re.findall(r"^tools/\w+", commands, re.MULTILINE)
        self.assertEqual(scripts, ["tools/quickstart", "tools/test", "tools/setup"])
        for script in scripts:
            self.assertTrue(os.access(os.path.join(support.REPOSITORY, script), os.X_OK), script)

    def test_the_reference_is_what_the_programs_say(self):
        script = os.path.join(support.REPOSITORY, "tools", "dev", "reference.py")
        said = self.assert_done(subprocess.run([script, "--print"], capture_output=True))
        with open(os.path.join(support.REPOSITORY, "docs", "REFERENCE.md"), "rb") as file:
            self.assertEqual(file.read().splitlines(), said.stdout.splitlines(), f"run {script}")

    def test_examples_of_sending_reach_a_node_through_a_collector(self):
        (curl,) = blocks(SENDING, "sh", "7490/v1/events")
        (script,) = blocks(SENDING, "js", "fetch")
        self.start_as_in_the_tutorial("carillond", "carillon-collector")
        self.assertEqual(self.type(curl), blocks(SENDING, "")[1].splitlines())
        self.type(f"node --input-type=module - <<'END'\n{script}END")
        self.wait_until(lambda: len(self.type("carillon read")) == 2, "both events are stored")
        (order,) = self.type("carillon read --type SHOP --subtype order")
        self.assertEqual(json.loads(order)["total"], 12.5)

    def test_example_of_sending_posts_a_batch_once(self):
        (commands,) = blocks(SENDING, "sh", "Idempotency-Key")
        self.start_as_in_the_tutorial("carillond")
        for _ in range(2):
            self.assertEqual(self.type(commands), blocks(SENDING, "")[2].splitlines())
        self.assertEqual(len(self.type("carillon read")), 2)

    def test_example_of_sending_commits_a_chunk(self):
        (commands,) = blocks(CLIENTS, "sh", "/v1/chunks/")
        self.start_as_in_the_tutorial("carillond")
        self.type(commands)
        self.assertEqual(self.type("carillon read"), ['{"type":"WEB","user":7}'])

    @unittest.skipIf(not os.path.isdir("/usr/lib/python3/dist-packages/zstandard"),
                     "there is no python3-zstandard")
    def test_example_of_reading_decodes_chunks_with_and_without_a_dictionary(self):
        (python,) = blocks(CLIENTS, "python")
        self.start_as_in_the_tutorial("carillond", "carillon load")
        sample = os.path.join(self.root, "sample.ndjson")
        first = int(time.time()) - 4000
        with open(sample, "w", encoding="utf-8") as file:
            for number in range(9000):  # many small chunks of one type get a dictionary
                event = {"timestamp": first + number // 3, "type": "API", "n": number,
                         "path": f"/api/orders/{self.random.randrange(50)}", "method": "GET",
                         "agent": "Mozilla/5.0 (X11; Linux x86_64)"}
                file.write(json.dumps(event) + "\n")
        self.type("carillon load sample.ndjson")
        # A load trains its dictionary in the background, so only its later chunks have it.
        late = first + 2900
        decoded = self.type(f"/usr/bin/python3 - {late} <<'END'\n{python}{PRINT_ALL}END")
        self.assertIn("with a dictionary", decoded)
        self.assertEqual([line for line in decoded if line != "with a dictionary"],
                         self.type(f"carillon read --from {late}"))


if __name__ == "__main__":
    support.main()
