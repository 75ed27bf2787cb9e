#!/usr/bin/env python3
"""Checks layers, file and function sizes, and forbidden calls. Prints what is wrong; exits 1 then."""
import re
import subprocess
import sys
from pathlib import Path

# A folder may include itself, its subfolders that have no line here, and these
# (docs/internals/ARCHITECTURE.md, "Layers").
BELOW_SERVER = ["base", "proto", "net/tls", "net/login", "net/frames", "net/http", "ring", "storage",
                "query", "feed"]
SHELL = ["server/access", "server/node", "server/shell"]
LAYERS = {
    "base": [],
    "proto": ["base"],
    "net/tls": ["base"],
    "net/login": ["base"],
    "net/frames": ["base", "net/tls"],
    "net/http": ["base", "net/tls"],
    "ring": ["base"],
    "storage": ["base"],
    "query": ["base"],
    "client": ["base", "proto", "net/tls", "net/login", "net/frames", "ring"],
    "feed": ["base", "query", "net/http"],
    "feed/services": ["base", "proto", "net/http", "ring", "query", "client", "feed"],
    "server/node": ["base", "ring"],
    "server/access": ["base", "proto", "net/tls", "net/login", "ring"],
    "server/shell": ["base", "ring", "storage", "server/access", "server/node"],
    "server/peer": ["base", "net/tls", "net/frames", "ring", *SHELL],
    "server/members": ["base", "net/tls", "net/frames", "ring", "storage", *SHELL],
    "server/local": ["base", "ring", "query", "feed", *SHELL],
    "server/catalog": ["base", "proto", "ring", "query", "feed", *SHELL, "server/query"],
    "server/query": ["base", "net/tls", "net/frames", "ring", "storage", "query", "feed", *SHELL,
                     "server/local"],
    "server/feed": [*BELOW_SERVER, *SHELL, "server/local", "server/query"],
    "server/ingest": ["base", "ring", "feed", *SHELL, "server/local"],
    "server/api": [*BELOW_SERVER, *SHELL, "server/peer", "server/members", "server/query", "server/feed",
                   "server/local", "server/catalog", "server/ingest"],
    "server/http": [*BELOW_SERVER, *SHELL, "server/members", "server/local", "server/query",
                    "server/catalog", "server/ingest"],
    "server": [*BELOW_SERVER, *SHELL, "server/peer", "server/members", "server/local", "server/query",
               "server/feed", "server/catalog", "server/ingest", "server/api", "server/http"],
    "collector/host": ["base"],
    "collector/dialects": ["base"],
    "collector/formats": ["base"],
    "collector/user_agent": ["base"],
    "collector/tenant": ["base", "ring", "collector/dialects", "collector/user_agent"],
    "collector/copies": ["base", "storage"],
    "collector/pipeline": ["base", "storage", "collector/copies"],
    "collector/archive": ["base", "storage", "feed", "feed/services", "collector/pipeline"],
    "collector/tail": ["base", "storage", "collector/dialects", "collector/formats", "collector/pipeline"],
    "collector/edge": ["base", "net/tls", "net/http", "ring", "collector/dialects", "collector/user_agent",
                       "collector/tenant", "collector/copies", "collector/pipeline"],
    "collector": ["base", "net/tls", "ring", "storage", "client", "feed", "feed/services",
                  "collector/host", "collector/dialects", "collector/user_agent",
                  "collector/tenant", "collector/copies", "collector/pipeline",
                  "collector/formats", "collector/tail", "collector/edge", "collector/archive"],
    "tools/postgres": ["base", "query"],
    "tools": ["base", "proto", "net/tls", "net/login", "net/frames", "net/http", "ring", "storage",
              "query", "client", "feed", "feed/services", "collector/formats", "collector/host",
              "collector/tenant"],
}
# Decisions only: they take time and chance as arguments.
PURE = ("ring/", "net/login/", "query/", "feed/hooks/", "feed/alerts/", "feed/groups/", "feed/jobs/", "base/chunk/chunk_rewrite",
        "tools/postgres/rows/pages", "tools/postgres/rows/answer_text",
        "tools/postgres/rows/cells", "server/node/", "server/members/writer_",
        "base/time/clock_correction",
        "base/ingest/", "server/ingest/body_events", "base/chunk/chunk_writes",
        "feed/services/replication/applied_changes",
        "server/ingest/node_calls", "server/ingest/writer_second",
        "server/ingest/event_cutter", "server/ingest/post_terms", "server/ingest/blob",
        "feed/services/copy/", "feed/services/replication/replicator",
        "feed/services/replication/replication_link", "feed/services/replication/deletions_to_repeat",
        "feed/services/exports/parquet_", "feed/services/exports/table_sql",
        "tools/riak/sereal", "tools/riak/values",
        "tools/riak/protobuf_codec", "tools/riak/http_codec",
        "feed/services/backup/catalog", "feed/services/backup/envelope", "feed/services/backup/names", "feed/services/backup/state",
        "feed/services/backup/prune_plan", "feed/services/backup/restore_plan",
        "feed/tail", "feed/sent_seconds", "feed/change_cursor", "feed/services/graphite/graphite_sender", "feed/services/graphite/series",
        "server/local/chunk_owners", "server/local/local_inputs", "server/query/views/view_pieces",
        "feed/feed.", "feed/subscription", "feed/checkpoint", "feed/follower.", "feed/sink",
        "base/process/fair_queue", "server/shell/read_kinds", "server/access/slow_writes",
        "server/access/late_writes", "client/routing/put_window",
        "server/shell/backfill_gate", "feed/lane_queue", "feed/bucket_watch", "storage/merge_plan",
        "server/shell/secondary_copies",
        "server/query/run/silence_watch", "server/query/run/time_slices",
        "server/query/counts/block_ranges",
        "server/query/columns/column_upkeep", "server/query/counts/count_block", "server/query/counts/block_counter",
        "server/access/access_table", "server/access/caller", "server/access/request_uses", "server/access/failed_logins",
        "client/retry.", "client/write/commit_ledger", "client/read/range_cursor",
        "client/write/second_batcher", "client/routing/router.", "client/routing/node_health.", "client/routing/throttle.", "net/frames/frame.", "net/frames/call.",
        "collector/dialects/", "collector/formats/", "collector/user_agent/user_agent_cache", "collector/tenant/",
        "collector/peer_turn", "collector/peer_news", "collector/copies/copy_message", "collector/copies/copy_plan",
        "collector/pipeline/call_window", "collector/pipeline/chunk_batcher",
        "collector/backlog_watch", "collector/pipeline/punctual_events", "collector/pipeline/seal_schedule",
        "collector/pipeline/send_schedule", "collector/pipeline/stale_budget",
        "collector/pipeline/spool_format", "collector/pipeline/request_check",
        "collector/pipeline/claim_stage", "collector/pipeline/claim_breaker",
        "collector/pipeline/stored_ids", "collector/pipeline/intake_replay",
        "collector/pipeline/request_batcher",
        "collector/tail/line_cutter", "collector/tail/tail_event", "collector/tail/tail_file",
        "collector/tail/tail_state")
FORBIDDEN = [
    (r"\bstd::(thread|mutex|condition_variable|async|future)\b", "threads"),
    (r"\b(steady_clock|system_clock)::now\b|\bSystemClock\(\)|\btime\(nullptr\)", "a clock"),
    (r"\b(RandomSeed|RandomUuid|rand|random_device)\b", "chance"),
    (r"\bstd::(ofstream|ifstream|cout|cerr)\b|\bf?printf\(|\bfopen\(", "I/O"),
    (r"#include <(grpc|boost|rocksdb|sys/|unistd|fcntl)", "the outside"),
    (r"\bLog(Info|Warning|Error)\(", "logging"),
]
# These get their threads from the Scheduler, and their clock from the BucketStore. The services
# get both from an Environment.
SCHEDULED = ("feed/", "server/catalog/", "server/feed/", "server/copy_monitor",
             "server/query/columns/column_keeper", "server/query/counts/count_keeper")
# Apart from the scheduler's real threads, and the S3 client with its credentials.
NOT_SCHEDULED = ("feed/scheduler_environment.cc", "feed/services/destination/")
OWN_SCHEDULE = (r"\bstd::(j?thread|async)\b|\bMailboxThread\b|\bsleep_(for|until)\b"
                r"|\bSystem(Clock|Environment)\(\)|_clock::now\b")
# The threads of a node. The Environment and the MailboxThread of base/ also serve other programs.
IN_NODE = ("server/", "storage/", "net/", "feed/scheduler.cc")
STARTS_THREAD = (r"\bstd::(?:j?thread(?: \w+)?[({]|async\()|\bForEachInParallel\(|[.>]Start\(\["
                 r"|\bpthread_create\(|\basio::post\([^,]*pool\b")
# Code acts on the facts of an error (base/reason.h). Only one function reads the message instead.
ERROR_TEXT = r"(?:\bMessage\([^;]*?\)|\.(?:error_)?message\(\)|\bToString\([\w.>-]*status(?:\(\))?\))"
SEARCHES = (r"(?:{0}\s*\.(?:r?find\w*|starts_with|ends_with|contains|compare)\("
            r"|{0}\s*[!=]=\s*(?:\"|k[A-Z])|(?:Match|Contains|StartsWith|EndsWith)\(\s*{0})")
SAME_ERROR = r"[!=]= ListIsPartial\(|\b(?:status|error|refusal)_?(?:\(\))? [!=]= (?!OkStatus)[A-Z]\w+\("
# The same for warnings and problems. Released programs know a few of them only by their words.
READS_WARNINGS = ("base/model/warning_kind.h", "server/web/lib/warnings.js", "tests/", "tools/dev/")
WARNING_TEXT = r"(?:\b\w*warning\b|\bproblem(?:\.|->)text|(?:\bwarnings|\bTexts)(?:\(\))?(?:\.front\(\)|\[\w+\]))"
SCRIPT_SEARCHES = (r"{0}\.(?:(?:starts|ends)[wW]ith|includes|indexOf|match)\("
                   r"|\.(?:test|exec)\({0}\)|\bre\.\w+\(.*, {0}\)|[\"'] (?:not )?in {0}\b")
WARNING_WORDS = r"(?:(?:_with|find)\(|[!=]= )k(?:\w+Warning|UnknownField|SmallClockErrorMark)\b"
# Only these compute with a ttl. The collector knows only ttls, and turns them into an age.
COMPUTES_WITH_TTL = ("base/model/", "storage/", "collector/tenant/event_shaper.cc", "tools/bench/", "tests/")
GIVES_EXPIRY = "server/node/write/"
TTL = r"(?<![A-Za-z0-9])ttl(?:_seconds)?_?\b(?:\(\))?"
TTL_ARITHMETIC = rf"{TTL}\)* [-+] | [-+]=? \(*(?:std::m(?:in|ax)\S*\((?:[^()]*, )?)?[\w.>*()-]*{TTL}|\bFirstKept\("
# A node serves only a migrated cluster state, so only these know the levels of earlier releases.
KNOWS_OLD_LEVELS = ("ring/state/ring_level.h", "ring/state/cluster_state_codec.cc",
                    "ring/state/cluster_state_valid.cc", "ring/changes/migration.",
                    "tests/unit/ring/migration_test.cc", "tests/unit/ring/ring_upgrade_test.cc",
                    "tests/unit/server/node/migration_test.cc", "tests/sim/cluster/cluster_world.cc")
OLD_LEVEL = (r"\bk(?:Level[0-9]+|LowestServedLevel)\b"
             r"|(?:\.|->)level(?:\(\))? *(?:[<>]=?|[!=]=) *[1-9]U?\b|\b[1-9]U? *(?:[<>]=?|[!=]=) *[\w.>()-]*(?:\.|->)level\b")
MAX_FILE_LINES = 600
MAX_FUNCTION_LINES = 70

problems = []
type_headers: dict[str, str] = {}  # by the qualified name of a type


def complain(path, line, text):
    problems.append(f"{path}:{line}: {text}")


def folder_of(path):
    return max((name for name in LAYERS if path.startswith(name + "/")), key=len, default=None)


def check_layers(path, lines):
    folder = folder_of(path)
    if folder is None:
        return
    for number, line in enumerate(lines, 1):
        match = re.match(r'#include "([^"]+)"', line)
        if not match or "/" not in match.group(1):
            continue
        other = folder_of(match.group(1))
        if match.group(1).startswith("carillon/v1/"):
            other = "proto"
        if other and other != folder and other not in LAYERS[folder]:
            complain(path, number, f"{folder} must not include {other}")


def check_pure(path, lines):
    if not path.startswith(PURE):
        return
    for number, line in enumerate(lines, 1):
        code = line.split("//")[0]
        for pattern, what in FORBIDDEN:
            if re.search(pattern, code):
                complain(path, number, f"{what} in a pure file: {line.strip()}")


def check_scheduled(path: str, lines: list[str]) -> None:
    if not path.startswith(SCHEDULED) or path.startswith(NOT_SCHEDULED):
        return
    for number, line in enumerate(lines, 1):
        if re.search(OWN_SCHEDULE, line.split("//")[0]):
            complain(path, number, f"use a TaskGroup or an Environment: {line.strip()}")


def check_threads(path: str, lines: list[str]) -> None:
    """Each thread of a node has a kind of work and a name, and only its kind sets its priority."""
    if not path.startswith(IN_NODE):
        return
    header = Path(path).with_suffix(".h")
    declared = "\n".join(lines) + (header.read_text(encoding="utf-8") if header.exists() else "")
    starts = [rf"\b{name}(?:[({{]|\.emplace(?:_back)?\()"
              for name in re.findall(r"\bstd::j?thread>? (\w+);", declared)]
    pattern = re.compile("|".join([STARTS_THREAD, *starts]))
    for number, line in enumerate(lines, 1):
        code = line.split("//")[0]
        if re.search(r"\b(?:setpriority|sched_setscheduler|nice)\(", code):
            complain(path, number, "only base/process/work.cc sets priorities")
        if pattern.search(code) and not re.search(r"StartThread\(|Classify(?:Thread)?\(",
                                                  "".join(lines[number - 1:number + 3])):
            complain(path, number, "a thread without a kind and a name: see base/process/work.h")


def check_ttls(path: str, lines: list[str]) -> None:
    """`now - ttl` is right only if the ttl never changed."""
    if path.startswith(COMPUTES_WITH_TTL):
        return
    for number, line in enumerate(lines, 1):
        code = re.sub(r'"(?:[^"\\]|\\.)*"', '""', line).split("//")[0]
        if re.search(TTL_ARITHMETIC, code) or ("ExpireAt(" in code and not path.startswith(GIVES_EXPIRY)):
            complain(path, number, f"arithmetic on a ttl: use base/model/bucket_edges.h: {line.strip()}")


def check_levels(path: str, lines: list[str]) -> None:
    if path.startswith(KNOWS_OLD_LEVELS):
        return
    for number, line in enumerate(lines, 1):
        if re.search(OLD_LEVEL, line):
            complain(path, number, "every node serves at level 9 or above: see ring/changes/migration.h")


def check_sizes(path, lines):
    if len(lines) > MAX_FILE_LINES:
        complain(path, 1, f"{len(lines)} lines, at most {MAX_FILE_LINES}: split it by idea")
    start = {}
    for number, line in enumerate(lines, 1):
        for indent in ("", "  "):
            opens = re.match(rf"{indent}[A-Za-z~:].*\{{$", line)
            scope = re.match(rf"{indent}(namespace|class|struct|enum|union|extern|public|const Key)\b", line)
            if opens and not scope:
                start[indent] = number
            if re.match(rf"{indent}\}}", line) and indent in start:
                length = number - start.pop(indent) + 1
                if length > MAX_FUNCTION_LINES:
                    complain(path, number - length + 1,
                             f"a function of {length} lines, at most {MAX_FUNCTION_LINES}")


def check_habits(path, lines):
    for number, line in enumerate(lines, 1):
        if re.search(r"\b(TODO|FIXME|XXX|HACK)\b", line):
            complain(path, number, "a loose end: finish it or file an issue")
        if path.startswith("tests/") and "integration" not in path and re.search(r"\b(sleep_for|usleep)\b", line):
            complain(path, number, "a test that sleeps")
        if len(line) > 100:
            complain(path, number, f"{len(line)} columns, at most 100")


def check_error_texts(path: str, lines: list[str]) -> None:
    if path.startswith("tests/"):
        return
    texts = [ERROR_TEXT]  # and the variables of the current function that hold one
    for number, line in enumerate(lines, 1):
        code = line.split("//")[0]
        if code.startswith("}"):
            del texts[1:]
        if held := re.search(rf"(\w+)(?: = |\(|\{{){ERROR_TEXT}[)}}]?;", code):
            texts.append(rf"\b{held[1]}")
        if re.search(SAME_ERROR, code) or any(re.search(SEARCHES.format(one), code) for one in texts):
            complain(path, number, "an error is recognized by its text: use HasReason (base/reason.h)")


def check_warning_texts(path: str, lines: list[str]) -> None:
    if path.startswith(READS_WARNINGS):
        return
    pattern = re.compile(f"{SEARCHES}|{SCRIPT_SEARCHES}|{WARNING_WORDS}".format(WARNING_TEXT))
    for number, line in enumerate(lines, 1):
        if re.search("arning|problem|Texts|Field|Mark", line) and pattern.search(line.split("//")[0]):
            complain(path, number, "a warning is recognized by its text: see base/model/warning_kind.h")


def check_type_names(path: str, lines: list[str]) -> None:
    """The linker takes two types of one name for one, and may call the wrong destructor."""
    if not path.endswith(".h") or path.startswith("tests/"):
        return
    namespaces: list[str] = []
    for number, line in enumerate(lines, 1):
        if opens := re.match(r"namespace ([\w:]+) \{$", line):
            namespaces.append(opens[1])
        elif line.startswith("}  // namespace "):
            del namespaces[-1:]
        elif defines := re.match(r"(?:class|struct|enum class) (\w+) (?:final )?[:{]", line):
            name = "::".join([*namespaces, defines[1]])
            if type_headers.setdefault(name, path) != path:
                complain(path, number, f"{name} is also defined in {type_headers[name]}")


def main():
    listed = subprocess.run(
        ["git", "ls-files", "-co", "--exclude-standard", "*.h", "*.cc", "*.js", "*.py", ":!tests/data"],
        capture_output=True, text=True, check=True).stdout.split()
    for path in listed:
        try:
            with open(path, encoding="utf-8") as file:
                lines = file.read().splitlines()
        except FileNotFoundError:
            continue
        check_warning_texts(path, lines)
        if path.endswith((".js", ".py")):
            continue
        check_layers(path, lines)
        check_pure(path, lines)
        check_scheduled(path, lines)
        check_threads(path, lines)
        check_ttls(path, lines)
        check_levels(path, lines)
        check_sizes(path, lines)
        check_habits(path, lines)
        check_error_texts(path, lines)
        check_type_names(path, lines)
    for problem in problems:
        print(problem)
    return 1 if problems else 0


sys.exit(main())
