#include <map>
#include <memory>

#include "base/chunk/dictionary.h"
#include "base/json_writer.h"
#include "base/units.h"
#include "client/range_removal.h"
#include "query/event_filter.h"
#include "tools/carillon/definitions.h"
#include "tools/carillon/event_question.h"
#include "tools/carillon/input/time_text.h"
#include "tools/carillon/output/table.h"
#include "tools/carillon/second_list.h"
#include "tools/carillon/verbs/range_options.h"
#include "tools/carillon/verbs/type_hint.h"
#include "tools/carillon/verbs/verbs.h"

namespace carillon {
namespace {

struct DeleteOptions : RangeOptions {
  std::string where;
  bool yes = false;
};

const VerbText kDeleteText = {
    .name = "delete",
    .group = kForAdmins,
    .description = "Permanently delete the events of a time range",
    .examples =
        "Shows the matching events by type and asks for confirmation; scripts need --yes.\n"
        "Deletion is permanent, and frees the disk space within a minute. You can load the same\n"
        "events again. Events that are written to the range later are not deleted.\n\n"
        "  carillon delete --from 2015-05-17T10:05:00Z --to 2015-05-17T10:06:00Z\n"
        "  carillon delete --bucket shop --from 0 --to -30d --type web,api --yes\n"
        "  carillon delete --from -30d --to now --where \"visitor = 'u12345'\"",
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

StatusOr<Content> Look(Client* client, const ListQuery& query, TypeHint* hint) {
  Content content;
  RETURN_IF_ERROR(ForEachSecond(client, query, [&](const Second& second) {
    for (const ChunkInfo& chunk : second.chunks) {
      content[chunk.key.type].Add({1, chunk.events, chunk.value_bytes});
      hint->Saw(chunk.key.type);
    }
    return OkStatus();
  }));
  return content;
}

// Of single events it is not known which chunks they are in.
StatusOr<Content> LookAtEvents(Client* client, const RangeQuery& range, const std::string& where) {
  SqlQuestion question = AskEvents("type, count(*)", range, where);
  question.sql += " GROUP BY type";
  ASSIGN_OR_RETURN(const SqlAnswer answer, client->Query(question));
  Content content;
  for (const std::vector<SqlValue>& row : answer.rows) {
    content[row[0].text].events = static_cast<std::uint64_t>(row[1].integer);
  }
  return content;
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

// The bucket's limit of a chunk.
StatusOr<std::size_t> MaxChunkBytes(Session* session) {
  ASSIGN_OR_RETURN(ClusterAdmin* const admin, session->admin());
  ASSIGN_OR_RETURN(const ClusterView view, admin->View());
  const auto bucket = view.state->buckets.find(session->options.bucket);
  if (bucket == view.state->buckets.end()) {
    return NotFound("no bucket '{}'", session->options.bucket);
  }
  return bucket->second.max_chunk_bytes;
}

// Whoever erases a person's data must know where some of it stays. Who may not look is not told.
void TellWhatStays(Session* session, Client* client, const EpochRange& range,
                   const Content& content) {
  const std::string& bucket = session->options.bucket;
  const StatusOr<NamedBucket> found = session->FindBucket();
  const std::uint64_t ttl = found.ok() ? found->properties.ttl_seconds : 0;
  const bool has_expired = ttl != 0 && range.first.value() + ttl < Now().value() + 3600;
  const auto views = has_expired ? ReadDefinedViews(client) : std::vector<DefinedView>();
  for (const DefinedView& one : views.value_or(std::vector<DefinedView>())) {
    if (!one.IsOf(bucket)) continue;
    fmt::print(stderr, "carillon: view {} keeps its rows for hours whose events have expired\n",
               one.name);
  }
  bool has_dictionary = false;
  const ListQuery dictionaries{
      .bucket = kDictionaryBucket, .range = kFirstSecond, .filter = {.subtype = bucket}};
  (void)ForEachSecond(client, dictionaries, [&](const Second& second) {
    for (const ChunkInfo& chunk : second.chunks) has_dictionary |= content.contains(chunk.key.type);
    return OkStatus();
  });
  if (!has_dictionary) return;
  fmt::print(stderr,
             "carillon: bucket 'dictionaries' keeps samples of the first events of these types: "
             "other chunks need them\n");
}

Outcome RunDelete(Session* session, const DeleteOptions& options) {
  if (options.from.empty() || options.to.empty()) {
    return UsageError(InvalidArgument("--from and --to are required: deletion is permanent"));
  }
  ASSIGN_OR_USAGE(const EpochRange range, options.Range());
  ASSIGN_OR_USAGE(const Filter filter, options.MakeFilter());
  // Nodes refuse it too, but only after the question.
  RETURN_IF_ERROR(session->CheckUpgraded("cannot delete events"));
  ASSIGN_OR_RETURN(Client* const client, session->client());
  const ListQuery query{session->options.bucket, range, filter, 0, false};
  TypeHint hint(filter.type);
  const RangeQuery events{query.bucket, range, filter};
  std::unique_ptr<EventFilter> others;  // what stays
  if (!options.where.empty() && FindView(client, query.bucket).ok()) {
    return FailedPrecondition(
        "{} is a view: its rows are computed from events and cannot be deleted directly",
        query.bucket);
  }
  if (!options.where.empty()) {
    const WallTime now = SystemClock().WallNow();
    ASSIGN_OR_USAGE(others, EventFilter::Make(options.where, now));
    ASSIGN_OR_USAGE(others,
                    EventFilter::Make(fmt::format("({}\n) IS NOT TRUE", options.where), now));
  }
  ASSIGN_OR_RETURN(const Content content, others == nullptr
                                              ? Look(client, query, &hint)
                                              : LookAtEvents(client, events, options.where));
  OfType all;
  for (const auto& [type, of] : content) all.Add(of);
  if (!session->json()) {
    RETURN_IF_ERROR(session->out().Write(content.empty() ? "nothing to delete in this range\n"
                                                         : DeletionTable(content, all)));
    RETURN_IF_ERROR(session->out().Flush());
  }
  if (content.empty() && others != nullptr) {
    PrintError("no event meets the condition. A misspelt field is null: see carillon types");
  }
  hint.Give(client, session->options.bucket, range);
  TellWhatStays(session, client, range, content);
  if (!content.empty() && !options.yes) {
    if (!IsTerminal(0)) return FailedPrecondition("nothing was deleted: add --yes to delete this");
    const std::string question =
        fmt::format("Permanently delete {} from {}?", Counted(all.events, "event"), query.bucket);
    if (!Confirm(question)) return Cancelled("nothing was deleted");
  }
  RemovedSoFar removed;
  if (!content.empty()) {
    const bool draws = IsTerminal(2) && !session->json();
    const auto report = [&](const RemovedSoFar& so_far) {
      if (draws) fmt::print(stderr, "\r{} deleted", FormatCount(so_far.events));
    };
    if (others == nullptr) {
      ASSIGN_OR_RETURN(removed, RemoveRange(client, query, report));
    } else {
      ASSIGN_OR_RETURN(const std::size_t max_chunk_bytes, MaxChunkBytes(session));
      const auto stay = [&](const ChunkKey& key, ByteSpan all_of_it) {
        return others->Choose(key, all_of_it);
      };
      ASSIGN_OR_RETURN(removed, RemoveEvents(client, events, max_chunk_bytes, stay, report));
    }
    if (draws) fmt::print(stderr, "\r");
  }
  if (session->json()) return session->out().Write(JsonOf(removed));
  if (removed.chunks == 0) return ExitCode::kDone;
  return session->out().Write(fmt::format("deleted {}\n", Counted(removed.events, "event")));
}

}  // namespace

void AddDelete(CommandParser* parser, Session* session) {
  auto options = std::make_shared<DeleteOptions>();
  Command verb = parser->root().AddVerb(kDeleteText);
  verb.Value("--from", &options->from, "first second; required");
  verb.Value("--to", &options->to, "second to stop before; required");
  AddFilter(&verb, options.get());
  verb.Value("--where", &options->where, kWhereHelp);
  verb.Flag("--yes", &options->yes, "do not ask for confirmation");
  verb.OnRun([=] { return RunDelete(session, *options); });
}

}  // namespace carillon
