#include <memory>

#include "base/text/json_writer.h"
#include "tools/carillon/bench/steady_bench.h"
#include "tools/carillon/output/table.h"
#include "tools/carillon/verbs/bench_verbs.h"

namespace carillon {
namespace {

const VerbText kBenchSteadyText = {
    .name = "steady",
    .group = "",
    .description = "Run a logger, readers, and followers at once on an old store that expires",
    .examples =
        "  carillon bench steady --tls --seconds 10m\n"
        "  carillon bench steady --local 1 --chunks 20000000 --seconds 30\n\n"
        "Starts its own nodes on loopback, and gives them a history of 200 chunks a second.\n"
        "A logger then writes 200 chunks at the end of each second, while old segments expire.\n"
        "Each reader reads every new second and an older one. A dashboard, a view, and a consumer\n"
        "group run beside them. Times of puts, commits, and new seconds count from the second's\n"
        "end. The disk needs room for --rate times --seconds on each node.",
};

Status CheckSteadyOptions(const SteadyOptions& options) {
  if (options.nodes < 1 || options.nodes > 3) return InvalidArgument("--local must be 1, 2, or 3");
  if (options.seconds < 1 || options.seconds > 86400) {
    return InvalidArgument("--seconds must be between 1s and 1d");
  }
  if (options.bytes_per_second < 1000 || options.bytes_per_second > 1'000'000'000) {
    return InvalidArgument("--rate must be between 1k and 1G");
  }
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

std::string SteadyInJson(const std::vector<SteadyFigure>& figures) {
  JsonWriter json;
  json.BeginObject();
  for (const SteadyFigure& one : figures) json.Key(one.key).Decimal(one.value);
  json.EndObject();
  return json.Take() + "\n";
}

std::string SteadyInTable(const std::vector<SteadyFigure>& figures) {
  Table table({{"figure"}, {"value", kRight}});
  for (const SteadyFigure& one : figures) {
    table.Add({one.text, fmt::format("{:.{}f}", one.value, one.decimals)});
  }
  return table.Render();
}

}  // namespace

void AddBenchSteady(Command* bench, Session* session) {
  auto options = std::make_shared<SteadyOptions>();
  Command verb = bench->AddVerb(kBenchSteadyText);
  verb.TimeSpan("--seconds", &options->seconds, "how long the workload runs");
  verb.Size("--rate", &options->bytes_per_second, "bytes that the logger writes each second");
  verb.Value("--readers", &options->readers, "number of readers; each reads twice the rate");
  verb.Flag("--tls", &options->tls, "encrypt all connections");
  verb.Value("--local", &options->nodes, "number of nodes, 1 to 3; each has all data");
  verb.Value("--chunks", &options->chunks, "chunks of the history; an hour has 720,000");
  verb.TimeSpan("--expire-every", &options->expire_every_seconds,
                "how often a segment expires on each node");
  verb.Size("--segment-size", &options->segment_bytes, "size of the segments that expire");
  verb.Value("--dir", &options->directory, "directory for temporary data");
  verb.OnRun([=]() -> Outcome {
    if (const Status valid = CheckSteadyOptions(*options); !valid.ok()) return UsageError(valid);
    const bool terminal = IsTerminal(2);
    const auto progress = [terminal](std::string_view text) {
      if (terminal) fmt::print(stderr, "\r\033[K{}", text);
    };
    const auto figures = RunSteadyBench(*options, progress);
    progress("");
    RETURN_IF_ERROR(figures.status());
    return session->out().Write(session->json() ? SteadyInJson(*figures) : SteadyInTable(*figures));
  });
}

}  // namespace carillon
