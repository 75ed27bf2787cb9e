#include <sys/stat.h>

#include <algorithm>
#include <cstdio>
#include <memory>
#include <set>
#include <thread>

#include "base/contains.h"
#include "base/model/event_name.h"
#include "base/process/resource_limits.h"
#include "base/random.h"
#include "base/text/json_writer.h"
#include "base/text/units.h"
#include "feed/services/history/backup_erasure.h"
#include "feed/services/history/destination_survey.h"
#include "feed/services/history/erasure_turn.h"
#include "feed/services/history/export_erasure.h"
#include "query/parser/log_definitions.h"
#include "tools/carillon/output/table.h"
#include "tools/carillon/verbs/backup_support.h"
#include "tools/carillon/verbs/verbs.h"
#include "tools/load/time_text.h"

namespace carillon {
namespace {

const VerbText kEraseText = {
    .name = "erase",
    .group = kForAdmins,
    .description = "Permanently erase events from backups and exports",
    .examples =
        "Rewrites the files of one bucket without the events that meet a condition, also those\n"
        "that have expired in the cluster. It shows the matches and asks for confirmation; "
        "scripts\n"
        "need --yes. If it is interrupted, run it again. Exit code 3: some files may still have\n"
        "matches.\n\n"
        "It needs no cluster, and changes none. Run carillon delete with the same condition "
        "first,\n"
        "or a backup or export can write the events again.\n\n"
        "  carillon erase s3://safe/cluster1 s3://lake/shop --where \"visitor = 'u12345'\"",
};

struct EraseOptions {
  std::vector<std::string> destinations;
  std::string where;
  std::uint64_t parallel = 0;  // 0: one for each core
  bool dictionaries = false;
  bool dry_run = false;
  bool yes = false;
};

struct ErasureTarget {
  OpenedBackup opened;
  bool is_backup = false;
  std::vector<ErasurePart> parts = {};
  ErasureTally found = {};
  std::uint64_t erased = 0;
  std::vector<std::string> versioned = {};  // prefixes under which old versions stay

  const std::string& place() const { return opened.destination->place(); }
};

// The backup at `prefix` below the destination `text`. NOT_FOUND: it lacks the bucket.
StatusOr<ErasureTarget> OpenBackupTarget(const Session& session, std::string_view text,
                                         const std::string& prefix, const BackupErasure& erasure) {
  while (!prefix.empty() && text.ends_with('/')) text.remove_suffix(1);
  ASSIGN_OR_RETURN(
      OpenedBackup opened,
      OpenRepository(session, fmt::format("{}{}{}", text, prefix.empty() ? "" : "/", prefix)));
  RETURN_IF_ERROR(opened.repository->ReadIdentity().status());
  ASSIGN_OR_RETURN(std::vector<ErasurePart> parts, PartsOfBackup(opened.repository.get(), erasure));
  return ErasureTarget{.opened = std::move(opened), .is_backup = true, .parts = std::move(parts)};
}

// Adds a target for each backup at or below the destination `text`, and one for all exported files.
// What cannot be examined becomes a failure of the last target.
Status AddErasureTargets(const Session& session, const std::string& text,
                         const ErasureCondition& condition, bool dictionaries,
                         std::vector<ErasureTarget>* targets) {
  const std::string& bucket = session.options.bucket;
  ASSIGN_OR_RETURN(OpenedBackup opened, OpenRepository(session, text));
  Destination* const destination = opened.destination.get();
  const std::string place = destination->place();
  const Status identity = opened.repository->ReadIdentity().status();
  if (identity.code() != StatusCode::kNotFound) RETURN_IF_ERROR(identity);
  ASSIGN_OR_RETURN(DestinationSurvey survey, SurveyDestination(destination, bucket));
  if (identity.ok()) survey.backups.try_emplace("", false);
  const std::size_t before = targets->size();
  Status lacking = NotFound("{} has no backup, and no exported files of bucket {}", place, bucket);
  for (const auto& [prefix, has_packs] : survey.backups) {
    StatusOr<ErasureTarget> target =
        OpenBackupTarget(session, text, prefix,
                         {bucket, condition.range, dictionaries, condition.where, condition.now});
    if (target.ok()) {
      targets->push_back(*std::move(target));
    } else if (target.status().code() == StatusCode::kNotFound && !has_packs) {
      lacking = target.status();
    } else if (prefix.empty() && identity.ok()) {
      return target.status();
    } else {
      survey.skipped.push_back(fmt::format("the backup {}: {}", prefix, Message(target.status())));
    }
  }
  if (targets->size() == before && survey.exported.empty() && survey.skipped.empty())
    return lacking;
  if (!survey.foreign.empty()) {
    PrintWarning(fmt::format("{}: did not examine {} of other programs, such as {}", place,
                             Counted(survey.foreign.size(), "file"), survey.foreign.front()));
  }
  const bool is_one_backup = targets->size() > before && targets->back().place() == place;
  if (!survey.exported.empty() || (!survey.skipped.empty() && !is_one_backup)) {
    ASSIGN_OR_RETURN(std::vector<ErasurePart> parts,
                     PartsOfExport(destination, survey.exported, condition));
    targets->push_back({.opened = std::move(opened), .parts = std::move(parts)});
  }
  targets->back().found.failures = std::move(survey.skipped);
  return OkStatus();
}

// Without `turn`, it only examines.
ErasureTally RunOnTarget(const ErasureCondition& condition, const EraseOptions& options,
                         const ErasureTurn* turn, ErasureTarget* target) {
  const bool erases = turn != nullptr;
  constexpr std::uint64_t kMaxThreads = 64;
  const std::uint64_t threads = options.parallel > 0 ? options.parallel : UsableCores();
  const bool draws = MayDrawProgress();
  const std::size_t parts = target->parts.size();
  Instant printed_at = SystemClock().Now();
  const auto report = [&](std::size_t done) {
    const std::string text =
        fmt::format("{} {}: {} of {}", erases ? "erasing" : "examining", target->place(), done,
                    Counted(parts, target->is_backup ? "hour" : "window"));
    if (draws) {
      fmt::print(stderr, "\r\033[K{}", text);
    } else if (SystemClock().Now() - printed_at >= std::chrono::minutes(1)) {
      printed_at = SystemClock().Now();
      PrintError(text);
    }
  };
  ErasureTally tally =
      RunErasure(condition,
                 {.erases = erases,
                  .environment = SystemEnvironment(),
                  .threads = std::clamp<std::uint64_t>(threads, 1, kMaxThreads),
                  .check_turn = [=] { return erases ? turn->Check() : OkStatus(); },
                  .progress = report},
                 &target->parts);
  if (draws) std::fputs("\r\033[K", stderr);
  return tally;
}

std::string PreviewOfErasure(const ErasureTarget& target) {
  const ErasureTally& found = target.found;
  Table table({{"type"}, {"events", kRight}, {"first"}, {"last"}});
  for (const auto& [type, matches] : found.by_type) {
    if (type.empty()) {  // such a file does not say which second an event has
      table.Add({"(no key)", FormatCount(matches.events), "-", "-"});
    } else {
      table.Add({TextOfName(type), FormatCount(matches.events), FormatTime(matches.first),
                 FormatTime(matches.last)});
    }
  }
  return fmt::format("{}: {} of {} match; {} to rewrite\n{}", target.place(),
                     FormatCount(found.matches()), Counted(found.events, "event"),
                     Counted(target.parts.size(), target.is_backup ? "hour" : "window"),
                     table.rows() == 0 ? "" : table.Render());
}

Status EraseTarget(const ErasureCondition& condition, const EraseOptions& options,
                   const std::string& bucket, ErasureTarget* target) {
  // A younger temporary file may be that of a running writer.
  constexpr auto kLeftoverAge = std::chrono::minutes(10);
  Destination* const destination = target->opened.destination.get();
  // As the commands that write them, it closes backups to other users, and not exports.
  const ::mode_t mask = ::umask(S_IRWXO);
  ::umask(target->is_backup ? mask | S_IRWXO : mask);
  ErasureTurn turn(destination, bucket, fmt::format("{:016x}\n", RandomSeed()));
  const bool has_work = !target->parts.empty();
  const Status taken = has_work ? turn.Take() : OkStatus();
  const ErasureTally erased =
      taken.ok() ? RunOnTarget(condition, options, &turn, target) : ErasureTally();
  ::umask(mask);
  RETURN_IF_ERROR(taken);
  target->erased = erased.matches();
  for (const std::string& failure : erased.failures) {
    if (!Contains(target->found.failures, failure)) target->found.failures.push_back(failure);
  }
  for (const ErasurePart& part : target->parts) {
    if (destination->KeepsVersions()) target->versioned.push_back(part.prefix);
  }
  if (has_work) RETURN_IF_ERROR(turn.Release());
  return destination->RemoveLeftovers(SystemClock().WallNow() - kLeftoverAge);
}

// What may still hold the events.
void WarnOfRemains(const ErasureTarget& target, const EraseOptions& options) {
  const ErasureTally& found = target.found;
  const auto warn = [&](std::string_view text) {
    PrintWarning(fmt::format("{}: {}", target.place(), text));
  };
  for (const std::string& failure : found.failures) warn("not erased: " + failure);
  if (found.hours_with_dictionaries > 0) {
    warn(fmt::format("compression dictionaries, which can contain frequent values, stay in {}: {}",
                     Counted(found.hours_with_dictionaries, "hour"),
                     options.dictionaries ? "run carillon dictionary remove --recompress and the "
                                            "backup, and repeat this erase command"
                                          : "add --dictionaries"));
  }
  if (found.unfinished_packs > 0) {
    warn(
        fmt::format("did not examine {} of a running or killed process: carillon backup prune "
                    "removes unfinished packs after --keep-unfinished, by default a day",
                    Counted(found.unfinished_packs, "pack")));
  }
  if (target.opened.destination->KeepsVersions()) warn(kKeptVersionsWarning);
}

std::string ReportOfErasure(const Session& session, const ErasureTarget& target, bool has_erased) {
  if (session.json()) {
    JsonWriter json;
    json.BeginObject().Field("destination", target.place()).Field("events", target.found.events);
    json.Field("matches", target.found.matches()).Field("erased", target.erased);
    json.Key("failures").BeginArray();
    for (const std::string& failure : target.found.failures) json.Text(failure);
    json.EndArray().Key("old_versions").BeginArray();
    for (const std::string& prefix : target.versioned) json.Text(prefix);
    return json.EndArray().EndObject().Take() + "\n";
  }
  if (!has_erased) return "";
  std::string text =
      fmt::format("{}: erased {}\n", target.place(), Counted(target.erased, "event"));
  for (const std::string& prefix : target.versioned) {
    text += fmt::format("{}: old versions stay under {}\n", target.place(), prefix);
  }
  return text;
}

// The condition `where` by the bucket's log columns, as the backups among `targets` have them.
StatusOr<std::string> WithSavedLogColumns(const std::string& where, const std::string& bucket,
                                          const std::vector<ErasureTarget>& targets) {
  if (!sql::NamesLogColumn(where)) return where;
  std::set<std::string> forms;
  for (const ErasureTarget& target : targets) {
    if (!target.is_backup) continue;
    ASSIGN_OR_RETURN(const auto state, target.opened.repository->FindState());
    if (const backup::SavedBucket* saved = state ? state->second.FindBucket(bucket) : nullptr) {
      forms.insert(sql::WithLogColumnsDefined(where, saved->properties.log_columns));
    }
  }
  if (forms.size() > 1) {
    return FailedPrecondition(
        "the backups define the log columns in different ways: give the condition as carillon job "
        "show prints it");
  }
  if (!forms.empty()) return *forms.begin();
  if (!where.contains(sql::kLogColumnFunction)) {
    PrintWarning(
        "erase uses the built-in rules for columns such as _level; if the bucket defines them, "
        "give the condition as carillon job show prints it");
  }
  return where;
}

Outcome RunErase(Session* session, const EraseOptions& options) {
  if (options.where.empty()) return UsageError(InvalidArgument("--where is required"));
  ASSIGN_OR_USAGE(const ErasureCondition condition,
                  ParseErasureCondition(options.where, SystemClock().WallNow()));
  std::vector<ErasureTarget> targets;
  for (const std::string& text : options.destinations) {
    const Status added =
        AddErasureTargets(*session, text, condition, options.dictionaries, &targets);
    if (!added.ok()) return OutcomeOfRequest(added);
  }
  EraseOptions defined = options;
  ASSIGN_OR_RETURN(defined.where,
                   WithSavedLogColumns(options.where, session->options.bucket, targets));
  if (defined.where != options.where) return RunErase(session, defined);
  ErasureTally all;
  for (ErasureTarget& target : targets) {
    target.found.Add(RunOnTarget(condition, options, /*turn=*/nullptr, &target));
    all.Add(target.found);
    if (!session->json()) RETURN_IF_ERROR(session->out().Write(PreviewOfErasure(target)));
    RETURN_IF_ERROR(session->out().Flush());
  }
  for (const std::string& warning : all.warnings) PrintWarning(warning);
  if (all.unknown_fields) {
    for (const auto& [field, warning] : *all.unknown_fields) PrintWarning(warning);
  }
  if (all.matches() == 0) {
    PrintError(fmt::format("no event of bucket {} meets the condition{}", session->options.bucket,
                           all.events == 0 ? ". Check --bucket" : ""));
  }
  const bool erases = !options.dry_run && (options.yes || all.has_work);
  if (erases && !options.yes) {
    if (!IsTerminal(0)) return FailedPrecondition("nothing was erased: add --yes to erase this");
    if (!Confirm(fmt::format("Permanently erase {}?", Counted(all.matches(), "event")))) {
      return Cancelled("nothing was erased");
    }
  }
  bool is_partial = false;
  for (ErasureTarget& target : targets) {
    const Status status =
        erases ? EraseTarget(condition, options, session->options.bucket, &target) : OkStatus();
    if (!status.ok()) target.found.failures.emplace_back(Message(status));
    RETURN_IF_ERROR(session->out().Write(ReportOfErasure(*session, target, erases)));
    RETURN_IF_ERROR(session->out().Flush());
    WarnOfRemains(target, options);
    is_partial = is_partial || !target.found.failures.empty() || target.found.unfinished_packs > 0;
  }
  return is_partial ? ExitCode::kPartial : ExitCode::kDone;
}

}  // namespace

void AddErase(CommandParser* parser, Session* session) {
  auto options = std::make_shared<EraseOptions>();
  Command verb = parser->root().AddVerb(kEraseText);
  verb.Positionals("DEST", &options->destinations,
                   "backups and exports, at any depth: s3://BUCKET/PREFIX, or a directory");
  verb.Value("--where", &options->where, "the condition in SQL that the events meet; required");
  verb.Flag(
      "--dictionaries", &options->dictionaries,
      "also remove a backup's compression dictionaries, by rewriting all chunks that use one");
  verb.Value("--parallel", &options->parallel,
             "number of hours or files to work on at once (one for each core)");
  verb.Flag("--dry-run", &options->dry_run, "only show the matches");
  verb.Flag("--yes", &options->yes, "do not ask for confirmation");
  verb.OnRun([=] { return RunErase(session, *options); });
}

}  // namespace carillon
