#include <memory>

#include "base/text/json_writer.h"
#include "base/text/units.h"
#include "tools/carillon/bench/copy_bench.h"
#include "tools/carillon/output/table.h"
#include "tools/carillon/verbs/bench_verbs.h"

namespace carillon {
namespace {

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

std::string CopyBenchInJson(const CopyBenchResult& result) {
  JsonWriter json;
  json.BeginObject().Key("moves").BeginArray();
  for (const CopyBenchMove& move : result.moves) {
    json.BeginObject().Field("name", move.name).Key("mb_per_second").Decimal(move.mb_per_second);
    json.Key("of_range_read").Decimal(move.of_range_read);
    json.Key("cpu_seconds_per_gb").Decimal(move.cpu_seconds_per_gb);
    json.Key("peak_mb").Decimal(move.peak_mb);
    json.Key("link_per_value").Decimal(move.link_per_value).EndObject();
  }
  json.EndArray().Key("idle_passes").BeginArray();
  for (const CopyBenchIdlePass& pass : result.idle_passes) {
    json.BeginObject().Field("name", pass.name);
    json.Field("hours", pass.hours).Field("compared_hours", pass.compared_hours);
    json.Field("link_bytes", pass.link_bytes).Key("cpu_ms").Decimal(pass.cpu_ms).EndObject();
  }
  return json.EndArray().EndObject().Take() + "\n";
}

std::string CopyBenchInTables(const CopyBenchResult& result) {
  Table moves({{"move"},
               {"MB/s", kRight},
               {"of range read", kRight},
               {"CPU s/GB", kRight},
               {"peak MB", kRight},
               {"link/values", kRight}});
  for (const CopyBenchMove& move : result.moves) {
    moves.Add({move.name, fmt::format("{:.0f}", move.mb_per_second),
               fmt::format("{:.2f}", move.of_range_read),
               fmt::format("{:.2f}", move.cpu_seconds_per_gb), fmt::format("{:.0f}", move.peak_mb),
               fmt::format("{:.4f}", move.link_per_value)});
  }
  Table passes({{"idle pass"},
                {"hours", kRight},
                {"compared", kRight},
                {"link bytes", kRight},
                {"CPU ms", kRight}});
  for (const CopyBenchIdlePass& pass : result.idle_passes) {
    passes.Add({pass.name, FormatCount(pass.hours), FormatCount(pass.compared_hours),
                FormatCount(pass.link_bytes), fmt::format("{:.1f}", pass.cpu_ms)});
  }
  return moves.Render() + "\n" + passes.Render();
}

}  // namespace

void AddBenchCopy(Command* bench, Session* session) {
  auto options = std::make_shared<CopyBenchOptions>();
  Command verb = bench->AddVerb(kBenchCopyText);
  verb.Size("--bytes", &options->bytes, "bytes of all values");
  verb.Size("--size", &options->chunk_bytes, "bytes of one value");
  verb.Value("--hours", &options->hours, "stored hours of the larger idle pass");
  verb.Flag("--drop-caches", &options->drop_caches,
            "empty the page cache of the machine before each move: as root");
  verb.Value("--touch-memory", &options->touch_gb,
             "GB to write to before each move: where a host hands out memory late");
  verb.Value("--dir", &options->directory, "directory for temporary data");
  verb.OnRun([=]() -> Outcome {
    if (const Status valid = CheckCopyBenchOptions(*options); !valid.ok()) return UsageError(valid);
    ASSIGN_OR_RETURN(const CopyBenchResult result, RunCopyBench(*options));
    return session->out().Write(session->json() ? CopyBenchInJson(result)
                                                : CopyBenchInTables(result));
  });
}

}  // namespace carillon
