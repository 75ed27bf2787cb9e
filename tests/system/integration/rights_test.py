"""Runs each command with the right that USERS.md names for it, and with all other rights.

The commands come from the program's help, and their rights from the manual. A new command needs
an entry in the manual's table "Commands", and a line in `examples`.
"""

import glob
import json
import os
import re
import runpy
import shlex
import signal
import socket
import subprocess
import tempfile
import time

from harness import collector, hook_program, support

support.TEST_SECONDS = 600  # one test runs all commands
PASSWORD = "correct horse"
# For each right of the manual: the grants of a user who has only that right, and of a user who has
# as much as possible without it. The bucket concerned is `shop`, unless a command creates one.
USERS = {
    "login": ("", None),
    "password": ("", None),
    "read": ("--read shop", "--write * --admin other"),
    "write": ("--write shop", "--read * --admin other"),
    "read or write": ("--write shop", "--admin other"),
    "admin": ("--admin shop --admin new --admin restored", "--read * --write * --admin other"),
    "read *": ("--read *", "--write * --admin shop"),
    "write *": ("--write *", "--read * --admin shop"),
    "admin *": ("--admin *", "--read * --write * --admin shop"),
}
REFUSAL = re.compile(r"PERMISSION_DENIED|UNAUTHENTICATED|may not do this|unauthorized")
# Nodes hide buckets and definitions from users who may not see them.
HIDDEN = re.compile(r"no (bucket|view|group|hook|alert|job|replication or backup) ")
# They start clusters of their own, and take too long to run here.
NOT_RUN = {"local", "bench", "bench query", "bench steady", "bench scale", "bench copy"}
# It has nothing to do in a new cluster, and so makes no call that could be refused.
NEVER_REFUSED = {"ring upgrade --finish", "ring resize"}
VIEW = "SELECT date_bin('1 min', time) AS t, count(*) AS n FROM shop GROUP BY t"
SOURCE = "{source} --source-token-file source.token --dc ams"
BENCH = "--seconds 1 --size 1k --n-val 1 --connections 1"


class Until(str):
    """The command runs until Ctrl-C, which it gets when this attribute of the test is true."""


def examples():
    """The manual's name of a command, its arguments, and text that it must print, in running order.

    {NAME} is an attribute of the test. `None` for the text: on one busy node, the command may
    fail for another reason than rights."""
    return [
        ("help", "", "load"),
        ("version", "", "carillon"),
        ("completion", "bash", "carillon"),
        ("certs init", "", ""),
        ("certs node", "node1 --host 127.0.0.1", ""),
        ("certs collector", "edge1 --host 127.0.0.1", ""),
        ("certs user", "bob", ""),
        ("certs renew-ca", "", ""),
        ("certs list", "", "bob"),
        ("init", "--data offline", ""),
        ("check", "{stopped}", ""),
        ("segment dump", "{segment}", "WEB"),
        ("segment losses", "{stopped}", ""),
        ("segment accept-loss", "{stopped} --yes", ""),
        ("tenant check", "tenant.toml", ""),
        ("collector status", "{collector}", ""),

        ("user token", "{user}", "ct_"),
        ("user password", "{user} --password-file password", "changed"),
        ("login", "{user}", "logged in"),
        ("logout", "", "logged out"),
        ("user list", "", "login"),

        ("put", "{key} events.ndjson --encode --commit", ""),
        ("load", "--time now events.ndjson", ""),
        ("host", "--for 1", ""),
        ("riak", "--listen 127.0.0.1:0 --http {riak}", Until("serves_riak")),
        ("read", "--from -1h", "home"),
        ("tail", "--from -1h --for 1", ""),
        ("get", "{key} --decode", "home"),
        ("seconds", "--from -1h", ""),
        ("types", "--from -1h", "WEB"),
        ("sql", "\"SELECT page FROM shop WHERE time > '-1h'\"", "home"),
        ("psql", "--data {postgres} --http {http} -- -Atc 'SELECT page FROM web'", "home"),

        ("view create", f'pages "{VIEW}" --since -1h', ""),
        ("view list", "", ""),
        ("view show", "pages", "date_bin"),
        ("graphite", "pages {graphite} --once", ""),
        ("view remove", "pages --yes", ""),

        ("hook create", "alarm {hook}", ""),
        ("hook list", "", ""),
        ("hook status", "", ""),
        ("hook replay", "alarm --from -1m", ""),
        ("hook remove", "alarm", ""),

        ("alert create", "traffic --anomalies", ""),
        ("alert create --to", "{hook} paging --anomalies --where false", ""),
        ("alert list", "", ""),
        ("alert show", "traffic", "shop"),
        ("alert test", "traffic", ""),
        ("alert mute", "traffic", ""),
        ("alert remove", "traffic", ""),

        ("group create", "billing --from -1h", ""),
        ("consume NEW_GROUP", "shipping --for 1", ""),
        ("consume", "billing --for 1", ""),
        ("group list", "", ""),
        ("group show", "billing", "billing"),
        ("group skip", "billing 1-60-1", None),
        ("group reset", "billing --to -1h", ""),
        ("group remove", "billing", ""),
        ("export", "files --from -3h --to -1h", ""),
        ("export --every", "1h service --from -4h", Until("has_exported")),

        ("backup --no-accounts", "safe --once --max-lag 1h", ""),
        ("backup status", "safe", "shop"),
        ("backup verify", "safe", ""),
        ("backup prune", "safe --keep 400d", ""),
        ("erase", "safe --where \"type = 'none'\" --yes", ""),
        ("restore", "safe --into restored --yes", ""),
        ("backup forget", "safe", ""),
        ("backup", "whole --once", ""),
        ("restore --only-accounts", "whole --yes", ""),

        ("replicate --once", SOURCE, ""),
        ("replicate", SOURCE, Until("is_replicating")),
        ("replicate status", "", ""),
        ("replicate dismiss", "shop.ams", ""),
        ("replicate remove", "shop.ams", ""),

        ("dictionary list", "", ""),
        ("dictionary replace", "", ""),
        ("dictionary remove", "", ""),
        ("delete --where", "\"page = 'home'\" --from -1h --to now --yes", "deleted"),
        ("delete", "--from -3h --to now --yes", "deleted"),
        ("job list", "", ""),
        ("job show", "{job}", "delete"),

        ("bucket create", "new", ""),
        ("bucket set", "new --ttl 30d", ""),
        ("bucket remove", "new --yes", "removed"),
        ("bucket close-loss", "shop", "no loss"),
        ("bucket show", "shop", "shop"),
        ("bucket list", "", ""),
        ("bucket list --sizes", "", "size"),
        ("names buckets", "", ""),

        ("user create", "bob --no-password", ""),
        ("user grant", "bob --read shop", ""),
        ("user revoke", "bob --read shop", ""),
        ("user remove", "bob", ""),

        ("collector status --all", "", "ready"),
        ("collector forget", "{collector_name}", "forgot"),
        ("tenant create", "acme", ""),
        ("tenant set", "acme --file tenant.toml", ""),
        ("tenant list", "", "acme"),
        ("tenant show", "acme", "shop"),
        ("key create", "acme --label web", ""),
        ("key list", "", "web"),
        ("key revoke", "{write_key}", ""),
        ("tenant remove", "acme", ""),

        ("bench put", BENCH + " --format json", ""),
        ("bench second", BENCH + " --chunks 1", None),
        ("bench get", BENCH + " --keys 10", None),
        ("bench range", BENCH + " --chunks 1 --range-seconds 2", None),
        ("bench tail", BENCH + " --chunks 1", None),
        ("bench mixed", BENCH + " --chunks 1 --range-seconds 2", None),
        ("bench report", "bench.json --output bench.html", ""),

        ("top", "--format json", "node1"),
        ("ring status", "", "node1"),
        ("ring members", "", "node1"),
        ("ring transfers", "", ""),
        ("ring wait", "", ""),
        ("ring resize", "1", ""),
        ("context set", "east --endpoint 127.0.0.1:1", ""),
        ("context list", "", "east"),
        ("ring where", "{key}", "node1"),
        ("ring history", "", "bucket new removed"),
        ("ring upgrade", "", ""),
        ("ring upgrade --finish", "", ""),
        ("ring repair", "", ""),
        ("ring pause", "", ""),
        ("ring resume", "", ""),
        ("ring abort", "", None),
        ("ring join", "node1", None),
        ("ring leave", "node1", None),
        ("ring replace", "node1 node1", None),
        ("ring remove", "node1", None),
        ("ring readmit", "node1", None),
        ("ring split", "", ""),
        ("ring clear", "", ""),
        ("ring rebalance", "", ""),
        ("ring weight", "node1 200", ""),
        ("ring rack", "node1 rack2", ""),
        ("ring plan", "", ""),
        ("ring commit", "--yes", ""),
        ("force-recover", "--survivors node1 --i-destroyed-the-others", None),
    ]


def documented_rights():
    """The right of each entry of the table "Commands"."""
    with open(os.path.join(support.REPOSITORY, "docs/operating/USERS.md"), encoding="utf-8") as f:
        section = f.read().partition("## Commands\n")[2].partition("\n## ")[0]
    rows = re.findall(r"^\| (.+) \| (.+) \|$", section, re.MULTILINE)
    return {name: right.replace("`", "") for right, names in rows
            for name in re.findall(r"`([^`]+)`", names)}


def commands_of_program():
    """All commands, except those that only group others."""
    reference = runpy.run_path(os.path.join(support.REPOSITORY, "tools/dev/reference.py"))
    names = [row[0].strip("`") for row in reference["commands"]("carillon")][1:]
    return {name for name in names if not any(other.startswith(name + " ") for other in names)}


class RightsTest(support.NodeTest):
    def test_each_command_has_a_documented_right_and_an_example(self):
        rights = documented_rights()
        self.assertLessEqual(set(rights.values()), {"none", *USERS})
        undocumented = [command for command in commands_of_program()
                        if not any(f"{name} ".startswith(f"{command} ") for name in rights)]
        self.assertEqual(undocumented, [], "add them to docs/operating/USERS.md")
        self.assertCountEqual([name for name, _, _ in examples()], set(rights) - NOT_RUN)

    def test_each_command_needs_its_documented_right_and_no_more(self):
        self.prepare_files()
        self.prepare_source()
        self.prepare_cluster()
        rights = documented_rights()
        for name, arguments, wanted in examples():
            with self.subTest(name):
                self.check_command(name, arguments, wanted, rights[name])

    def words_of(self, name, arguments):
        words = [word for word in name.split() if not word.isupper()]
        words += [re.sub(r"{(\w+)}", lambda found: getattr(self, found[1]), word)
                  for word in shlex.split(arguments)]
        return words

    def check_command(self, name, arguments, wanted, right):
        self.user = right
        words = self.words_of(name, arguments)
        if right != "none" and name not in ("login", "logout", *NEVER_REFUSED):
            # On a busy machine, the second of `--for 1` can end before the refusal arrives.
            patient = ["60" if before == "--for" else word
                       for before, word in zip(["", *words], words)]
            code, said = self.run_as(self.without[right], patient)
            self.assertIn(code, (1, 3), f"it needs less than {right}: {said}")
            self.assertTrue(REFUSAL.search(said) or HIDDEN.search(said), said)
        code, said = self.run_as(self.login_for(name, right), words, wanted)
        self.assertNotRegex(said, REFUSAL, f"it needs more than {right}")
        # 3: a status with warnings, such as that one node holds all replicas.
        self.assertIn(code, (0, 1) if wanted is None else (0, 3), said)
        if wanted and not isinstance(wanted, Until):
            self.assertIn(wanted, said)
        if name == "bench put":
            self.write("bench.json", said[said.index("{"):said.rindex("}") + 1])

    def login_for(self, name, right):
        profile = {"CARILLON_PROFILE": os.path.join(self.root, "profile.json")}
        if right == "none":
            return {}
        if name == "logout":
            return profile
        if right == "password":
            return {"CARILLON_USER": "password", "CARILLON_PASSWORD_FILE": "password", **profile}
        return self.only[right]

    def run_as(self, login, words, wanted="", stderr=subprocess.STDOUT):
        """Returns the exit code, and by default all output."""
        environment = {"CARILLON_ENDPOINT": self.node.grpc,
                       "CARILLON_PROFILE": os.path.join(self.root, "none.json"), **login}
        bucket = [] if "--only-accounts" in words else ["--bucket", "shop"]
        child = self.spawn(support.CLI, *bucket, *words, environment=environment,
                           cwd=self.root, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                           stderr=stderr, errors="replace")
        if isinstance(wanted, Until):
            self.wait_until(lambda: getattr(self, wanted) or child.poll() is not None, wanted)
            child.send_signal(signal.SIGINT)
        said, _ = child.communicate(timeout=support.CLI_SECONDS)
        return child.returncode, said

    def as_admin(self, *words):
        login = {"CARILLON_USER": "root", "CARILLON_PASSWORD_FILE": "password"}
        return self.node.output(*words, environment=login, cwd=self.root)

    def write(self, name, text):
        with open(os.path.join(self.root, name), "w", encoding="utf-8") as file:
            file.write(text)

    def prepare_files(self):
        self.write("password", PASSWORD)
        self.write("events.ndjson", '{"type":"WEB","page":"home"}\n')
        self.write("tenant.toml", 'bucket = "shop"\n')
        self.key = f"{int(time.time()) - 60}:1:cell0:WEB:app:chunk0"
        self.stopped = os.path.join(self.root, "stopped")
        stopped = self.start(self.stopped)
        stopped.output("put", self.key, "events.ndjson", "--encode", cwd=self.root)
        self.stop(stopped)
        self.segment = min(glob.glob(self.stopped + "/**/*.seg", recursive=True))
        # As root, PostgreSQL runs under another account, which cannot enter self.root.
        self.postgres = self.enterContext(
            tempfile.TemporaryDirectory(dir="/tmp", ignore_cleanup_errors=True))

    def prepare_source(self):
        """A second cluster, to replicate from. Its deletion is what needs `admin`."""
        self.node = self.start(os.path.join(self.root, "source"))
        self.source = self.node.grpc
        self.node.output("bucket", "create", "shop")
        self.node.output("--bucket", "shop", "load", "--dc", "ams", "--time", "-10m",
                         "events.ndjson", cwd=self.root)
        self.node.output("--bucket", "shop", "delete", "--from", "-1h", "--to", "now", "--yes")
        self.node.output("user", "create", "root", "--password-file", "password", cwd=self.root)
        self.write("source.token", self.add_user("reader", "--read shop")["CARILLON_TOKEN"])

    def prepare_cluster(self):
        self.node = self.start()
        self.http = self.node.http
        for bucket in ("shop", "other"):
            self.node.output("bucket", "create", bucket)
        self.node.output("--bucket", "shop", "load", "--time", "-2h", "events.ndjson",
                         cwd=self.root)
        self.node.output("user", "create", "root", "--password-file", "password", cwd=self.root)
        self.only, self.without = {}, {}
        for right, (only, without) in USERS.items():
            name = right.replace("*", "all").replace(" ", "-")
            self.only[right] = self.add_user(name, only)
            self.without[right] = {} if without is None else self.add_user("no-" + name, without)
        self.without["password"] = self.only["password"]  # its token

        self.write("token", self.only["write *"]["CARILLON_TOKEN"])
        self.write("edge.toml", f'open = "edge"\ntoken_file = "{self.root}/token"\n')
        edge = collector.Collector(os.path.join(self.root, "spool"), self.node.grpc, "--config",
                                   os.path.join(self.root, "edge.toml"))
        self.addCleanup(edge.kill)
        self.collector = edge.http
        self.collector_name = f"{socket.gethostname()}:{edge.http.rpartition(':')[2]}"
        receiver = hook_program.Program()
        self.addCleanup(receiver.stop)
        self.hook = receiver.url
        self.riak = support.free_address()
        carbon = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.graphite = f"127.0.0.1:{carbon.getsockname()[1]}"

    def add_user(self, name, grants):
        self.as_admin("user", "create", name, "--password-file", "password", *grants.split())
        return {"CARILLON_TOKEN": self.as_admin("user", "token", name).decode()}

    @property
    def has_exported(self):
        return glob.glob(self.root + "/service/**/*.manifest.json", recursive=True)

    @property
    def serves_riak(self):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", int(self.riak.partition(":")[2]))) == 0

    @property
    def is_replicating(self):
        return b"shop.ams" in self.node.cli("replicate", "status", "--format", "json",
                                            environment=self.only["admin *"]).stdout

    @property
    def job(self):
        jobs = map(json.loads, self.as_admin("job", "list", "--format", "json").splitlines())
        return next(job["name"] for job in jobs if job["kind"] == "delete")

    @property
    def write_key(self):
        return json.loads(self.as_admin("key", "list", "--format", "json"))[0]["id"]


if __name__ == "__main__":
    support.main()
