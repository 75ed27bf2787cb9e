// carillon backup status, verify, prune, and forget. Only the last one needs the cluster.
#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "base/text/json_writer.h"
#include "base/text/units.h"
#include "client/admin/catalog.h"
#include "feed/services/backup/gaps.h"
#include "feed/services/backup/prune.h"
#include "tools/carillon/output/table.h"
#include "tools/carillon/verbs/backup_support.h"
#include "tools/load/time_text.h"

namespace carillon {
namespace {

const VerbText kBackupStatusText = {
    .name = "status",
    .group = "",
    .description = "Show what a backup holds, and how current it is",
    .examples =
        "Lists the files, and reads only the saved buckets. If the backup's cluster answers, it\n"
        "also shows the last report of the service, and exits with 3 if that is a problem.\n\n"
        "  carillon backup status s3://safe/cluster1",
};
const VerbText kBackupVerifyText = {
    .name = "verify",
    .group = "",
    .description = "Check that no file of a backup is missing or damaged",
    .examples =
        "Reads all catalogs, and compares the sizes of the packs. Names each damaged or missing\n"
        "file, and then exits with 1. It exits with 3 if the backup has a gap. It needs no\n"
        "cluster.\n\n"
        "  carillon backup verify s3://safe/cluster1 --read",
};
const VerbText kBackupPruneText = {
    .name = "prune",
    .group = "",
    .description = "Remove old and deleted events from a backup",
    .examples =
        "The service drops only deleted events. This command may run beside it, and needs\n"
        "no cluster. It keeps every hour that its bucket's ttl keeps, whatever --keep says.\n\n"
        "  carillon backup prune s3://safe/cluster1 --keep 400d --keep-deleted 7d",
};
const VerbText kBackupForgetText = {
    .name = "forget",
    .group = "",
    .description = "Make the cluster stop watching a backup that has ended",
    .examples =
        "The files stay. If they are gone, the next backup may begin anew in the destination.\n"
        "Give the same --bucket as the backup had.\n\n"
        "  carillon backup forget s3://safe/cluster1",
};

struct BackupUpkeepOptions {
  std::string destination;
  std::string bucket;  // empty: all
  bool read = false;
  std::string keep = "forever";
  std::uint64_t keep_deleted = backup::PruneRules().keep_deleted;
  std::uint64_t keep_unfinished = backup::PruneRules().keep_unfinished;
  bool damaged = false;
  bool close_gaps = false;
  bool dry_run = false;
};

// What the lists show of one bucket.
struct SavedFiles {
  backup::SavedBucket bucket;
  std::uint64_t hours = 0;
  EpochRange range = {};
  std::uint64_t pack_bytes = 0;
  std::uint64_t last_written = 0;
};

StatusOr<std::vector<SavedFiles>> ListSavedFiles(backup::Repository* repository,
                                                 const std::vector<backup::SavedBucket>& buckets) {
  std::vector<SavedFiles> all;
  for (const backup::SavedBucket& bucket : buckets) {
    ASSIGN_OR_RETURN(const auto hours, repository->ListHours(bucket.life));
    if (hours.empty()) continue;
    SavedFiles& files =
        all.emplace_back(SavedFiles{.bucket = bucket,
                                    .hours = hours.size(),
                                    .range = {EpochsOfHour(hours.begin()->first).first,
                                              EpochsOfHour(hours.rbegin()->first).limit}});
    for (const auto& [hour, set] : hours) {
      for (const backup::FileId& id : set.files) {
        files.last_written = std::max(files.last_written, id.time);
      }
    }
    RETURN_IF_ERROR(repository->ForEachFile(
        DirectoryOf(backup::kPacksRoot, bucket.life),
        [&](const backup::ParsedName&, std::uint64_t bytes) { files.pack_bytes += bytes; }));
  }
  return all;
}

// None if the cluster is another one, or does not answer.
std::vector<v1::Copy> ReportsOfBackup(Session* session, const std::string& place,
                                      const Uuid& cluster) {
  const auto is_of_cluster = [&](const std::string& endpoint) {
    const auto admin = session->AdminOf(endpoint);
    const StatusOr<ClusterView> view = admin.ok() ? (*admin)->View() : admin.status();
    return view.ok() && view->state->cluster == cluster;
  };
  if (std::ranges::none_of(*ParseEndpoints(session->options.endpoint), is_of_cluster)) return {};
  const StatusOr<Catalog*> catalog = session->catalog();
  if (!catalog.ok()) return {};
  std::vector<v1::Copy> copies = (*catalog)->ListCopies().value_or(std::vector<v1::Copy>());
  std::erase_if(copies,
                [&](const v1::Copy& one) { return one.kind() != "backup" || one.peer() != place; });
  return copies;
}

std::string BackupStatusJson(const Uuid& cluster, const backup::SavedState& state,
                             const std::vector<SavedFiles>& all,
                             const std::vector<v1::Copy>& reports) {
  JsonWriter json;
  json.BeginObject().Field("cluster", ToString(cluster));
  json.Key("has_accounts").Bool(state.accounts.has_value()).Key("buckets").BeginArray();
  for (const SavedFiles& files : all) {
    json.BeginObject().Field("name", files.bucket.life.name).Field("hours", files.hours);
    json.Field("from", files.range.first.value()).Field("to", files.range.limit.value());
    json.Field("stored_bytes", files.pack_bytes).Field("last_written", files.last_written);
    json.Field("removed_at", files.bucket.removed_at).EndObject();
  }
  json.EndArray().Key("reports").BeginArray();
  for (const v1::Copy& report : reports) {
    json.BeginObject().Field("bucket", report.bucket()).Field("state", report.state());
    json.Field("current_at", report.current_at()).Field("trouble", report.trouble());
    json.Key("losses").BeginArray();
    for (const std::string& loss : report.losses()) json.Text(loss);
    json.EndArray().EndObject();
  }
  return json.EndArray().EndObject().Take() + "\n";
}

std::string BackupStatusText(const Uuid& cluster, const backup::SavedState& state,
                             const std::vector<SavedFiles>& all,
                             const std::vector<v1::Copy>& reports) {
  Table table(
      {{"bucket"}, {"from"}, {"to"}, {"hours", kRight}, {"stored", kRight}, {"last written"}});
  std::string notes;
  for (const SavedFiles& files : all) {
    const backup::SavedBucket& bucket = files.bucket;
    table.Add({bucket.life.name + (bucket.removed_at == 0 ? "" : " (removed)"),
               FormatTime(files.range.first), FormatTime(files.range.limit),
               FormatCount(files.hours), FormatBytes(files.pack_bytes),
               FormatTime(Epoch(files.last_written))});
    if (bucket.removed_at == 0) continue;
    notes += fmt::format("the removed bucket {} needs an --as-of before {}\n", bucket.life.name,
                         FormatTime(Epoch(bucket.removed_at)));
  }
  for (const v1::Copy& report : reports) {
    notes +=
        fmt::format("service{}: {}; last whole pass: {}{}\n",
                    report.bucket().empty() ? "" : " of bucket " + report.bucket(), report.state(),
                    report.current_at() == 0 ? "none" : FormatTime(Epoch(report.current_at())),
                    report.trouble().empty() ? "" : "; " + report.trouble());
    for (const std::string& loss : report.losses()) notes += loss + "\n";
  }
  if (reports.empty()) notes += "service: no report from the cluster\n";
  return fmt::format("backup of cluster {}, {} users and tenants\n{}{}", cluster,
                     state.accounts ? "with" : "without",
                     all.empty() ? "no events\n" : table.Render(), notes);
}

// Prints a warning for each unfinished bucket and each gap. Returns whether there is a gap.
StatusOr<bool> WarnOfGaps(backup::Repository* repository,
                          const std::vector<backup::SavedBucket>& buckets) {
  bool has_gap = false;
  for (const backup::SavedBucket& bucket : buckets) {
    if (bucket.removed_at != 0) continue;
    ASSIGN_OR_RETURN(const std::string warning, DescribeUnfinishedPass(repository, bucket.life));
    if (!warning.empty()) PrintWarning(warning);
    ASSIGN_OR_RETURN(const backup::FoundGaps found, ReadGaps(repository, bucket.life));
    for (const std::string& gap : found.gaps.Describe(bucket.life.name, kEveryEpoch)) {
      PrintWarning(fmt::format("{}; {}", gap, backup::kAdviceOnGaps));
      has_gap = true;
    }
  }
  return has_gap;
}

Outcome RunBackupStatus(Session* session, backup::Repository* repository,
                        const BackupUpkeepOptions& options) {
  ASSIGN_OR_RETURN(const Uuid cluster, repository->ReadIdentity());
  ASSIGN_OR_RETURN(const auto found, repository->FindState());
  const backup::SavedState state = found ? found->second : backup::SavedState();
  ASSIGN_OR_RETURN(const auto buckets, state.BucketsWithEvents(options.bucket));
  ASSIGN_OR_RETURN(const std::vector<SavedFiles> all, ListSavedFiles(repository, buckets));
  ASSIGN_OR_RETURN(const bool has_gap, WarnOfGaps(repository, buckets));
  const std::vector<v1::Copy> reports = ReportsOfBackup(session, repository->place(), cluster);
  RETURN_IF_ERROR(session->out().Write(
      (session->json() ? BackupStatusJson : BackupStatusText)(cluster, state, all, reports)));
  const bool is_well = std::ranges::all_of(reports, [](const v1::Copy& report) {
    return report.state() == "ok" || report.state() == "starting";
  });
  return is_well && !has_gap ? ExitCode::kDone : ExitCode::kPartial;
}

void AddDamageJson(const std::vector<backup::Damage>& damage, JsonWriter* json) {
  json->Key("damage").BeginArray();
  for (const backup::Damage& one : damage) {
    json->BeginObject().Field("file", one.file).Field("reason", one.reason).EndObject();
  }
  json->EndArray();
}

Outcome RunBackupVerify(Session* session, backup::Repository* repository,
                        const BackupUpkeepOptions& options) {
  auto meter = std::make_unique<ByteMeter>("verifying");
  ASSIGN_OR_RETURN(const backup::Verified verified,
                   Verify(repository, options.bucket, options.read, meter->AsProgress()));
  meter.reset();
  ASSIGN_OR_RETURN(const bool has_gap, WarnOfGaps(repository, verified.buckets));
  std::string text;
  if (session->json()) {
    JsonWriter json;
    json.BeginObject().Field("hours", verified.hours).Field("packs", verified.packs);
    json.Field("chunks", verified.chunks).Field("events", verified.events);
    AddDamageJson(verified.damage, &json.Field("stored_bytes", verified.value_bytes));
    text = json.EndObject().Take() + "\n";
  } else {
    for (const backup::Damage& damage : verified.damage) text += ToString(damage) + "\n";
    text += fmt::format("{} {} in {} of {}, {}\n", options.read ? "read" : "found",
                        Counted(verified.events, "event"), Counted(verified.packs, "pack"),
                        Counted(verified.hours, "hour"), FormatBytes(verified.value_bytes));
  }
  RETURN_IF_ERROR(session->out().Write(text));
  if (verified.damage.empty()) return has_gap ? ExitCode::kPartial : ExitCode::kDone;
  return DataLoss(
      "{} damaged or missing. After carillon backup prune --damaged, the next pass saves again "
      "what the cluster still has",
      Counted(verified.damage.size(), "file"));
}

std::string SummaryOfPrune(const Session& session, const backup::Pruned& pruned, bool is_dry_run) {
  const backup::DroppedValues& dropped = pruned.dropped;
  if (session.json()) {
    JsonWriter json;
    json.BeginObject().Field("expired_hours", pruned.expired_hours);
    json.Field("rewritten_hours", pruned.rewritten_hours);
    json.Field("deleted_chunks", dropped.deleted_chunks).Field("lost_events", dropped.lost_events);
    json.Field("removed_files", pruned.removed_files).Field("removed_bytes", pruned.removed_bytes);
    AddDamageJson(pruned.damage, &json.Field("written_bytes", pruned.written_bytes));
    return json.EndObject().Take() + "\n";
  }
  std::string text = fmt::format(
      "{} {} and {}: {}, {}; wrote {}\n", is_dry_run ? "would remove" : "removed",
      Counted(pruned.expired_hours, "hour"), Counted(dropped.deleted_chunks, "deleted chunk"),
      Counted(pruned.removed_files, "file"), FormatBytes(pruned.removed_bytes),
      FormatBytes(pruned.written_bytes));
  if (dropped.lost_chunks == 0) return text;
  return text + fmt::format("{} in damaged packs\n", Counted(dropped.lost_events, "event"));
}

Outcome RunBackupPrune(Session* session, backup::Repository* repository,
                       const BackupUpkeepOptions& options) {
  const StatusOr<std::uint64_t> keep = ParseTtl(options.keep);
  if (!keep.ok()) return UsageError(Annotate(keep.status(), "--keep"));
  auto meter = std::make_unique<ByteMeter>("pruning");
  ASSIGN_OR_RETURN(const backup::Pruned pruned,
                   Prune(repository, {.rules = {.now = repository->Now(),
                                                .keep = *keep,
                                                .keep_deleted = options.keep_deleted,
                                                .keep_unfinished = options.keep_unfinished},
                                      .only_bucket = options.bucket,
                                      .drops_damage = options.damaged,
                                      .closes_gaps = options.close_gaps,
                                      .is_dry_run = options.dry_run,
                                      .progress = meter->AsProgress()}));
  meter.reset();
  RETURN_IF_ERROR(session->out().Write(SummaryOfPrune(*session, pruned, options.dry_run)));
  PrintDamage(pruned.damage);
  if (pruned.keeps_versions) PrintWarning(kKeptVersionsWarning);
  if (!pruned.refusal.ok()) {
    PrintWarning("the destination refuses to remove files: " + Explain(pruned.refusal));
    return ExitCode::kPartial;
  }
  if (pruned.damage.empty() || options.damaged) return ExitCode::kDone;
  PrintWarning(
      "the hours of the backup that have damaged or missing files were not pruned: see --damaged");
  return ExitCode::kPartial;
}

}  // namespace

void AddBackupUpkeep(Command* backup, const CommandParser* parser, Session* session) {
  using Run = Outcome (*)(Session*, backup::Repository*, const BackupUpkeepOptions&);
  auto options = std::make_shared<BackupUpkeepOptions>();
  const auto add = [&](const VerbText& text, Run run) {
    Command verb = backup->AddVerb(text);
    verb.Positional("DEST", &options->destination, kBackupDestinationHelp);
    verb.OnRun([=]() -> Outcome {
      if (parser->IsGiven("--bucket")) options->bucket = session->options.bucket;
      const StatusOr<OpenedBackup> opened = OpenBackup(*session, options->destination);
      if (!opened.ok()) return OutcomeOfRequest(opened.status());
      return run(session, opened->repository.get(), *options);
    });
    return verb;
  };
  add(kBackupStatusText, RunBackupStatus);
  add(kBackupVerifyText, RunBackupVerify)
      .Flag("--read", &options->read, "also read every value, and check its CRC");

  Command prune = add(kBackupPruneText, RunBackupPrune);
  prune.Value("--keep", &options->keep,
              "remove the hours of events that are older than this, such as 400d");
  prune.TimeSpan("--keep-deleted", &options->keep_deleted,
                 "how long a deletion can be undone: 7d; then its events are erased");
  prune.TimeSpan("--keep-unfinished", &options->keep_unfinished,
                 "how long to keep the data files (packs) of an interrupted backup run: 1d; give "
                 "less only while no backup runs");
  prune.Flag("--damaged", &options->damaged,
             "read the whole backup, and drop the data that is damaged or missing");
  prune.Flag("--close-gaps", &options->close_gaps,
             "accept that the backup lacks the events that it has missed");
  prune.Flag("--dry-run", &options->dry_run, "only count what would be removed");

  Command forget = backup->AddVerb(kBackupForgetText);
  forget.Positional("DEST", &options->destination, kBackupDestinationHelp);
  forget.OnRun([=]() -> Outcome {
    ASSIGN_OR_USAGE(const auto destination, Destination::Open(options->destination));
    ASSIGN_OR_RETURN(Catalog* const catalog, session->catalog());
    const std::string bucket = parser->IsGiven("--bucket") ? session->options.bucket : "";
    RETURN_IF_ERROR(catalog->RemoveCopy(BackupReportName(destination->place(), bucket)));
    return session->out().Write(fmt::format("forgot the backup to {}\n", destination->place()));
  });
}

}  // namespace carillon
