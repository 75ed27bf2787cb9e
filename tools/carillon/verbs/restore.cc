#include <algorithm>
#include <memory>
#include <optional>
#include <string>

#include <absl/strings/str_split.h>

#include "base/model/event_name.h"
#include "base/model/system_buckets.h"
#include "base/text/json_writer.h"
#include "base/text/units.h"
#include "base/time/moment.h"
#include "feed/services/backup/restore_run.h"
#include "tools/carillon/output/table.h"
#include "tools/carillon/verbs/backup_support.h"
#include "tools/carillon/verbs/verbs.h"
#include "tools/load/time_text.h"

namespace carillon {
namespace {

using backup::RestoreChoice;
using backup::RestoreRun;

const VerbText kRestoreText = {
    .name = "restore",
    .group = kForAdmins,
    .description = "Restore a backup: the whole cluster, a bucket, a range, or a type",
    .examples =
        "Without --bucket, --into, a range, or a filter, it restores all buckets and views, and\n"
        "into a new cluster also the tenants and users. The cluster may have any size, and serves\n"
        "meanwhile. A restore adds only what is missing, so you can interrupt and repeat it. That\n"
        "includes the chunks of a lost disk.\n\n"
        "Deleted events stay deleted unless --as-of names a time before their deletion. The\n"
        "command then shows what would return, and asks; scripts need --yes.\n\n"
        "  carillon restore s3://safe/cluster1\n"
        "  carillon restore /mnt/backup --bucket shop --as-of 14:05\n"
        "  carillon restore /mnt/backup --from 2015-05-17 --to 2015-05-18 --into may --ttl forever",
};

struct RestoreOptions {
  std::string source;
  std::optional<std::string> from;
  std::optional<std::string> to;
  std::optional<std::string> dc;
  std::optional<std::string> type;
  std::optional<std::string> as_of;
  std::optional<std::string> into;
  std::optional<std::string> ttl;
  std::optional<std::string> with;
  bool only_accounts = false;
  bool partial = false;
  bool dry_run = false;
  bool yes = false;
};

Status ParseRestoreTimes(const RestoreOptions& options, RestoreChoice* choice) {
  const Epoch now = Now();
  if (options.from) {
    ASSIGN_OR_RETURN(choice->from, ParseMoment("--from", *options.from, now));
  }
  if (options.to) {
    ASSIGN_OR_RETURN(choice->to, ParseMoment("--to", *options.to, now, Edge::kLimit));
    if (*choice->to <= choice->from.value_or(Epoch(0))) {
      return InvalidArgument("--from must be before --to");
    }
  }
  if (options.as_of) {
    ASSIGN_OR_RETURN(const Epoch as_of, ParseMoment("--as-of", *options.as_of, now));
    if (as_of > now) return InvalidArgument("--as-of {} is in the future", FormatTime(as_of));
    choice->filter.as_of = as_of.value();
  }
  if (options.ttl) {
    ASSIGN_OR_RETURN(choice->ttl_seconds, ParseTtl(*options.ttl));
  }
  return OkStatus();
}

StatusOr<RestoreChoice> RestoreChoiceOf(const RestoreOptions& options, const std::string& bucket,
                                        bool names_bucket) {
  RestoreChoice choice{.is_only_accounts = options.only_accounts, .reads_first = !options.partial};
  RETURN_IF_ERROR(ParseRestoreTimes(options, &choice));
  if (options.dc) RETURN_IF_ERROR(CheckName("--dc", choice.filter.dc = *options.dc));
  if (options.type) {
    RETURN_IF_ERROR(CheckNameList("--type", choice.filter.type = NamesOf(*options.type)));
  }
  if (options.into) RETURN_IF_ERROR(CheckName("--into", choice.into = *options.into));
  if (IsSystemBucket(choice.into)) {
    return InvalidArgument("--into: the name '{}' is reserved for a system bucket", choice.into);
  }
  if (names_bucket || options.from || options.to || options.dc || options.type || options.into) {
    if (options.only_accounts) return InvalidArgument("--only-accounts restores no bucket");
    choice.bucket = bucket;
  }
  if (!options.with) return choice;
  for (const auto part : absl::StrSplit(*options.with, ',')) {
    const std::string name(part.begin(), part.end());
    if (name != "hooks" && name != "groups" && name != "alerts" && name != "accounts") {
      return InvalidArgument("--with takes hooks, groups, alerts, and accounts, not '{}'", name);
    }
    choice.with.insert(name);
  }
  return choice;
}

// The sums of all buckets.
struct RestoreOutlook {
  std::uint64_t events = 0;
  std::uint64_t chunks = 0;
  std::uint64_t value_bytes = 0;
  std::uint64_t returning = 0;
  std::uint64_t removed = 0;
  std::uint64_t pruned = 0;
  std::uint64_t first_whole_time = 0;
  std::vector<backup::Damage> damage;
  std::vector<std::string> gaps;
};

// The rows of a view and the cluster's own documents are no events.
std::uint64_t CountOfEvents(const RestoreRun::Bucket& bucket, std::uint64_t lines) {
  return bucket.saved.is_system() || bucket.preview.has_view_rows ? 0 : lines;
}

RestoreOutlook OutlookOf(const RestoreRun& run) {
  RestoreOutlook all;
  for (const RestoreRun::Bucket& bucket : run.buckets()) {
    const backup::RestorePreview& preview = bucket.preview;
    all.events += CountOfEvents(bucket, preview.events);
    all.chunks += preview.chunks;
    all.value_bytes += preview.value_bytes;
    for (const auto& [time, row] : preview.returning) {
      all.returning += CountOfEvents(bucket, row.events);
    }
    all.removed += preview.events_removed;
    all.pruned += preview.pruned_events;
    all.first_whole_time = std::max(all.first_whole_time, preview.first_whole_time);
    std::ranges::copy(preview.damage, std::back_inserter(all.damage));
    all.gaps.append_range(bucket.gaps);
  }
  return all;
}

// What the table does not show of a bucket.
std::string NotesOfRestore(const RestoreRun::Bucket& bucket) {
  const backup::RestorePreview& preview = bucket.preview;
  const std::string& name = bucket.name;
  std::string notes;
  if (bucket.change != RestoreRun::Bucket::Change::kNone && !IsSystemBucket(name)) {
    notes += fmt::format("{} bucket {}, with a ttl of {}{}\n",
                         bucket.change == RestoreRun::Bucket::Change::kSet ? "changes" : "creates",
                         name, FormatTtl(bucket.properties.ttl_seconds),
                         bucket.saved.has_events ? "" : "; the backup has none of its events");
  }
  if (bucket.saved.removed_at != 0) {
    notes +=
        fmt::format("bucket {} was removed before {}{}\n", bucket.saved.life.name,
                    FormatTime(Epoch(bucket.saved.removed_at)),
                    preview.saved_hours == 0 ? "; it was empty, or a prune has erased it" : "");
  }
  if (CountOfEvents(bucket, preview.events_present) > 0) {
    notes += fmt::format("bucket {} already has {} of the backup\n", name,
                         Counted(preview.events_present, "event"));
  }
  if (CountOfEvents(bucket, preview.events_lost) > 0) {
    notes += fmt::format("puts back {} of chunks that bucket {} has lost\n",
                         Counted(preview.events_lost, "event"), name);
  }
  if (preview.has_deleted_values && preview.events_staying_deleted == 0 &&
      bucket.request.filter.as_of == backup::kLatest && !IsSystemBucket(name)) {
    notes += fmt::format("leaves out the deleted chunks of bucket {}: see --as-of\n", name);
  }
  if (preview.older_hours > 0) {
    notes += fmt::format("leaves out {} that the ttl of bucket {} does not keep\n",
                         Counted(preview.older_hours, "hour"), name);
  }
  if (preview.events_staying_deleted > 0) {
    notes += fmt::format("leaves out {} that bucket {} has deleted: see --as-of\n",
                         Counted(preview.events_staying_deleted, "event"), name);
  }
  if (preview.events_removed > 0) {
    notes +=
        fmt::format("removes chunks with {} from bucket {}, as the backup's cluster has done\n",
                    Counted(preview.events_removed, "event"), name);
  }
  return notes;
}

std::string RestorePreviewText(const RestoreRun& run) {
  Table missing({{"bucket"}, {"events", kRight}, {"chunks", kRight}, {"stored", kRight}});
  Table returning({{"bucket"}, {"deleted before"}, {"events", kRight}, {"from"}, {"to"}});
  std::string notes;
  std::uint64_t last_written = 0;
  for (const RestoreRun::Bucket& bucket : run.buckets()) {
    const backup::RestorePreview& preview = bucket.preview;
    notes += NotesOfRestore(bucket);
    last_written = std::max(last_written, preview.last_written);
    if (preview.chunks == 0) continue;
    missing.Add({bucket.name, FormatCount(CountOfEvents(bucket, preview.events)),
                 FormatCount(preview.chunks), FormatBytes(preview.value_bytes)});
    for (const auto& [time, row] : preview.returning) {
      returning.Add({bucket.name, time == backup::kLatest ? "now" : FormatTime(Epoch(time)),
                     FormatCount(CountOfEvents(bucket, row.events)), FormatTime(row.seconds.first),
                     FormatTime(row.seconds.limit)});
    }
  }
  std::string text = missing.rows() == 0 ? "no events to restore\n" : missing.Render();
  if (returning.rows() > 0)
    text += "\nof these, deleted events that return:\n" + returning.Render();
  for (const std::string& kind : run.left_out()) {
    notes += fmt::format("leaves out the backup's {}: see --with\n", kind);
  }
  if (run.WantsAccounts() && run.has_saved_accounts()) {
    notes += "adds the backup's users and tenants that the cluster lacks\n";
  }
  return fmt::format("backup of cluster {}; events last saved: {}\n{}{}", run.saved_cluster(),
                     last_written == 0 ? "never" : FormatTime(Epoch(last_written)), text, notes);
}

void WarnOfExpiredEvents(const RestoreRun& run) {
  for (const RestoreRun::Bucket& bucket : run.buckets()) {
    if (bucket.preview.events_expired == 0 || IsSystemBucket(bucket.name)) continue;
    PrintWarning(fmt::format(
        "this restore brings back {} older than the ttl that the saved bucket {} has or had. A "
        "deletion does not reach expired events: repeat any deletion that should cover them",
        Counted(bucket.preview.events_expired, "event"), bucket.saved.life.name));
  }
}

// Refuses a backup that cannot give what was asked for, unless the user takes a part.
Status CheckRestoreIsWhole(const RestoreOutlook& outlook, bool takes_part) {
  PrintDamage(outlook.damage);
  if (takes_part) return OkStatus();
  if (!outlook.damage.empty()) {
    return DataLoss("nothing was restored: {} damaged or missing. --partial restores the rest",
                    Counted(outlook.damage.size(), "file"));
  }
  if (outlook.pruned == 0) return OkStatus();
  return FailedPrecondition(
      "nothing was restored: a prune has erased {} of that time. Give --as-of {} or later, or "
      "--partial for the rest",
      Counted(outlook.pruned, "event"), FormatTime(Epoch(outlook.first_whole_time)));
}

Status ConfirmRestore(const RestoreOutlook& outlook, const RestoreOptions& options) {
  const bool may_undo = options.as_of && outlook.chunks > 0;
  if (options.yes || !(may_undo || outlook.removed > 0)) return OkStatus();
  if (!IsTerminal(0)) return FailedPrecondition("nothing was restored: add --yes to restore this");
  const std::string question = fmt::format("Restore {}?", Counted(outlook.events, "event"));
  return Confirm(question) ? OkStatus() : Cancelled("nothing was restored");
}

std::string SummaryOfRestore(const Session& session, const RestoreOutlook& outlook,
                             const backup::RestoreResult& done, bool has_accounts) {
  if (!session.json()) {
    return fmt::format("restored {} in {}, {}{}\n", Counted(done.events, "event"),
                       Counted(done.chunks, "chunk"), FormatBytes(done.value_bytes),
                       has_accounts ? ", and the users and tenants" : "");
  }
  JsonWriter json;
  json.BeginObject().Field("events", done.events).Field("chunks", done.chunks);
  json.Field("stored_bytes", done.value_bytes).Field("deleted_events", outlook.returning);
  json.Field("left_out_chunks", done.left_out).Key("accounts").Bool(has_accounts);
  return json.EndObject().Take() + "\n";
}

Outcome FinishRestore(Session* session, RestoreRun* run, const RestoreOutlook& outlook) {
  backup::RestoreResult done;
  for (const RestoreRun::Bucket& bucket : run->buckets()) {
    if (bucket.events == nullptr) continue;
    const backup::RestoreResult& one = bucket.events->result();
    done.events += CountOfEvents(bucket, one.events - std::min(one.events, bucket.deleted_events));
    if (bucket.deleted_events > 0) {
      PrintError(
          fmt::format("left out {} that bucket {} has deleted: the copy has missed that deletion",
                      Counted(bucket.deleted_events, "event"), bucket.name));
    }
    for (const std::string& sentence : bucket.rest.sentences) {
      if (bucket.rest.is_warning) {
        PrintWarning(sentence);
      } else {
        PrintError(sentence);
      }
    }
    done.chunks += one.chunks;
    done.value_bytes += one.value_bytes;
    done.left_out += one.left_out;
    done.events_staying_deleted += one.events_staying_deleted;
    if (one.events_staying_deleted > 0) {
      PrintError(fmt::format(
          "left out {} deleted when an earlier bucket named {} was removed: see --as-of",
          Counted(one.events_staying_deleted, "event"), bucket.name));
    }
    if (one.left_out == 0) continue;
    PrintError(fmt::format("bucket {}: left out {}; the last error: {}", bucket.name,
                           Counted(one.left_out, "chunk"), Explain(one.last_left_out)));
  }
  const StatusOr<bool> has_accounts = run->RestoreAccounts();
  RETURN_IF_ERROR(session->out().Write(
      SummaryOfRestore(*session, outlook, done, has_accounts.value_or(false))));
  if (has_accounts.status().code() == StatusCode::kFailedPrecondition) {
    PrintError(fmt::format("users and tenants were not restored: {}; --with accounts adds them",
                           Message(has_accounts.status())));
    return ExitCode::kPartial;
  }
  RETURN_IF_ERROR(has_accounts.status());
  const bool is_whole = done.left_out + done.events_staying_deleted == 0 &&
                        outlook.damage.empty() && outlook.gaps.empty();
  return is_whole ? ExitCode::kDone : ExitCode::kPartial;
}

Outcome RunRestore(Session* session, const RestoreOptions& options, bool names_bucket) {
  ASSIGN_OR_USAGE(RestoreChoice choice,
                  RestoreChoiceOf(options, session->options.bucket, names_bucket));
  const StatusOr<OpenedBackup> opened = OpenBackup(*session, options.source);
  if (!opened.ok()) return OutcomeOfRequest(opened.status());
  session->BePatient();
  const StatusOr<Client*> client = session->client();
  if (!client.ok()) return OutcomeOfRequest(client.status());
  const StatusOr<Catalog*> catalog = session->catalog();
  if (!catalog.ok()) return OutcomeOfRequest(catalog.status());
  std::optional<ByteMeter> meter(std::in_place, "checking");
  RestoreRun run(*client, *catalog, opened->repository.get(), std::move(choice),
                 [&](std::uint64_t bytes) {
                   meter->Add(bytes);
                   return OkStatus();
                 });
  const Status prepared = run.Prepare();
  meter.reset();
  for (const std::string& warning : run.warnings()) PrintWarning(warning);
  if (!prepared.ok()) return OutcomeOfRequest(prepared);
  const RestoreOutlook outlook = OutlookOf(run);
  RETURN_IF_ERROR(CheckRestoreIsWhole(outlook, options.partial));
  if (!session->json() && !options.only_accounts) {
    RETURN_IF_ERROR(session->out().Write(RestorePreviewText(run)));
    RETURN_IF_ERROR(session->out().Flush());
  }
  WarnOfExpiredEvents(run);
  for (const std::string& gap : outlook.gaps) PrintWarning(gap);
  if (run.WantsAccounts() && !run.has_saved_accounts()) {
    PrintWarning("the backup was made with --no-accounts: create the users and tenants yourself");
  }
  if (options.dry_run) {
    if (!session->json()) return ExitCode::kDone;
    const backup::RestoreResult planned{outlook.chunks, outlook.events, outlook.value_bytes};
    return session->out().Write(SummaryOfRestore(*session, outlook, planned, false));
  }
  RETURN_IF_ERROR(ConfirmRestore(outlook, options));
  meter.emplace("restoring", outlook.value_bytes);
  const Status restored = run.RestoreBuckets();
  if (restored.code() == StatusCode::kPermissionDenied) {
    return Annotate(restored, "a restore needs 'admin' on its buckets, and must read the backup");
  }
  RETURN_IF_ERROR(restored);
  meter.reset();
  return FinishRestore(session, &run, outlook);
}

}  // namespace

void AddRestore(CommandParser* parser, Session* session) {
  auto options = std::make_shared<RestoreOptions>();
  Command verb = parser->root().AddVerb(kRestoreText);
  verb.Positional("BACKUP", &options->source, kBackupDestinationHelp);
  verb.Value("--from", &options->from, "first second of the events");
  verb.Value("--to", &options->to, "end of the time range (exclusive)");
  verb.Value("--dc", &options->dc, "only events of this data centre");
  verb.Value("--type", &options->type, "only events of this type, or of several: web,api");
  verb.Value("--as-of", &options->as_of,
             "restore what the backup had at this time, and undo later deletions");
  verb.Value("--into", &options->into, "restore the bucket under this name");
  verb.Value("--ttl", &options->ttl,
             "ttl of the buckets that the restore creates (default: the ttl in the backup)");
  verb.Value("--with", &options->with,
             "also restore hooks, groups, alerts, or accounts (users and tenants): hooks,groups");
  verb.Flag("--only-accounts", &options->only_accounts, "restore only the users and tenants");
  verb.Flag("--partial", &options->partial,
            "start without verifying the backup's data files, and leave out damaged data");
  verb.Flag("--dry-run", &options->dry_run, "only check the backup, and show what would happen");
  verb.Flag("--yes", &options->yes, "do not ask for confirmation");
  verb.OnRun([=] { return RunRestore(session, *options, parser->IsGiven("--bucket")); });
}

}  // namespace carillon
