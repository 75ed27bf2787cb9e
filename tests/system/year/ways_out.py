"""The ways by which events leave a deployment.

Each way is a function that describes how its output differs from the ledger, and returns an empty
string if every event has arrived once. Ways are named as the processes that serve them.
"""

import collections
import functools
import json

from harness import peers, riak, support

PROMPT = ("tail", "consume", "consume-exec", "hook", "read", "replicate", "view", "graphite",
          "riak")
BY_WINDOW = ("export", "export-table", "collector")
PERIODIC = ("backup", "alert", "host", "agent", "top", "ring-transfers")
ALL = (*PROMPT, *BY_WINDOW, *PERIODIC)


def numbers_of(events):
    return collections.Counter(int(event["n"]) for event in events)


def events_in(lines):
    """A line that is still being written is left out."""
    return [json.loads(line) for line in lines.split(b"\n")[:-1]]


def unequal(found, wanted):
    return "" if found == wanted else f"has {found}, not {wanted}"


@functools.cache
def numbers_in_file(path, _version):
    data = path.read_bytes()
    return numbers_of(peers.events_of(data, path.name) if path.suffix == ".zst"
                      else events_in(data))


def numbers_in_files(paths):
    total = collections.Counter()
    for path in paths:
        total.update(numbers_in_file(path, path.stat().st_mtime_ns))
    return total


def query(node, sql):
    with node.client() as client:
        answer = client.request("POST", "/v1/query", json.dumps({"sql": sql, "all": True}))
    assert answer.status == 200, answer
    return answer.json()["rows"]


class WaysOut:
    def __init__(self, deployment, ledger):
        self.deployment = deployment
        self.root = deployment.root
        self.ledger = ledger
        self._terminal_bytes = {}

    def begin_round(self):
        """The terminals must show something new in each round."""
        self._terminal_bytes = dict(self.deployment.terminal_bytes)

    def difference(self, name):
        try:
            return getattr(self, "_of_" + name.replace("-", "_"))()
        except (OSError, AssertionError, riak.Refused) as error:  # a replaced file, a busy node
            return repr(error)

    def stored_in(self, node):
        with node.client() as client:
            answer = client.get("/v1/events", from_=0, to=int(self.ledger.now()) + 60)
        assert answer.status == 200, answer
        return numbers_of(events_in(answer.body))

    def _of_stream(self, found):
        """A stream need not have an event that was deleted before the stream reached it."""
        return self.ledger.difference(found, self.ledger.kept() | (found & self.ledger.sent()))

    def _of_output(self, name):
        return self._of_stream(numbers_of(events_in((self.root / f"{name}.out").read_bytes())))

    def _of_tail(self):
        return self._of_output("tail")

    def _of_consume(self):
        return self._of_output("consume")

    def _of_consume_exec(self):
        """A repeated batch has the same id, and so replaces its file."""
        return self._of_stream(numbers_in_files(self.root.glob("batches.*")))

    def _of_hook(self):
        seconds = self.deployment.hook.by_second.copy().values()
        return self.ledger.difference(numbers_of(event for events in seconds for event in events),
                                      self.ledger.kept())

    def _of_read(self):
        return "".join(self.ledger.difference(self.stored_in(node), self.ledger.stored())
                       for node in self.deployment.nodes if node.running())

    def _of_replicate(self):
        return self.ledger.difference(self.stored_in(self.deployment.replica), self.ledger.stored())

    def _of_view(self):
        stored = self.ledger.stored()
        return unequal(query(self.deployment.nodes[0], "SELECT sum(c), sum(s) FROM minutes"),
                       [[len(stored), sum(stored)]])

    def _of_graphite(self):
        kept, carbon = self.ledger.kept(), self.deployment.carbon
        return unequal((carbon.total("c"), carbon.total("s")), (len(kept), sum(kept)))

    def _of_riak(self):
        """Reads the seconds of the last round."""
        entries = self.ledger.entries.values()
        last = next(reversed(entries)).round
        seconds = {entry.second for entry in entries if entry.round == last}
        with riak.Client(self.deployment.processes["riak"].protobuf) as client:
            lists = [client.get("metadata", f"{second}-1") for second in seconds]
            values = [client.get("data", key) or "[]"
                      for keys in lists if keys for key in keys.split(b"|")]
        return self.ledger.difference(
            numbers_of(event for value in values for event in json.loads(value)),
            self.ledger.numbers(lambda entry: entry.second in seconds and not entry.is_deleted))

    def _of_export(self):
        return self.ledger.difference(numbers_in_files(self.root.glob("export.files/**/*.zst")),
                                      self.ledger.kept())

    def _of_export_table(self):
        """By the counts of its manifest files; table_test.py reads the Parquet files."""
        manifests = self.root.glob("table.files/_events/**/*.manifest.json")
        return unequal(sum(json.loads(path.read_bytes())["events"] for path in manifests),
                       len(self.ledger.kept()))

    def _of_collector(self):
        """Its archive."""
        return self.ledger.difference(
            numbers_in_files(self.root.glob("archive.files/**/*.zst")),
            self.ledger.numbers(lambda entry: entry.way_in == "collector"))

    def _of_backup(self):
        stored = self.ledger.stored()
        first = min(self.ledger.entries[n].second for n in stored)
        done = support.run_cli("sql", "--backup", self.root / "backup.files", "--as", "csv",
                               "--partial", f"SELECT n FROM events WHERE epoch >= {first}")
        assert done.returncode in (0, 3), done.stderr
        return self.ledger.difference(collections.Counter(map(int, done.stdout.split()[1:])),
                                      stored)

    def _of_alert(self):
        """It fires once for each round."""
        rounds = collections.Counter({entry.round for entry in self.ledger.entries.values()})
        fired = collections.Counter(round_ for (_, state), round_ in
                                    self.deployment.webhook.changes.copy().items()
                                    if state == "firing")
        return unequal(sorted((rounds - fired) + (fired - rounds)), [])

    def _of_metrics(self, bucket):
        """Host metrics are those of the present."""
        sql = f"SELECT count(*) > 0 FROM {bucket} WHERE time > '-15m'"
        return unequal(query(self.deployment.nodes[0], sql), [[True]])

    def _of_host(self):
        return self._of_metrics("hosts")

    def _of_agent(self):
        return self._of_metrics("machines")

    def _of_terminal(self, name):
        has_printed = self.deployment.terminal_bytes[name] > self._terminal_bytes[name]
        return "" if has_printed else "prints nothing"

    def _of_top(self):
        return self._of_terminal("top")

    def _of_ring_transfers(self):
        return self._of_terminal("ring-transfers")
