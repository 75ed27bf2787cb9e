"""The releases in tests/data/released, and the queries that their nodes answer.

tests/data/released/README.md describes the files.
"""

import base64
import json
import os
import pathlib
import re
import subprocess
import sys
import unittest.mock

from harness import collector, support
from harness.programs import cli_output

DATA = os.path.join(support.REPOSITORY, "tests", "data", "released")

HOOK_URL = "http://127.0.0.1:27499/"
FULL_QUERIES = (
    "SELECT type, page, count(*), sum(ms) FROM history GROUP BY 1, 2 ORDER BY 1, 2",
    "SELECT count(*) AS deleted FROM history WHERE visitor = 'v5'",
    "SELECT t, page, n, visitors, p50 FROM pages ORDER BY t, page",
)
MORE_QUERIES = (
    "SELECT type, count(*), sum(ms), count(*) FILTER (WHERE visitor = 'v5') AS v5 FROM history "
    "GROUP BY 1 ORDER BY 1",
    "SELECT page, sum(n) FROM pages GROUP BY 1 ORDER BY 1",
)
LAKE_QUERY = ("SELECT type, count(*), sum(ms), count(*) FILTER (WHERE visitor = 'v7') AS v7 "
              "FROM history GROUP BY 1 ORDER BY 1")
RAISED_SEARCH = "SELECT count(*) FROM history WHERE event::text ILIKE '%coupon 7%'"
MERGED_SEARCH = ("SELECT count(*), coalesce(sum(n), 0) FROM events "
                 "WHERE event::text ILIKE '%{}%' AND type = 'APP'")
MERGED_WORDS = ("zeppelin", "9e3779b97f4a7c15f39cc0605cedc835", "37.50", "absentword")
MERGED_LEVELS = ("SELECT _level, count(*), sum(_duration_ms), max(_http_status), min(_message), "
                 "min(_trace_id), count(*) FILTER (WHERE visitor = 'v5') AS v5 FROM app "
                 "GROUP BY 1 ORDER BY 1")
DEFINED_LEVELS = ("SELECT _level, count(*), sum(_duration_ms), max(_http_status), min(_message), "
                  "count(*) FILTER (WHERE visitor = 'v5') AS v5 FROM events WHERE type = 'APP' "
                  "GROUP BY 1 ORDER BY 1")
FROM_AGENT = "FROM events WHERE type IN ('shop', 'cart', 'lines')"


def path(commit, *names):
    return os.path.join(DATA, commit, *names)


def read(commit, *names):
    """The bytes of a file; a .zst file is decompressed."""
    if names[-1].endswith(".zst"):
        return subprocess.check_output(["zstd", "-dc", path(commit, *names)])
    with open(path(commit, *names), "rb") as file:
        return file.read()


def made(commit):
    """When the release's data was written, in epoch seconds."""
    return int(read(commit, "made"))


ALL = sorted((entry.name for entry in os.scandir(DATA) if entry.is_dir()), key=made)
NEWEST = ALL[-1]


def having(*names):
    """The releases that have this file."""
    return [commit for commit in ALL if os.path.exists(path(commit, *names))]


def unpack(commit, name, directory):
    """Unpacks NAME.tar.zst of a release into `directory`, and returns the path of its content."""
    subprocess.run(["tar", "--zstd", "--warning=no-timestamp", "-C", directory,
                    "-xf", path(commit, f"{name}.tar.zst")], check=True)
    return os.path.join(directory, name)


def programs():
    """The directory of the newest release's programs."""
    directory = os.path.join(support.REPOSITORY, "build", "released", NEWEST, "bin")
    if not os.path.isdir(directory):
        raise AssertionError(f"{directory} is missing: run tests/system/build_release")
    return directory


def for_each(commits, in_every_tier=False):
    """Replaces a test class by one subclass per release, with the release in `commit`. By default,
    only the long tier has the releases between the first and the last."""
    commits = list(commits)
    if not in_every_tier and not support.LONG:
        del commits[1:-1]

    def replace(base):
        for commit in commits:
            name = f"{base.__name__}_{commit}"
            subclass = type(name, (base,), {"commit": commit, "__module__": base.__module__})
            setattr(sys.modules[base.__module__], name, subclass)
    return replace


def full_answers(output_of):
    """The text of full-answers.txt. `output_of(*arguments)` runs `carillon` as the admin."""
    text = "".join(output_of("sql", "--all", "--as", "csv", sql).decode() for sql in FULL_QUERIES)
    again = output_of("--bucket", "history", "consume", "billing", "--for", 6).splitlines()
    text += f"events that the group gets again: {len(again)}\n"
    for noun in ("view", "hook", "user"):
        listed = json_list(output_of("--format", "json", noun, "list"))
        text += "".join(f"{noun} {one['name']}\n" for one in listed)
    return text


def more_answers(start, directory):
    """The text of more-answers.txt, from the unpacked `directory`. `start(path)` starts a node."""
    def state(title, node):
        text = "".join(node.output("sql", "--all", "--as", "csv", sql).decode()
                       for sql in MORE_QUERIES)
        (alert,) = json_list(node.output("--format", "json", "alert", "list"))
        with node.client() as client:
            item = client.get("/v1/saved/shop").json()
        return (f"== {title}\n{text}alert {alert['name']}\n"
                f"{item['kind']} {item['title']} {item['content']}\n")

    text = state("the node", start(os.path.join(directory, "node")))
    empty, backup = start(os.path.join(directory, "empty")), os.path.join(directory, "backup")
    empty.output("restore", backup, "--with", "alerts")
    text += state("the backup, restored", empty)
    with open(os.path.join(directory, "before-deletion"), encoding="ascii") as file:
        moment = file.read().strip()
    empty.output("restore", backup, "--bucket", "history", "--as-of", moment, "--yes")
    return text + state("its deletion undone", empty)


def lake_answers(start, directory):
    """The text of lake-answers.txt, from the unpacked `directory`, whose table it changes."""
    table = os.path.join(directory, "table")
    backup = cli_output("sql", "--backup", f"{directory}/backup", "--as", "csv", LAKE_QUERY)
    schema = cli_output("--bucket", "history", "export", table, "--schema-for", "trino")
    columns = re.findall(r'\b(?:page|visitor|ms)"? +[a-zA-Z]+', schema.decode())
    erased = erase("--bucket", "history", table, "--where", "visitor = 'v8'")
    node = start(os.path.join(directory, "node"))
    bucket = json.loads(node.output("--format", "json", "bucket", "show", "history"))
    (alert,) = json_list(node.output("--format", "json", "alert", "list"))
    return "".join([
        "== the backup, after an erasure\n", backup.decode(),
        "== the table's columns\n",
        *(f"{column}\n" for column in sorted(set(columns))),
        "== a second erasure finds the table's rows\n",
        f"{erased} events\n",
        "== the node\n", node.output("sql", "--all", "--as", "csv", LAKE_QUERY).decode(),
        *(member(bucket, name) for name in ("rack_quorum", "pinned_fields")),
        f"alert {alert['name']}\n"])


def raised_answers(node):
    """The text of raised-answers.txt, from the running node of raised.tar.zst."""
    def rows(sql):
        return node.output("sql", "--all", "--as", "csv", sql).decode()

    events = node.output("--bucket", "history", "read", "--from", 0, "--to", "now")
    (alert,) = json_list(node.output("--format", "json", "alert", "list"))
    return "".join([
        "== the events, after a deletion and a longer ttl\n", f"{len(events.splitlines())}\n",
        rows("SELECT count(*), sum(n), count(*) FILTER (WHERE visitor = 'v5') AS v5 FROM history"),
        "== a search, which column files with text can serve\n", rows(RAISED_SEARCH),
        "== a view and an alert with the SQL of 0.5.0\n",
        rows("SELECT plan, sum(events) FROM plans GROUP BY 1 ORDER BY 1"),
        f"alert {alert['name']}\n"])


def csv_of(node, sql):
    return node.output("sql", "--all", "--as", "csv", sql).decode().replace("\r", "")


def last_row(node, sql):
    return csv_of(node, sql).splitlines()[-1]


def member(values, name):
    return f'"{name}":{json.dumps(values[name])}\n'


def sample_of(node, alert):
    (row,) = json.loads(node.output("--format", "json", "alert", "test", alert))["instances"]
    return row["values"]["sample"] + "\n"


def erase(*arguments):
    """Returns the number of erased events."""
    return json.loads(cli_output("--format", "json", "erase", *arguments, "--yes"))["erased"]


def start_agent(test, node, directory):
    """The agent of merged.tar.zst, which is unpacked in `directory`."""
    config = pathlib.Path(test.root, "agent.toml")
    config.write_text(f"open = 'demo'\n[[tail]]\nname = 'logs'\npaths = '{directory}/logs/*.log'\n"
                      "stream = 'lines'\nstart = 'end'\n", "utf-8")
    agent = collector.Collector(f"{directory}/spool", node.grpc, "--config", config)
    test.addCleanup(agent.kill)
    return agent


def merged_answers(test, node, directory):
    """Yields the text of merged-answers.txt in parts. `test` is a NodeTest that has started the
    `node` of the unpacked `directory`, which changes."""
    yield "== the columns of log lines, after a deletion\n" + csv_of(node, MERGED_LEVELS)
    yield "== searches, which the filters of column files serve\n"
    yield from (f"{word} {last_row(node, MERGED_SEARCH.format(word))}\n" for word in MERGED_WORDS)
    yield "== a view and an alert with the SQL of 0.6.0\n"
    yield csv_of(node, "SELECT level, sum(lines), sum(ms) FROM levels GROUP BY 1 ORDER BY 1")
    yield sample_of(node, "errors")
    yield "== a posted line of Serilog, by its @t\n"
    yield csv_of(node, "SELECT epoch - (SELECT min(epoch) FROM app) AS second, _message "
                       "FROM serilog")

    yield ("== merged progress: the group gets only a late event, "
           "and the removed job does not delete it\n")
    late = {"timestamp": int(last_row(node, "SELECT min(epoch) FROM app")), "type": "APP",
            "n": 6000, "visitor": "v5", "level": "info"}
    with node.client() as client:
        test.assertEqual(client.request("POST", "/v1/events", json.dumps(late)).status, 200)
    billed = test.wait_until(lambda: node.output("consume", "billing", "--for", 2), "a batch")
    yield from (f'"n":{json.loads(line)["n"]}\n' for line in billed.splitlines()[:3])
    yield csv_of(node, "SELECT count(*) AS v5 FROM app WHERE visitor = 'v5'")

    yield ("== a ttl that was raised to forever and then shortened hides its events, "
           "and keeps them\n")
    shown = node.output("--bucket", "undone", "read", "--from", 0, "--to", "now")
    node.output("bucket", "set", "undone", "--ttl", "forever")
    yield f"{len(shown.splitlines())}\n" + csv_of(node, "SELECT count(*), sum(n) FROM undone")

    yield "== spans and lines, some of them from the spool of a killed agent\n"
    # The agent reads this file only if it remembers that this is not its first start.
    pathlib.Path(directory, "logs", "later.log").write_text("WARN line 41\n", "utf-8")
    agent = start_agent(test, node, directory)
    test.wait_until(lambda: int(last_row(node, f"SELECT count(*) {FROM_AGENT}")) >= 81, agent.log)
    test.stop(agent)
    yield csv_of(node, "SELECT type, span_kind, _level, count(*), sum(_duration_ms), "
                       f"count(DISTINCT _trace_id) {FROM_AGENT} GROUP BY 1, 2, 3 ORDER BY 1, 3")

    yield "== the backup, restored with its buckets' properties\n"
    empty = test.start(os.path.join(directory, "empty"))
    empty.output("restore", f"{directory}/backup")
    yield csv_of(empty, "SELECT type, count(*) FROM events GROUP BY 1 ORDER BY 1")
    for bucket, name in (("events", "pinned_fields"), ("undone", "columns")):
        properties = json.loads(empty.output("--format", "json", "bucket", "show", bucket))
        yield member(properties, name)


def defined_node_answers(test, node, password):
    """Yields the part of defined-answers.txt that the node gives to its admin."""
    def shown(*arguments):
        return json.loads(node.output("--format", "json", *arguments))

    def http(method, route, body=None, **query):
        login = base64.b64encode(b"admin:" + password).decode()
        with node.client() as client:
            return client.request(method, route, body, {"Authorization": f"Basic {login}"}, **query)

    yield "== defined log columns, after a deletion by one of them\n"
    yield f"{sorted(shown('bucket', 'show', 'events')['log_columns'].items())}\n"
    errors = node.output("read", "--from", 0, "--to", "now", "--type", "APP",
                         "--where", "_level = 'error'")
    yield f"{csv_of(node, DEFINED_LEVELS)}{len(errors.splitlines())}\n== a view over them\n"
    yield csv_of(node, "SELECT level, sum(lines), sum(ms) FROM levels GROUP BY 1 ORDER BY 1")

    yield "== blobs: their manifest and events, a repeat, and other events under a key\n"
    second = int(last_row(node, "SELECT min(epoch) FROM app")) + 700
    listed = sorted((chunk["key"].split(":", 3)[3], chunk["events"], chunk["raw_bytes"])
                    for chunk in http("GET", f"/v1/seconds/{second}-1").json()["chunks"])
    yield f"{listed}\n"
    for count in (3, 4):
        blob = "".join(f'{{"n":{n + 1}}}\n' for n in range(count))
        answer = http("PUT", f"/v1/chunks/{second}:1:cell0:blob:plain:chunk0", blob, commit=1)
        yield f"{answer.status}\n"
    yield csv_of(node, "SELECT subtype, count(*), sum(n) FROM blob GROUP BY 1 ORDER BY 1")

    yield "== an alert on a type that has the name of a system bucket\n"
    yield sample_of(node, "queue")
    yield ("== the group has one postponed batch, and delivers neither the skipped one nor those "
           "that are done\n")
    (batch,) = test.wait_until(lambda: shown("group", "show", "billing").get("postponed"),
                               "the group has read its progress")
    yield node.output("group", "show", "billing", "--batch", batch).decode()
    yield test.wait_until(lambda: node.output("consume", "billing", "--for", 5), "a batch").decode()
    yield "== the user has a generation\n"
    yield f"{http('GET', '/v1/buckets').json()['user_generation'] > 0}\n"


def defined_answers(test, directory):
    """Yields the text of defined-answers.txt in parts. `test` is a NodeTest. The unpacked
    `directory` changes."""
    password = pathlib.Path(directory, "password")
    as_admin = unittest.mock.patch.dict(os.environ, CARILLON_USER="admin",
                                        CARILLON_PASSWORD_FILE=str(password))
    node = test.start(f"{directory}/node")
    with as_admin:
        yield from defined_node_answers(test, node, password.read_bytes().strip())
    test.stop(node)

    yield "== an export with a gap keeps it through an erasure\n"
    erased = erase(f"{directory}/export", "--where", "visitor = 'v7'")
    yield f"{erased} events\n"
    (file,) = pathlib.Path(directory, "export").rglob("*.manifest.json")
    window = json.loads(file.read_bytes())
    gaps = [(gap["from"][14:19], gap["to"][14:19]) for gap in window["gaps"]]
    yield f"{window['events']} {window['from'][14:19]} {window['to'][14:19]} {gaps}\n"

    yield "== the backup, queried and restored with its definitions\n"
    yield cli_output("sql", "--all", "--as", "csv", "--backup", f"{directory}/backup",
                     DEFINED_LEVELS).decode().replace("\r", "")
    empty = test.start(f"{directory}/empty")
    empty.output("restore", f"{directory}/backup")
    with as_admin:
        yield csv_of(empty, DEFINED_LEVELS)


def json_list(printed):
    """Some commands print one JSON array, and others a sequence of objects."""
    values, text = [], printed.decode() if isinstance(printed, bytes) else printed
    while text := text.lstrip():
        value, end = json.JSONDecoder().raw_decode(text)
        values.append(value)
        text = text[end:]
    return values[0] if len(values) == 1 and isinstance(values[0], list) else values
