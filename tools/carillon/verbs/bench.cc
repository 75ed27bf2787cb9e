#include "tools/carillon/verbs/bench.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <memory>

#include <absl/strings/str_split.h>

#include "base/model/chunk_info.h"
#include "base/process/quick_build.h"
#include "tools/carillon/child_node.h"
#include "tools/carillon/verbs/verbs.h"

namespace carillon {
namespace {

const VerbText kBenchText = {
    .name = "bench",
    .group = kForMeasuring,
    .description = "Measure a cluster, or the parts of a node, beside what the machine can do",
    .examples =
        "With a workload: a load on a cluster. Without: log, API, and events of a node, each "
        "against\n"
        "a calibration in the same run.\n\n"
        "  carillon bench put --local 3\n"
        "  carillon bench\n"
        "  carillon bench --only log --seconds 10 --dir /mnt/disk\n"
        "Starts nodes of its own on loopback, on temporary data in --dir, and removes them.\n"
        "ratio: MB/s against the calibration before it. CPU s/GB: of both ends together.",
};

struct Text {
  const char* name;
  const char* description;
  const char* examples;
};

constexpr Text kTexts[] = {
    {"put", "Chunks of one size, each to a key of its own",
     "  carillon bench put --local 3\n"
     "  carillon bench put --local 1 --n-val 1 --size 4000 --connections 64"},
    {"second", "A logger's seconds: chunks in parallel, then the commit",
     "  carillon bench second --local 3 --chunks 200 --rate 5 --connections 4"},
    {"get", "Chunks at random", "  carillon bench get --local 3 --n-val 1 --keys 2000"},
    {"range", "A dashboard: ranges of seconds, in order",
     "  carillon bench range --local 3 --range-seconds 60 --chunks 200 --connections 1"},
    {"tail", "How soon another client has read what was committed",
     "  carillon bench tail --local 3 --rate 10 --chunks 10"},
    {"mixed", "Loggers at a rate while dashboards read ranges",
     "  carillon bench mixed --local 3 --rate 2 --chunks 100 --readers 2"},
};

constexpr char kAllExamples[] =
    "\n\nWithout --local it loads the cluster of --endpoint, in buckets of its own whose names "
    "begin\n"
    "with bench-; they keep what was stored for three hours. With --rate latencies count from "
    "when\n"
    "an operation was due, so a cluster that stands still is seen as its users see it. The CPU of\n"
    "the nodes, and bytes between them, are the nodes' own counters.";

struct Options {
  RingBenchOptions bench;
  std::uint64_t n_val = 3;
  std::uint64_t w = 0;
  std::string sync = "always";
  std::string per_second;
};

Status Check(Options* options) {
  RingBenchOptions& bench = options->bench;
  ASSIGN_OR_RETURN(bench.sync, ParseSyncMode(options->sync));
  bench.n_val = static_cast<std::uint32_t>(options->n_val);
  bench.w = static_cast<std::uint32_t>(options->w);
  RETURN_IF_ERROR(Validate(BucketProperties{.n_val = bench.n_val, .w = bench.w}));
  if (!options->per_second.empty()) {
    char* end = nullptr;
    bench.per_second = std::strtod(options->per_second.c_str(), &end);
    if (*end != '\0' || !(bench.per_second > 0)) {
      return InvalidArgument("--rate must be a number above 0");
    }
  }
  if (bench.workload == "tail" && bench.per_second == 0) bench.per_second = 10;
  if (bench.at_once == 0 || bench.processes == 0 || bench.chunks == 0 || bench.range_seconds == 0 ||
      bench.keys == 0 || bench.seconds == 0) {
    return InvalidArgument(
        "the numbers of connections, processes, chunks, keys, and seconds must be at least 1");
  }
  if (bench.value_bytes == 0 || bench.value_bytes > kMaxChunkBytesLimit) {
    return InvalidArgument("--size must be 1 to {} bytes", kMaxChunkBytesLimit);
  }
  if (bench.chunks > kMaxChunksPerCommit) {
    return InvalidArgument("--chunks must be at most {}", kMaxChunksPerCommit);
  }
  return OkStatus();
}

void AddWorkload(Command* bench, const BenchRunner& run, const Text& text) {
  auto options = std::make_shared<Options>();
  const std::string name = text.name;
  options->bench.workload = name;
  if (name == "range") options->bench.at_once = 1;
  if (name == "second") options->bench.at_once = 4;
  if (name == "tail" || name == "mixed") options->bench.chunks = 20;
  if (name == "mixed") options->bench.range_seconds = 20;
  RingBenchOptions* to = &options->bench;
  Command verb =
      bench->AddVerb({name, "", text.description, std::string(text.examples) + kAllExamples});
  verb.Value("--local", &to->local, "start a temporary cluster of this many nodes on this machine");
  verb.Size("--size", &to->value_bytes, "bytes of a chunk: 4000, 100k, 8MiB");
  verb.Value("--n-val", &options->n_val, "replicas of a chunk");
  verb.Value("--w", &options->w, "replicas that must acknowledge a write; 0: a majority");
  verb.Choice("--sync", &options->sync, {"always", "interval", "os"}, "the bucket's sync mode");
  verb.Value("--connections", &to->at_once, "concurrent operations in each process");
  verb.Value("--processes", &to->processes, "processes that make the load");
  verb.TimeSpan("--seconds,--duration", &to->seconds, "how long");
  verb.Value("--rate", &options->per_second,
             "operations to start per second, over all processes (default: as fast as possible)");
  verb.Value("--runs", &to->runs, "number of runs; the median is reported");
  verb.Value("--touch-memory", &to->touch_gb,
             "GB of memory to touch before each run, for virtual machines whose host allocates "
             "memory on first use");
  verb.Flag("--drop-caches", &to->drop_caches,
            "empty the page cache of the machine before each run; needs root");
  verb.Value("--dir", &to->directory,
             "directory for the data of --local, and for measuring the raw speed of the disk");
  if (name != "put" && name != "get") verb.Value("--chunks", &to->chunks, "chunks in each second");
  if (name == "range" || name == "mixed") {
    verb.TimeSpan("--range-seconds", &to->range_seconds, "length of each range read, in seconds");
  }
  if (name == "get") verb.Value("--keys", &to->keys, "chunks that are stored first, and then read");
  if (name == "mixed") verb.Value("--readers", &to->readers, "number of concurrent range reads");
  verb.OnRun([=] {
    const Status valid = Check(options.get());
    return valid.ok() ? run(*to) : UsageError(valid);
  });
}

void AddBenchWorkloads(Command* bench, const BenchRunner& run) {
  for (const Text& text : kTexts) AddWorkload(bench, run, text);
  auto options = std::make_shared<BenchReportOptions>();
  Command verb = bench->AddVerb({"report", "", "A page of plots from runs in JSON",
                                 "  carillon bench put --local 3 --format json > put.json\n"
                                 "  carillon bench report put.json --output put.html"});
  verb.Positionals("FILE", &options->files,
                   "files with the output of carillon bench --format json");
  verb.Value("--output", &options->output, "the page");
  verb.OnRun([=] { return run(*options); });
}

void AddBenchQuery(Command* bench, const BenchRunner& run) {
  auto options = std::make_shared<QueryBenchOptions>();
  Command verb = bench->AddVerb(
      {"query", "", "Compare SQL queries with DuckDB and ClickHouse on the same events",
       "  carillon bench query --events 2000000 --parts closed\n"
       "  carillon bench query --file hits.ndjson --time-field /EventTime --queries hits.sql\n\n"
       "Starts its own nodes on loopback. ClickHouse takes part if `node` finds the npm package\n"
       "chdb (see NODE_PATH), and DuckDB if `duckdb` is on PATH or `node` finds @duckdb/node-api.\n"
       "Each program loads the events of a web shop into its own format: ClickHouse into a JSON\n"
       "column, DuckDB into a typed table. They answer by turns, and their answers must agree. A\n"
       "ratio is Carillon's CPU time divided by the other program's. The parts are:\n\n"
       "  closed    17 queries of two hours that are over\n"
       "  arriving  the same queries of the current hour, with half the events and more arriving\n"
       "  week      3 queries of a quiet week, with 15 % of the events\n"
       "  writes    loads into Carillon, alone and beside a query each second\n"
       "  wide      8 queries of events with 80 fields and long URLs; only if named\n"
       "  deep      5 queries of nested events with 24 types; only if named\n\n"
       "--file and --queries replace the parts, and ClickHouse also takes part with a typed "
       "table.\n"
       "The queries end with semicolons, and read the file's name without an alias: FROM hits.\n"
       "Their answers are not compared, because rows that tie may differ."});
  verb.Value("--events", &options->events, "number of events, each about 550 bytes");
  verb.Value("--users", &options->users,
             "number of distinct users in the generated events; 0: one for every 14 events");
  verb.Value("--parts", &options->parts, "the parts to run, separated by commas");
  verb.Value("--save", &options->save,
             "only write the generated events of the part closed, wide, or deep to this file, and "
             "print the queries");
  verb.Value("--file", &options->file, "a file of your own events, as JSON lines");
  verb.Value("--queries", &options->queries, "a file of SQL queries about the events of --file");
  verb.Value("--time-field", &options->time_field,
             "JSON pointer to the time field in the events of --file");
  verb.Value("--local", &options->nodes, "number of nodes");
  verb.Value("--dir", &options->directory, "directory for temporary data");
  verb.OnRun([=]() -> Outcome {
    if (options->file.empty() != options->queries.empty()) {
      return UsageError(InvalidArgument("--file and --queries need each other"));
    }
    if (options->events == 0 || options->nodes == 0) {
      return UsageError(InvalidArgument("--events and --local must be at least 1"));
    }
    return run(*options);
  });
}

const VerbText kBenchSteadyText = {
    .name = "steady",
    .group = "",
    .description = "Run a logger, readers, and followers at once on an old store that expires",
    .examples =
        "  carillon bench steady --beside nothing --rate 28M --chunks 15000000 --keep\n"
        "  carillon bench steady --beside nothing,deletion --rate 4M --chunks 0 --seconds 10\n"
        "  carillon bench steady --beside blobs --follow http --tls --rate 28M\n"
        "  carillon bench steady --beside blobs --follow http --loggers 1000 --rate 800k\n"
        "  carillon bench steady --tls --seconds 10m\n"
        "  carillon bench steady --local 1 --chunks 20000000 --seconds 30\n\n"
        "Starts its own nodes on loopback, and gives them a history of 200 chunks a second.\n"
        "A logger then writes 200 chunks at the end of each second, while old segments expire.\n"
        "Each reader reads every new second and an older one. A dashboard, a view, and a consumer\n"
        "group run beside them. Times of puts, commits, and new seconds count from the second's\n"
        "end. The events are nested, have 50,000 users and 2 million URLs, and compress about ten\n"
        "times. The dashboard uses eight of their fields, and the nodes build column files.\n"
        "The disk needs room for --rate times --seconds on each node. The logger waits as the C++\n"
        "writer does, and nodes with a history scrub as fast as those with a full disk.\n\n"
        "With --beside, only the main job runs: the logger, and readers of the new seconds. Its\n"
        "events have 10 KB, and the history is eight days of another bucket, without columns.\n"
        "Each load begins when the nodes are at rest. Most work on a stored minute of the main "
        "job:\n\n"
        "  nothing   the main job alone, for --seconds\n"
        "  history   4 readers read that minute, in rounds for --seconds\n"
        "  queries   24 GROUP BYs of 120,000 recent chunks at once, in rounds for --seconds\n"
        "  backup    a full backup of the bucket, in rounds for --seconds\n"
        "  deletion  one `delete --where` of a third of that minute's events\n"
        "  backfill  4 writers store two past minutes\n"
        "  join      one node joins\n"
        "  overload  an alert, and three times the queries that the cores answer, for --seconds\n"
        "  blobs     no load, but the logger sends each chunk as a blob over HTTP\n"
        "  dashboard a count every 2 s, and the last minute's top users every 10 s, for --seconds\n"
        "  bare      the nodes rest, and a bare program does the main job, for --seconds\n\n"
        "With --seconds below 10, the stored data shrinks in proportion.\n\n"
        "By default the logger wakes the readers. With --follow they use the C++ client, or HTTP\n"
        "with compress=1 and follow=1 or complete=1. With the last, 40 named loggers each send\n"
        "their second in five parts. A follower has a second when it has as many chunks as\n"
        "were sent up to that second.\n\n"
        "With --loggers, the events have 1 KB, and the blobs are spread over\n"
        "their second and over 250 connections.",
};

StatusOr<std::vector<SideLoad>> ParseSideLoads(const std::string& text) {
  std::vector<SideLoad> loads;
  const std::vector<std::string> names = absl::StrSplit(text, ',');
  for (const std::string& name : names) {
    const auto* const found = std::ranges::find(kSideLoadNames, name);
    if (found == kSideLoadNames.end()) {
      return InvalidArgument("--beside has no load '{}'", name);
    }
    loads.push_back(static_cast<SideLoad>(found - kSideLoadNames.begin()));
  }
  return loads;
}

Status CheckSteadyOptions(const SteadyOptions& options) {
  if (options.nodes < 1 || options.nodes > 3) return InvalidArgument("--local must be 1, 2, or 3");
  if (options.seconds < 1 || options.seconds > 86400) {
    return InvalidArgument("--seconds must be between 1s and 1d");
  }
  if (options.bytes_per_second < 1000 || options.bytes_per_second > 1'000'000'000) {
    return InvalidArgument("--rate must be between 1k and 1G");
  }
  if (options.beside.empty() && (options.idle || options.no_columns || options.keep)) {
    return InvalidArgument("--idle, --no-columns, and --keep need --beside");
  }
  if (options.beside.empty() && options.crosses_hour) {
    return InvalidArgument("--cross-hour needs --beside");
  }
  if (!options.beside.empty() && options.searches) {
    return InvalidArgument("--search cannot be combined with --beside");
  }
  // An HTTP follower cannot tell the chunks of a backfill from new ones.
  if (options.follow != SteadyReaders::kWokenByLogger &&
      (options.beside.empty() || std::ranges::count(options.beside, SideLoad::kBackfill) > 0)) {
    return InvalidArgument("--follow needs --beside, with other loads than backfill");
  }
  if (options.loggers > 0 && options.beside != std::vector{SideLoad::kBlobs}) {
    return InvalidArgument("--loggers needs --beside blobs");
  }
  if (options.loggers > 20'000) return InvalidArgument("--loggers must be at most 20000");
  if (options.readers > 100) return InvalidArgument("--readers must be at most 100");
  if (options.chunks > 1'000'000'000) return InvalidArgument("--chunks must be at most 1000000000");
  if (options.expire_every_seconds < 1 || options.expire_every_seconds > 120) {
    return InvalidArgument("--expire-every must be between 1s and 2m");
  }
  const std::uint64_t chunks = options.expire_every_seconds * kSteadyChunksPerSecond;
  if (options.segment_bytes < chunks || options.segment_bytes > chunks * 500'000) {
    return InvalidArgument("--segment-size must give each of its {} chunks 1 to 500,000 bytes",
                           chunks);
  }
  return OkStatus();
}

void AddBenchSteady(Command* bench, const BenchRunner& run) {
  auto options = std::make_shared<SteadyOptions>();
  Command verb = bench->AddVerb(kBenchSteadyText);
  verb.TimeSpan("--seconds", &options->seconds, "how long the workload runs");
  verb.Size("--rate", &options->bytes_per_second, "bytes that the logger writes each second");
  verb.Value("--readers", &options->readers,
             "number of readers; each reads twice the rate, or once with --beside");
  verb.Flag("--tls", &options->tls, "encrypt all connections");
  verb.Flag("--search", &options->searches,
            "also search whole events, so that column files keep all fields");
  verb.Value("--local", &options->nodes, "number of nodes, 1 to 3; each has all data");
  verb.Value("--chunks", &options->chunks,
             "number of chunks stored before the workload starts; an hour has 720,000");
  verb.TimeSpan("--expire-every", &options->expire_every_seconds,
                "how often a segment expires on each node");
  verb.Size("--segment-size", &options->segment_bytes, "size of the segments that expire");
  verb.Value("--dir", &options->directory, "directory for temporary data");
  auto beside = std::make_shared<std::optional<std::string>>();
  verb.Value("--beside", beside.get(), "run the main job beside these loads in turn: nothing,join");
  verb.Flag("--idle", &options->idle, "time the loads of --beside without the main job");
  verb.Flag("--no-columns", &options->no_columns, "build no column files for the main job");
  verb.Flag("--keep", &options->keep, "keep the main job's history in --dir, and reuse it");
  verb.Flag("--cross-hour", &options->crosses_hour,
            "wait up to an hour, so that an hour ends after a third of the first load");
  auto follow = std::make_shared<std::optional<std::string>>();
  verb.Value("--follow", follow.get(),
             "the readers of the main job follow: client, http, or complete");
  verb.Value("--loggers", &options->loggers,
             "with --beside blobs: this many sealing loggers share the rate; 0: one logger");
  verb.OnRun([=]() -> Outcome {
    if (*follow == "client") {
      options->follow = SteadyReaders::kClientTails;
    } else if (*follow == "http") {
      options->follow = SteadyReaders::kHttpTails;
    } else if (*follow == "complete") {
      options->follow = SteadyReaders::kComplete;
    } else if (*follow) {
      return UsageError(InvalidArgument("--follow must be client, http, or complete"));
    }
    if (*beside) {
      const auto loads = ParseSideLoads(**beside);
      if (!loads.ok()) return UsageError(loads.status());
      options->beside = *loads;
    }
    if (const Status valid = CheckSteadyOptions(*options); !valid.ok()) return UsageError(valid);
    return run(*options);
  });
}

const VerbText kBenchScaleText = {
    .name = "scale",
    .group = "",
    .description = "Count the requests, bytes, and CPU time that a larger cluster needs",
    .examples =
        "  carillon bench scale --nodes 30\n"
        "  carillon bench scale --nodes 3 --buckets 900 --views 100 --tenants 1000\n\n"
        "Starts its own nodes on loopback. The first table shows what a node uses each second:\n"
        "idle, after a backfill, with the buckets, views, and alerts, and under the workload of\n"
        "`bench steady` at a low rate. The second shows what one request costs the whole cluster.\n"
        "Requests and bytes are those between nodes. Each row includes the background work.",
};

Status CheckScaleOptions(const ScaleOptions& options) {
  if (options.nodes < 1 || options.nodes > 100) return InvalidArgument("--nodes must be 1 to 100");
  if (options.seconds < 1 || options.seconds > 3600) {
    return InvalidArgument("--seconds must be between 1s and 1h");
  }
  if (options.buckets < 1) return InvalidArgument("--buckets must be at least 1");
  return OkStatus();
}

void AddBenchScale(Command* bench, const BenchRunner& run) {
  auto options = std::make_shared<ScaleOptions>();
  Command verb = bench->AddVerb(kBenchScaleText);
  verb.Value("--nodes", &options->nodes, "number of nodes");
  verb.TimeSpan("--seconds", &options->seconds, "how long each phase is measured");
  verb.Value("--buckets", &options->buckets, "number of quiet buckets, each with a day of events");
  verb.Value("--views", &options->views, "number of views on those buckets, and of alerts");
  verb.Value("--tenants", &options->tenants, "number of tenants");
  verb.Value("--dir", &options->directory, "directory for temporary data");
  verb.OnRun([=]() -> Outcome {
    if (const Status valid = CheckScaleOptions(*options); !valid.ok()) return UsageError(valid);
    return run(*options);
  });
}

const VerbText kBenchCopyText = {
    .name = "copy",
    .group = "",
    .description = "Measure replication, backup, and restore against a range read",
    .examples =
        "  carillon bench copy --bytes 2GB\n\n"
        "Starts two clusters of one node on loopback. The disk needs room for five times --bytes.\n"
        "The plain file shows how fast a bare program writes and syncs there. The link is the TCP\n"
        "payload to and from the source. The second table shows a pass that has nothing to copy.",
};

Status CheckCopyBenchOptions(const CopyBenchOptions& options) {
  if (options.chunk_bytes < 1 || options.chunk_bytes > BucketProperties().max_chunk_bytes) {
    return InvalidArgument("--size must be 1 to {}", BucketProperties().max_chunk_bytes);
  }
  if (options.bytes / options.chunk_bytes > 100'000'000) {
    return InvalidArgument("--bytes must be at most 100,000,000 times --size");
  }
  if (options.hours < 10 || options.hours > 100'000) {
    return InvalidArgument("--hours must be 10 to 100,000");
  }
  return OkStatus();
}

void AddBenchCopy(Command* bench, const BenchRunner& run) {
  auto options = std::make_shared<CopyBenchOptions>();
  Command verb = bench->AddVerb(kBenchCopyText);
  verb.Size("--bytes", &options->bytes, "total bytes of the chunks to copy");
  verb.Size("--size", &options->chunk_bytes, "bytes of one chunk");
  verb.Value("--hours", &options->hours,
             "hours of stored data in the larger measurement of a pass that has nothing to copy");
  verb.Flag("--drop-caches", &options->drop_caches,
            "empty the page cache of the machine before each measured copy; needs root");
  verb.Value("--touch-memory", &options->touch_gb,
             "GB of memory to touch before each measured copy, for virtual machines whose host "
             "allocates memory on first use");
  verb.Value("--dir", &options->directory, "directory for temporary data");
  verb.OnRun([=]() -> Outcome {
    if (const Status valid = CheckCopyBenchOptions(*options); !valid.ok()) return UsageError(valid);
    return run(*options);
  });
}

// Replaces this process, so that signals, output, and the exit code are those of carillon-bench.
Status ExecuteBenchProgram(std::vector<std::string> arguments) {
  const std::string program = ProgramDirectory() + "/carillon-bench";
  arguments.insert(arguments.begin(), kBenchCaller);
  std::vector<char*> argv;
  for (std::string& argument : arguments) argv.push_back(argument.data());
  argv.push_back(nullptr);
  ::execv(program.c_str(), argv.data());
  const char* const reason = std::strerror(errno);
  if (const auto notice = QuickBuildNotice()) PrintWarning(*notice);
  return FailedPrecondition(
      "cannot run {}: {}. Install the package carillon, or build the program with "
      "`cmake --build --preset release --target carillon-bench`",
      program, reason);
}

}  // namespace

void AddBenchCommands(CommandParser* parser, const BenchRunner& run) {
  auto options = std::make_shared<PartsBenchOptions>();
  Command verb = parser->root().AddVerb(kBenchText);
  verb.Value("--dir", &options->directory, "temporary data goes here: the disk to measure");
  verb.TimeSpan("--seconds", &options->seconds, "length of each measurement");
  verb.Choice(
      "--only", &options->only, {"all", "machine", "log", "rpc", "events", "many", "echo-server"},
      "run only this benchmark. many: a node with --chunks small chunks (not part of all);\n"
      "echo-server: run the plain echo server that rpc is compared with");
  verb.Value("--chunks", &options->chunks, "number of chunks that --only many stores");
  verb.Value("--load", &options->load,
             "internal: the encoded workload that a benchmark passes to its child process");
  AddBenchWorkloads(&verb, run);
  AddBenchQuery(&verb, run);
  AddBenchSteady(&verb, run);
  AddBenchScale(&verb, run);
  AddBenchCopy(&verb, run);
  verb.OnRun([=] { return run(*options); });
}

void AddBench(CommandParser* parser, Session* /*session*/) {
  AddBenchCommands(parser,
                   [=](const BenchRequest&) { return ExecuteBenchProgram(parser->arguments()); });
}

}  // namespace carillon
