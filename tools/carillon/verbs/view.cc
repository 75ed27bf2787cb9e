#include <algorithm>
#include <memory>

#include <fmt/ranges.h>

#include "base/json_writer.h"
#include "base/moment.h"
#include "base/units.h"
#include "query/fingerprint.h"
#include "query/sql.h"
#include "tools/carillon/definitions.h"
#include "tools/carillon/input/time_text.h"
#include "tools/carillon/output/table.h"
#include "tools/carillon/second_list.h"
#include "tools/carillon/verbs/bucket_verbs.h"
#include "tools/carillon/verbs/verbs.h"

namespace carillon {
namespace {

const VerbText kViewText = {
    .name = "view",
    .group = kForDashboards,
    .description = "Manage views, which store the result of a GROUP BY query",
    .examples =
        "Query a view like a bucket, with its name after FROM. Rows of completed hours are\n"
        "stored, and recomputed when late events arrive. Rows of the current hour are computed\n"
        "for each query. Stored rows stay for the view's own ttl, even after the events expire.\n\n"
        "  carillon view create pages \"SELECT date_bin('1 min', time) AS t, page, count(*) AS n\n"
        "    FROM events GROUP BY t, page\"\n"
        "  carillon sql \"SELECT page, sum(n) FROM pages WHERE t > '-30d' GROUP BY page\"\n"
        "  carillon view list\n"
        "  carillon view show pages\n"
        "  carillon view remove pages",
};

struct ViewCreateOptions {
  std::string name;
  std::string sql;
  std::string ttl = "400d";
  std::string since;
};

Status CheckSql(Session* session, const std::string& text) {
  ASSIGN_OR_RETURN(const auto query, sql::ParseSql(text, {}));
  RETURN_IF_ERROR(sql::CheckView(*query));
  constexpr std::int64_t kLaterUs = 1'234'567'890'123'456;  // any other day and time of day
  ASSIGN_OR_RETURN(const auto later, sql::ParseSql(text, {.now_us = kLaterUs}));
  if (sql::FingerprintOf(*later) != sql::FingerprintOf(*query)) {
    return InvalidArgument(
        "a view cannot depend on now(), because its rows are stored: use now() in queries on the "
        "view");
  }
  return session->FindBucket(query->bucket).status();
}

Outcome RunViewCreate(Session* session, const ViewCreateOptions& options) {
  sql::View view{.sql = options.sql};
  ASSIGN_OR_USAGE(const std::uint64_t ttl, ParseTtl(options.ttl));
  if (!options.since.empty()) {
    ASSIGN_OR_USAGE(const Epoch since, ParseMoment("--since", options.since, Now()));
    view.since = since.value();
  }
  ASSIGN_OR_RETURN(Client* const client, session->client());
  RETURN_IF_ERROR(session->CheckUpgraded("cannot create views"));
  if (const Status status = CheckSql(session, options.sql); !status.ok()) return UsageError(status);
  if (FindView(client, options.name).ok()) {
    return AlreadyExists("view '{0}' already exists: see carillon view show {0}", options.name);
  }
  RETURN_IF_ERROR(
      client
          ->CreateBucket(options.name, {.ttl_seconds = ttl, .max_chunk_bytes = kMaxChunkBytesLimit})
          .status());
  RETURN_IF_ERROR(
      Define(client, kViewsBucket, kViewType, options.name, sql::EncodeView(options.name, view)));
  if (session->json()) return session->out().Write(sql::EncodeView(options.name, view));
  return session->out().Write(fmt::format(
      "created view {0}: try carillon sql \"SELECT * FROM {0} LIMIT 10\"\n", options.name));
}

std::string OnOneLine(std::string text) {
  std::replace(text.begin(), text.end(), '\n', ' ');
  return text;
}

Outcome RunViewList(Session* session) {
  ASSIGN_OR_RETURN(Client* const client, session->client());
  ASSIGN_OR_RETURN(const std::vector<DefinedView> all, ReadDefinedViews(client));
  if (session->json()) {
    for (const DefinedView& one : all) {
      RETURN_IF_ERROR(session->out().Write(sql::EncodeView(one.name, one.view)));
    }
    return ExitCode::kDone;
  }
  if (all.empty()) return session->out().Write("no views: see carillon view create --help\n");
  Table table({{"view"}, {"ttl"}, {"select"}});
  for (const DefinedView& one : all) {
    const StatusOr<NamedBucket> bucket = session->FindBucket(one.name);
    if (bucket.status().code() != StatusCode::kNotFound) RETURN_IF_ERROR(bucket.status());
    table.Add({one.name, bucket.ok() ? FormatTtl(bucket->properties.ttl_seconds) : "partly removed",
               OnOneLine(one.view.sql)});
  }
  return session->out().Write(table.Render());
}

// What the nodes have stored of a view.
struct Kept {
  std::uint64_t hours = 0;
  std::uint64_t days = 0;
  std::uint64_t bytes = 0;  // of one copy
  EpochRange range = {};    // from the first hour to the end of the last
};

StatusOr<Kept> ReadKept(Client* client, const std::string& view) {
  constexpr std::uint64_t kHour = 3600;
  Kept kept;
  const auto count = [&](const Second& second) {
    bool has_hour = false;  // in one version or more
    bool has_day = false;
    for (const ChunkInfo& chunk : second.chunks) {
      has_hour = has_hour || chunk.key.type == kHourType;
      has_day = has_day || chunk.key.type == kDayType;
      kept.bytes += chunk.value_bytes;
    }
    if (has_day) ++kept.days;
    if (has_hour && kept.hours++ == 0) kept.range.first = second.epoch;
    if (has_hour) kept.range.limit = Epoch(second.epoch.value() + kHour);
    return OkStatus();
  };
  RETURN_IF_ERROR(ForEachSecond(client, {.bucket = view, .range = kAllTime}, count));
  return kept;
}

std::string KeptText(const Kept& kept) {
  if (kept.hours == 0) return "nothing yet: queries read the events";
  return fmt::format("{} from {} to {}, with {} merged: {}", Counted(kept.hours, "hour"),
                     FormatTime(kept.range.first), FormatTime(kept.range.limit),
                     Counted(kept.days, "day"), FormatBytes(kept.bytes));
}

Outcome RunViewShow(Session* session, const std::string& name) {
  ASSIGN_OR_RETURN(Client* const client, session->client());
  ASSIGN_OR_RETURN(const DefinedView one, FindView(client, name));
  ASSIGN_OR_RETURN(const NamedBucket bucket, session->FindBucket(name));
  ASSIGN_OR_RETURN(const auto query, sql::ParseSql(one.view.sql, {}));
  ASSIGN_OR_RETURN(const Kept kept, ReadKept(client, name));
  std::vector<std::string> columns;
  for (const sql::Output& output : query->outputs) columns.push_back(output.name);
  if (session->json()) {
    JsonWriter json;
    json.BeginObject().Field("name", name).Field("sql", one.view.sql);
    json.Field("since", one.view.since).Field("bucket", query->bucket);
    json.Field("ttl_seconds", bucket.properties.ttl_seconds).Key("columns").BeginArray();
    for (const std::string& column : columns) json.Text(column);
    json.EndArray().Key("kept").BeginObject().Field("hours", kept.hours).Field("days", kept.days);
    json.Field("bytes", kept.bytes).Field("from", kept.range.first.value());
    json.Field("to", kept.range.limit.value()).EndObject();
    return session->out().Write(json.EndObject().Take() + "\n");
  }
  const std::string since =
      one.view.since == 0 ? "the oldest event" : FormatTime(Epoch(one.view.since));
  return session->out().Write(fmt::format(
      "select   {}\ncolumns  {}\nsince    {}\nttl      {}\nkept     {}\n", OnOneLine(one.view.sql),
      fmt::join(columns, ", "), since, FormatTtl(bucket.properties.ttl_seconds), KeptText(kept)));
}

Outcome RunViewRemove(Session* session, const std::string& name, bool yes) {
  ASSIGN_OR_RETURN(Client* const client, session->client());
  ASSIGN_OR_RETURN(const DefinedView view, FindView(client, name));
  if (!yes) {
    constexpr char kLoss[] = "Rows for expired events cannot be recomputed";
    if (!IsTerminal(0)) return FailedPrecondition("nothing was removed: add --yes. {}", kLoss);
    if (!Confirm(fmt::format("{}. Remove view {}?", kLoss, name))) {
      return Cancelled("nothing was removed");
    }
  }
  // The definition goes last, so that the command can be repeated when it was interrupted.
  const Status removed = RemoveBucket(session, name);
  if (removed.code() != StatusCode::kNotFound) RETURN_IF_ERROR(removed);
  RETURN_IF_ERROR(Undefine(client, kViewsBucket, view.key));
  if (session->json()) return session->out().Write(fmt::format("{{\"removed\":\"{}\"}}\n", name));
  return session->out().Write(fmt::format("removed view {}; its events stay\n", name));
}

}  // namespace

void AddView(CommandParser* parser, Session* session) {
  Command view = parser->root().AddVerb(kViewText);
  view.RequireVerb();
  Command list = view.AddVerb({"list", "", "List all views", "  carillon view list"});
  list.OnRun([=] { return RunViewList(session); });

  auto shown = std::make_shared<std::string>();
  Command show = view.AddVerb({"show", "", "Show a view's SELECT, and how much of it is stored",
                               "  carillon view show pages"});
  show.Positional("NAME", shown.get(), "the view", Names::kBuckets);
  show.OnRun([=] { return RunViewShow(session, *shown); });

  auto created = std::make_shared<ViewCreateOptions>();
  Command create = view.AddVerb(
      {"create", "", "Define a view",
       "A view groups the events of a bucket by time, and optionally by other expressions.\n\n"
       "  carillon view create slow \"SELECT date_trunc('hour', time) AS t, customer, count(*) AS "
       "n,\n"
       "    percentile_cont(0.99) WITHIN GROUP (ORDER BY ms) AS p99 FROM events GROUP BY 1, 2\""});
  create.Positional("NAME", &created->name, "name of the view", Names::kOther);
  create.Positional("SELECT", &created->sql, "the query, with GROUP BY", Names::kOther);
  create.Value("--ttl", &created->ttl, "how long rows are kept: 400d, forever");
  create.Value("--since", &created->since, "leave out older events: -7d, 2026-12-01 (none)");
  create.OnRun([=] { return RunViewCreate(session, *created); });

  struct Removed {
    std::string name;
    bool yes = false;
  };
  auto removed = std::make_shared<Removed>();
  Command remove = view.AddVerb({"remove", "", "Remove a view and its stored rows",
                                 "The events are not deleted.\n\n"
                                 "  carillon view remove pages"});
  remove.Positional("NAME", &removed->name, "the view", Names::kBuckets);
  remove.Flag("--yes", &removed->yes, "do not ask for confirmation");
  remove.OnRun([=] { return RunViewRemove(session, removed->name, removed->yes); });
}

}  // namespace carillon
