#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "base/model/event_name.h"
#include "base/model/warning_kind.h"
#include "base/text/json_writer.h"
#include "base/text/units.h"
#include "base/time/backoff.h"
#include "client/admin/jobs.h"
#include "client/range_removal.h"
#include "feed/jobs/deletion_check.h"
#include "feed/jobs/deletion_leftovers.h"
#include "query/events/event_filter.h"
#include "tools/carillon/event_question.h"
#include "tools/carillon/log_columns.h"
#include "tools/carillon/output/table.h"
#include "tools/carillon/verbs/type_hint.h"
#include "tools/carillon/verbs/verbs.h"
#include "tools/load/time_argument.h"
#include "tools/load/time_text.h"

namespace carillon {
namespace {

// A filter that is given and empty is not the same as none.
struct DeleteOptions {
  std::string from;
  std::string to;
  DeletionFilter filter;
  std::optional<std::string> where;
  bool yes = false;
};

const VerbText kDeleteText = {
    .name = "delete",
    .group = kForAdmins,
    .description = "Permanently delete the events of a time range",
    .examples =
        "Shows the matching events by type and asks for confirmation; scripts need --yes.\n"
        "Deletion is permanent, and erases the bytes from the disks. You can load the same\n"
        "events again. Events that are written to the range later are not deleted. The cluster\n"
        "finishes a deletion even if the command is interrupted: see carillon job list.\n\n"
        "  carillon delete --from 2015-05-17T10:05:00Z --to 2015-05-17T10:06:00Z\n"
        "  carillon delete --bucket shop --from 0 --to -30d --type web,api --yes\n"
        "  carillon delete --from -30d --to now+10m --where \"visitor = 'u12345'\"",
};

struct OfType {
  std::uint64_t chunks = 0;
  std::uint64_t events = 0;
  std::uint64_t value_bytes = 0;

  void Add(const OfType& other) {
    chunks += other.chunks;
    events += other.events;
    value_bytes += other.value_bytes;
  }
};
using Content = std::map<std::string, OfType>;  // by type

struct DeletionPreview {
  Content content;
  bool is_partial = false;  // more events may match
};

StatusOr<DeletionPreview> Look(Client* client, ListQuery query, TypeHint* hint) {
  DeletionPreview preview;
  while (true) {
    ASSIGN_OR_RETURN(const SecondsPage page, client->ListSeconds(query));
    preview.is_partial = preview.is_partial || page.partial;
    for (const Second& second : page.seconds) {
      for (const ChunkInfo& chunk : second.chunks) {
        preview.content[chunk.key.type].Add({1, chunk.events, chunk.value_bytes});
        hint->Saw(chunk.key.type);
      }
    }
    const Epoch next = page.next_from.value_or(query.range.limit);
    if (next <= query.range.first || next >= query.range.limit) return preview;
    query.range.first = next;
  }
}

// Of single events it is not known which chunks they are in.
StatusOr<DeletionPreview> LookAtEvents(Client* client, const RangeQuery& range,
                                       const std::string& where) {
  SqlQuestion question = AskEvents("type, count(*)", range, where);
  question.sql += " GROUP BY type";
  ASSIGN_OR_RETURN(const SqlAnswer answer, client->Query(question));
  for (const std::string& warning : answer.warnings) PrintWarning(warning);
  DeletionPreview preview{.content = {}, .is_partial = answer.partial};
  for (const std::vector<SqlValue>& row : answer.rows) {
    preview.content[row[0].text].events = static_cast<std::uint64_t>(row[1].integer);
  }
  return preview;
}

// The node searches too, but only for a short time.
void WarnOfLeftovers(Client* client, const DeletionRequest& request) {
  const auto search = [client](const std::string& select) -> StatusOr<std::vector<EventsOfDc>> {
    ASSIGN_OR_RETURN(const SqlAnswer answer, client->Query({.sql = select, .allow_partial = true}));
    std::vector<EventsOfDc> found;
    for (const std::vector<SqlValue>& row : answer.rows) {
      found.push_back({row[0].text, row[1].integer, row[2].integer});
    }
    return found;
  };
  for (const std::string& warning : WarningsOfLeftovers(request, search)) PrintWarning(warning);
}

std::string DeletionTable(const Content& content, const OfType& all) {
  const bool has_chunks = all.chunks > 0;
  std::vector<Table::Column> columns = {{"type"}, {"events", Table::Align::kRight}};
  if (has_chunks) {
    columns.push_back({"chunks", Table::Align::kRight});
    columns.push_back({"stored", Table::Align::kRight});
  }
  Table table(std::move(columns));
  const auto row = [&](const std::string& name, const OfType& of) {
    std::vector<std::string> cells = {name, FormatCount(of.events)};
    if (has_chunks) {
      cells.push_back(FormatCount(of.chunks));
      cells.push_back(FormatBytes(of.value_bytes));
    }
    return cells;
  };
  for (const auto& [type, of] : content) table.Add(row(type, of));
  table.AddTotal(row("all", all));
  return table.Render();
}

std::string JsonOf(const RemovedSoFar& removed) {
  JsonWriter json;
  json.BeginObject().Field("seconds", removed.seconds).Field("chunks", removed.chunks);
  json.Field("events", removed.events).Field("stored_bytes", removed.value_bytes).EndObject();
  return json.Take() + "\n";
}

StatusOr<DeletionRequest> DeletionOfOptions(const std::string& bucket,
                                            const DeleteOptions& options) {
  if (options.from.empty() || options.to.empty()) {
    return InvalidArgument("--from and --to are required: deletion is permanent");
  }
  const Epoch now = Now();
  ASSIGN_OR_RETURN(const EpochRange range, ParseRangeArguments(options.from, options.to, now));
  DeletionRequest request{bucket, range, options.filter, options.where,
                          WallTime(std::chrono::seconds(now.value()))};
  if (request.filter.type) request.filter.type = NamesOf(*request.filter.type);
  if (request.filter.subtype) request.filter.subtype = NamesOf(*request.filter.subtype);
  RETURN_IF_ERROR(CheckDeletion(request));
  return request;
}

v1::StartDeletionRequest MessageOfDeletion(const DeletionRequest& request, bool dry_run) {
  v1::StartDeletionRequest message;
  message.set_name(request.bucket);
  message.set_from(request.range.first.value());
  message.set_to(request.range.limit.value());
  if (request.filter.dc) message.set_dc(*request.filter.dc);
  if (request.filter.cell) message.set_cell(*request.filter.cell);
  if (request.filter.type) message.set_type(*request.filter.type);
  if (request.filter.subtype) message.set_subtype(*request.filter.subtype);
  if (request.where) message.set_where(*request.where);
  message.set_now(WallSeconds(request.now));
  message.set_dry_run(dry_run);
  return message;
}

// Prints what matches, and returns how many events those are, as in "at least 3 events". nullopt:
// nothing matches. `has_hidden`: the deletion also removes events that no list shows.
StatusOr<std::optional<std::string>> ShowDeletion(Session* session, const DeletionRequest& request,
                                                  const std::string& range_text, bool has_hidden) {
  ASSIGN_OR_RETURN(Client* const client, session->client());
  const Filter filter{request.filter.dc.value_or(""), request.filter.cell.value_or(""),
                      request.filter.type.value_or(""), request.filter.subtype};
  TypeHint hint(filter.type);
  ASSIGN_OR_RETURN(const DeletionPreview preview, request.where
                                                      ? LookAtEvents(client,
                                                                     {.bucket = request.bucket,
                                                                      .range = request.range,
                                                                      .filter = filter,
                                                                      .allow_partial = true},
                                                                     *request.where)
                                                      : Look(client,
                                                             {.bucket = request.bucket,
                                                              .range = request.range,
                                                              .filter = filter,
                                                              .handles_partial = true},
                                                             &hint));
  const Content& content = preview.content;
  const bool may_be_more = preview.is_partial || has_hidden;
  const bool is_nothing = content.empty() && !may_be_more;
  OfType all;
  for (const auto& [type, of] : content) all.Add(of);
  if (!session->json()) {
    RETURN_IF_ERROR(session->out().Write(
        is_nothing ? fmt::format("nothing to delete in this range: {}\n", range_text)
                   : fmt::format("bucket {} {}\n{}", request.bucket, range_text,
                                 DeletionTable(content, all))));
    RETURN_IF_ERROR(session->out().Flush());
  }
  if (preview.is_partial) {
    PrintWarning("the preview is partial, so more events may be deleted");
  }
  if (is_nothing && request.where) {
    PrintError("no event meets the condition. A misspelt field is null: see carillon types");
  }
  WarnOfLeftovers(client, request);
  if (!may_be_more) hint.Give(client, request.bucket, request.range);
  if (is_nothing) return std::optional<std::string>();
  if (content.empty()) return std::optional<std::string>("the matching events");
  return std::optional((may_be_more ? "at least " : "") + Counted(all.events, "event"));
}

StatusOr<RemovedSoFar> DeleteByJob(Jobs* jobs, const DeletionRequest& request, bool draws) {
  std::set<std::string> printed;
  const auto report = [&](const v1::Job& job) {
    // Await returns the error of a job that has failed.
    if (job.state() == "running" && !job.error().empty() && printed.insert(job.error()).second) {
      if (draws) fmt::print(stderr, "\n");
      PrintError(job.error());
    }
    if (draws) fmt::print(stderr, "\r{} deleted", FormatCount(job.events()));
  };
  const auto started = jobs->Call(MessageOfDeletion(request, false));
  if (IsAway(started.status())) {
    return Annotate(started.status(), "the deletion may have started, and is safe to repeat");
  }
  RETURN_IF_ERROR(started.status());
  const StatusOr<v1::Job> done = jobs->Await(started->job(), report);
  if (draws) fmt::print(stderr, "\r");
  RETURN_IF_ERROR(done.status());
  return RemovedSoFar{done->seconds(), done->chunks(), done->events(), done->stored_bytes()};
}

Outcome RunDelete(Session* session, const DeleteOptions& options) {
  ASSIGN_OR_USAGE(DeletionRequest request, DeletionOfOptions(session->options.bucket, options));
  if (request.where) {  // so that the preview and the job have the same definitions
    ASSIGN_OR_RETURN(request.where, ConditionForBucket(session, request.bucket, *request.where));
  }
  ASSIGN_OR_RETURN(Jobs* const jobs, session->jobs());
  const auto checked = jobs->Call(MessageOfDeletion(request, /*dry_run=*/true));
  if (!checked.ok()) return OutcomeOfRequest(checked.status());
  const std::string range_text = fmt::format("from {} to {}", FormatTime(request.range.first),
                                             FormatTime(request.range.limit));
  const bool has_hidden = std::ranges::any_of(checked->warnings(), [](const std::string& warning) {
    return KindOfWarning(warning) == WarningKind::kDeletesHidden;
  });
  // Lost events may match too, and a refill learns of the deletion from its job.
  ASSIGN_OR_RETURN(const NamedBucket bucket, session->FindBucket());
  const auto losses = bucket.edges.value_or(BucketEdges()).LossesIn(request.range);
  const bool has_lost = std::ranges::any_of(
      losses, [](const BucketLoss& loss) { return loss.cause != LossCause::kEarlyRemoval; });
  ASSIGN_OR_RETURN(const std::optional<std::string> events,
                   ShowDeletion(session, request, range_text, has_hidden || has_lost));
  for (const std::string& warning : checked->warnings()) {
    const WarningKind kind = KindOfWarning(warning);
    const bool is_in_preview =
        kind == WarningKind::kFieldNotFound || kind == WarningKind::kLeavesMatches;
    if (!is_in_preview) PrintError(warning);
  }
  // A replica may have matches that have expired here, and learns of the deletion from its job.
  const bool starts = events || options.yes;
  if (!starts) {
    PrintError(
        "no event matches here, but a cluster that replicates this one may have matches: "
        "replications learn of this deletion only with --yes");
  }
  if (starts && !options.yes) {
    if (!IsTerminal(0)) return FailedPrecondition("nothing was deleted: add --yes to delete this");
    const std::string question = fmt::format("Permanently delete {} of {} {}?", events.value_or(""),
                                             request.bucket, range_text);
    if (!Confirm(question)) return Cancelled("nothing was deleted");
  }
  RemovedSoFar removed;
  if (starts) {
    ASSIGN_OR_RETURN(removed, DeleteByJob(jobs, request, MayDrawProgress() && !session->json()));
  }
  if (session->json()) return session->out().Write(JsonOf(removed));
  if (removed.chunks == 0) return ExitCode::kDone;
  return session->out().Write(fmt::format("deleted {}\n", Counted(removed.events, "event")));
}

}  // namespace

void AddDelete(CommandParser* parser, Session* session) {
  auto options = std::make_shared<DeleteOptions>();
  Command verb = parser->root().AddVerb(kDeleteText);
  verb.Value("--from", &options->from, "start of the time range; required");
  verb.Value("--to", &options->to, "end of the time range (exclusive); required");
  verb.Value("--dc", &options->filter.dc, "only events of this data centre");
  verb.Value("--cell", &options->filter.cell, "only events of this cell");
  verb.Value("--type", &options->filter.type, "only events of this type, or of several: web,api");
  verb.Value("--subtype", &options->filter.subtype, "only events of this subtype");
  verb.Value("--where", &options->where, kWhereHelp);
  verb.Flag("--yes", &options->yes, "do not ask for confirmation");
  verb.OnRun([=] { return RunDelete(session, *options); });
}

}  // namespace carillon
