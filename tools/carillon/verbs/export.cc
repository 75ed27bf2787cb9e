#include <algorithm>
#include <cstdio>
#include <memory>
#include <mutex>
#include <set>
#include <thread>

#include <fmt/ranges.h>

#include "base/backoff.h"
#include "base/hash.h"
#include "base/moment.h"
#include "base/units.h"
#include "client/catalog.h"
#include "feed/groups/group_message.h"
#include "tools/carillon/exporter.h"
#include "tools/carillon/input/time_argument.h"
#include "tools/carillon/stop_signal.h"
#include "tools/carillon/verbs/type_hint.h"
#include "tools/carillon/verbs/verbs.h"

namespace carillon {
namespace {

constexpr std::uint64_t kFileBytes = 32 << 20;  // of chunks

const VerbText kExportText = {
    .name = "export",
    .group = kForDashboards,
    .description = "Write events as files, to a directory or to S3",
    .examples =
        "Exports a range once, or with --every runs as a service until Ctrl-C. Run it on\n"
        "several hosts to share the work. Each event is in exactly one file, even if members\n"
        "are killed.\n\n"
        "Files are compressed NDJSON, named by their time, with a manifest for each window.\n"
        "Late events go into separate files. Export a range again to add late events and to\n"
        "remove deleted events; nothing else changes.\n\n"
        "S3 settings come from ~/.aws or the environment, as with Amazon's tools:\n"
        "AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION, AWS_ENDPOINT_URL.\n\n"
        "  carillon export /data/events --from yesterday --to today\n"
        "  carillon export s3://warehouse/logs --type web,api --every 10m",
};

struct ExportOptions {
  std::string destination;
  std::string types;
  std::string from;
  std::string to;
  std::string every;
  std::string packing = "zstd";
  std::uint64_t parallel = 2;
};

struct Plan {
  Group group;
  bool once = true;
  EpochRange range;  // of once
  EventFile::Compression packing = EventFile::Compression::kZstd;
};

std::set<std::string> NamesIn(std::string_view types) {
  std::set<std::string> names;
  while (!types.empty()) {
    const std::size_t end = std::min(types.find(','), types.size());
    names.emplace(types.substr(0, end));
    types.remove_prefix(std::min(end + 1, types.size()));
  }
  return names;
}

StatusOr<Plan> MakeExportPlan(const Session& session, const ExportOptions& options,
                              const std::string& place) {
  constexpr char kUsual[] = "10m";
  Plan plan;
  const Epoch now = Now();
  plan.once = !options.to.empty() || options.every.empty();
  if (plan.once && options.from.empty()) {
    return InvalidArgument("use --from -1d for a range, or --every 10m for a service");
  }
  Epoch first = now;
  if (!options.from.empty()) {
    ASSIGN_OR_RETURN(first, ParseMoment("--from", options.from, now));
  }
  Epoch limit = now;
  if (!options.to.empty()) {
    ASSIGN_OR_RETURN(limit, ParseMoment("--to", options.to, now, Edge::kLimit));
  }
  plan.range = {.first = first, .limit = std::min(limit, now)};
  if (plan.once && plan.range.first >= plan.range.limit) {
    return InvalidArgument("--from must be before --to");
  }
  ASSIGN_OR_RETURN(const double window,
                   ParseSecondsArgument("--every", options.every.empty() ? kUsual : options.every));
  if (options.packing == "gzip") plan.packing = EventFile::Compression::kGzip;
  // In order, and each once: the same types are the same export.
  const std::string types = fmt::format("{}", fmt::join(NamesIn(options.types), ","));
  const std::string all =
      fmt::format("{} {} {} {} {}", place, session.options.bucket, types, window, options.packing);
  plan.group = {.name = fmt::format("export-{:016x}", Hash64(all)),
                .bucket = session.options.bucket,
                .types = types,
                .generation = now.value(),
                .since = plan.once ? Group::kNever : first.value(),
                .window = static_cast<std::uint64_t>(window),
                .batch_bytes = kFileBytes,
                .files = true,
                .purpose = place};
  RETURN_IF_ERROR(Validate(plan.group));
  return plan;
}

// Threads that make files until all is done, or somebody stops them.
class ExportRun {
 public:
  ExportRun(Session* session, Client* client, const Plan& plan, Destination* destination)
      : session_(session),
        plan_(plan),
        destination_(destination),
        member_(client, plan.group.name, MemberName()),
        exporter_(client, plan.group, plan.packing, destination, &member_, &counts_) {}

  Status Run(Catalog* catalog, std::uint64_t parallel) {
    StopSignal stop;
    std::vector<std::thread> threads;
    for (std::uint64_t i = 0; i < parallel; ++i) threads.emplace_back([this] { Work(); });
    while (!ending_ && !stop.WaitUntil(SystemClock().Now() + std::chrono::seconds(1))) {
      if (IsTerminal(2)) Draw();
      if (!plan_.once) continue;
      // The ring takes the range out when all its files are there.
      const StatusOr<v1::Group> group = catalog->FindGroup(plan_.group.name);
      if (group.status().code() == StatusCode::kNotFound) {
        Fail(Aborted("group {} was removed during the export", plan_.group.name));
      } else if (!group.ok() || !group->ranges().empty()) {
        continue;
      }
      break;
    }
    is_stopped_ = stop.IsRaised();
    ending_ = true;
    if (is_stopped_) destination_->Stop();
    for (std::thread& thread : threads) thread.join();
    if (IsTerminal(2)) std::fputs("\r\033[K", stderr);
    const std::lock_guard lock(mutex_);
    if (is_cut_off())
      PrintError("stopped before all events were written; run the same command to continue");
    return failure_;
  }

  std::string Summary() const {
    return fmt::format("wrote {} in {}, {}{}\n", Counted(counts_.events, "event"),
                       Counted(counts_.files, "file"), FormatBytes(counts_.bytes),
                       counts_.damaged == 0 ? ""
                                            : fmt::format("; skipped {} as damaged",
                                                          Counted(counts_.damaged, "chunk")));
  }
  // Some of the range is not there.
  bool is_partial() const { return counts_.damaged > 0 || is_cut_off(); }
  bool has_written() const { return counts_.files > 0; }

 private:
  bool is_cut_off() const { return is_stopped_ && plan_.once && failure_.ok(); }

  void Fail(const Status& status) {
    const std::lock_guard lock(mutex_);
    failure_ = status;
    ending_ = true;
  }

  void Work() {
    constexpr auto kFirst = std::chrono::milliseconds(250);
    constexpr auto kLongest = std::chrono::seconds(30);
    std::uint64_t failures = 0;  // in a row
    while (!ending_) {
      const StatusOr<bool> made = exporter_.ExportOne();
      if (made.ok()) {
        failures = 0;
        if (*made) member_.SetTrouble("");
        continue;
      }
      Tell(made.status());
      const Instant until = SystemClock().Now() + BackoffAfter(++failures, kFirst, kLongest);
      while (!ending_ && SystemClock().Now() < until) std::this_thread::sleep_for(kFirst);
    }
  }

  // What will not be better ends it, unless it is a service that has worked.
  void Tell(const Status& status) {
    const std::lock_guard lock(mutex_);
    const bool is_passing = status.code() == StatusCode::kUnavailable ||
                            status.code() == StatusCode::kDeadlineExceeded ||
                            status.code() == StatusCode::kAborted ||
                            status.code() == StatusCode::kResourceExhausted;
    if (ending_) return;
    if (!is_passing && (plan_.once || counts_.files == 0)) {
      failure_ = status;
      ending_ = true;
      return;
    }
    const std::string trouble = session_->ExplainFailure(status);
    member_.SetTrouble(trouble);
    if (trouble != told_) PrintError(trouble + "; trying again");
    told_ = trouble;
  }

  void Draw() const {
    std::fprintf(stderr, "\r\033[K%s in %s, %s", Counted(counts_.events, "event").c_str(),
                 Counted(counts_.files, "file").c_str(), FormatBytes(counts_.bytes).c_str());
    std::fflush(stderr);
  }

  Session* const session_;
  const Plan plan_;
  Destination* const destination_;
  ExportCounts counts_;
  GroupMember member_;
  Exporter exporter_;
  std::atomic<bool> ending_{false};
  bool is_stopped_ = false;
  std::mutex mutex_;
  Status failure_;
  std::string told_;
};

Outcome RunExport(Session* session, const ExportOptions& options) {
  ASSIGN_OR_USAGE(const auto destination, Destination::Open(options.destination));
  ASSIGN_OR_USAGE(const Plan plan, MakeExportPlan(*session, options, destination->place()));
  session->BePatient();
  ASSIGN_OR_RETURN(Client* const client, session->client());
  ASSIGN_OR_RETURN(Catalog* const catalog, session->catalog());
  v1::Group wanted;
  WriteGroupMessage(plan.group, &wanted);
  ASSIGN_OR_RETURN(
      const v1::OpenExportResponse opened,
      catalog->OpenExport(wanted, plan.once ? std::optional(plan.range) : std::nullopt));
  if (opened.created()) GiveTypeHints(client, plan.group.bucket, plan.group.types);
  constexpr std::uint64_t kMaxParallel = 64;
  std::string summary;
  bool is_partial = false;
  bool has_written = false;
  Status status;
  {
    ExportRun run(session, client, plan, destination.get());
    status = run.Run(catalog, std::clamp<std::uint64_t>(options.parallel, 1, kMaxParallel));
    summary = run.Summary();
    is_partial = run.is_partial();
    has_written = run.has_written();
  }
  if (!status.ok() && opened.created() && !has_written) {  // a mistake leaves nothing behind
    (void)catalog->RemoveGroup(plan.group.name);           // best effort
  }
  RETURN_IF_ERROR(status);
  RETURN_IF_ERROR(session->out().Write(summary));
  return is_partial ? ExitCode::kPartial : ExitCode::kDone;
}

}  // namespace

void AddExport(CommandParser* parser, Session* session) {
  auto options = std::make_shared<ExportOptions>();
  Command verb = parser->root().AddVerb(kExportText);
  verb.Positional("DEST", &options->destination, "s3://BUCKET/PREFIX, or a directory",
                  Names::kOther);
  verb.Value("--from", &options->from, "first second: -1d, yesterday");
  verb.Value("--to", &options->to, "end of a range (now)");
  verb.Value("--every", &options->every,
             "time window of a file (10m); without --to, run as a service");
  verb.Value("--type", &options->types, "only these types: web,api");
  verb.Choice("--packing", &options->packing, {"zstd", "gzip"}, "how files are compressed (zstd)");
  verb.Value("--parallel", &options->parallel, "number of files to write in parallel (2)");
  verb.OnRun([=] { return RunExport(session, *options); });
}

}  // namespace carillon
