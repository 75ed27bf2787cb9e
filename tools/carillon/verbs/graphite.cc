#include <algorithm>
#include <memory>
#include <utility>

#include "base/text/units.h"
#include "base/time/event_time.h"
#include "base/time/moment.h"
#include "client/admin/catalog.h"
#include "client/sql.h"
#include "feed/services/graphite/graphite_sender.h"
#include "query/parser/sql.h"
#include "tools/carillon/stop_signal.h"
#include "tools/carillon/verbs/verbs.h"

namespace carillon {
namespace {

const VerbText kGraphiteText = {
    .name = "graphite",
    .group = kForDashboards,
    .description = "Send a view's numbers to Graphite, each second",
    .examples =
        "Each number in a row of the view becomes a metric path. In --names, {column} stands\n"
        "for the number's column name, and {page} for the row's value in the column page. Rows\n"
        "that change are sent again, whatever their age, and carbon keeps the last value. Runs\n"
        "until Ctrl-C, and retries while carbon or the nodes are unreachable. The user needs the\n"
        "read right on the view, and on its events' bucket to follow older changes at once.\n\n"
        "  carillon graphite pages 127.0.0.1:2003 --names 'shop.{page}.{column}'\n"
        "  carillon graphite pages 127.0.0.1:2004 --pickle --last 1h",
};

struct GraphiteOptions {
  std::string view;
  std::string carbon;
  std::string names;
  std::string last = "2m";
  bool pickle = false;
  bool once = false;
};

std::string TextOf(const SqlValue& value) {
  switch (value.kind) {
    case SqlValue::Kind::kNull:
      return "none";
    case SqlValue::Kind::kBool:
      return value.integer != 0 ? "true" : "false";
    case SqlValue::Kind::kInteger:
      return fmt::to_string(value.integer);
    case SqlValue::Kind::kTime:
      return fmt::to_string(value.integer / kSecondUs);
    case SqlValue::Kind::kDouble:
      return fmt::to_string(value.number);
    case SqlValue::Kind::kText:
    case SqlValue::Kind::kJson:
    case SqlValue::Kind::kInterval:
      break;
  }
  return value.text;
}

// Times count in seconds since 1970. nullopt: a text, or null.
std::optional<double> NumberOf(const SqlValue& value) {
  using enum SqlValue::Kind;
  if (value.kind == kDouble) return value.number;
  if (value.kind == kJson) {  // an integer beyond 64 bits
    const std::optional<sql::Value> number = sql::NumberOf(value.text);
    return number ? sql::ToDouble(*number) : std::nullopt;
  }
  const auto integer = static_cast<double>(value.integer);
  if (value.kind == kTime) return integer / kSecondUs;
  return value.kind == kInteger || value.kind == kBool ? std::optional(integer) : std::nullopt;
}

// The cluster, through a client.
class GraphiteClient final : public GraphiteSource {
 public:
  GraphiteClient(Client* client, Catalog* catalog) : client_(client), catalog_(catalog) {}

  StatusOr<std::string> ViewSql(const std::string& view) override {
    ASSIGN_OR_RETURN(const v1::View found, catalog_->FindView(view));
    return found.sql();
  }

  StatusOr<std::vector<ViewRow>> Query(const Series& series, const EpochRange& range) override {
    const auto second = [](Epoch epoch) {
      return SqlValue{.kind = SqlValue::Kind::kInteger,
                      .integer = static_cast<std::int64_t>(epoch.value())};
    };
    ASSIGN_OR_RETURN(const SqlAnswer answer,
                     client_->Query({.sql = series.query,
                                     .parameters = {second(range.first), second(range.limit)}}));
    if (answer.columns != series.names) return Aborted("the view has changed");
    std::vector<ViewRow> rows;
    for (const std::vector<SqlValue>& values : answer.rows) {
      ViewRow& row = rows.emplace_back();
      for (const SqlValue& value : values) row.push_back({TextOf(value), NumberOf(value)});
    }
    return rows;
  }

  StatusOr<BucketChanges> ListChanges(const std::string& bucket,
                                      const std::string& cursor) override {
    return client_->ListChanges(bucket, cursor);
  }

  StatusOr<Tokens> ListHours(const std::string& bucket) override {
    Tokens tokens;
    for (std::optional<Epoch> from = Epoch(0); from;) {
      ASSIGN_OR_RETURN(HoursPage page, client_->ListHours(bucket, {*from, Epoch(kMaxEpoch)}));
      if (page.partial) return Unavailable("too few replicas answer to list the hours");
      tokens.merge(page.tokens);
      from = page.next_from;
    }
    return tokens;
  }

  // Nodes before 0.3.0 name no removed keys, but they list a second whose chunks are all deleted.
  StatusOr<bool> HasDeletions(const std::string& bucket, const EpochRange& range) override {
    const auto is_empty = [](const Second& second) { return second.chunks.empty(); };
    for (std::optional<Epoch> from = range.first; from && *from < range.limit;) {
      ASSIGN_OR_RETURN(const SecondsPage page,
                       client_->ListSeconds({.bucket = bucket, .range = {*from, range.limit}}));
      if (!page.removed.empty() || std::ranges::any_of(page.seconds, is_empty)) return true;
      from = page.next_from;
    }
    return false;
  }

 private:
  Client* const client_;
  Catalog* const catalog_;
};

Outcome RunGraphite(Session* session, const GraphiteOptions& options) {
  if (options.last.find_first_not_of("0123456789") == std::string::npos) {
    return UsageError(InvalidArgument("--last needs a unit: 90s, 2m, 1h"));
  }
  ASSIGN_OR_RETURN(Client* const client, session->client());
  ASSIGN_OR_RETURN(Catalog* const catalog, session->catalog());
  GraphiteClient source(client, catalog);
  const std::unique_ptr<Carbon> carbon = Carbon::Open(options.carbon, options.pickle);
  GraphiteSender sender({.view = options.view, .paths = options.names, .warn = PrintError}, &source,
                        carbon.get());
  if (options.once) {
    ASSIGN_OR_RETURN(const Epoch recent, ParseMoment("--last", options.last, Now()));
    ASSIGN_OR_RETURN(const std::size_t points, sender.SendRecent(recent));
    RETURN_IF_ERROR(session->out().Write(fmt::format("sent {}\n", Counted(points, "number"))));
    return sender.has_shared_path() ? ExitCode::kPartial : ExitCode::kDone;
  }
  StopSignal stop;
  std::string told;
  while (true) {
    const Instant began = SystemClock().Now();
    ASSIGN_OR_RETURN(const Epoch recent, ParseMoment("--last", options.last, Now()));
    const Status status = sender.Step(recent, Now());
    if (status.code() == StatusCode::kInvalidArgument) return status;
    const std::string trouble(Message(status));
    if (!trouble.empty() && trouble != told) PrintError(trouble + "; continuing");
    told = trouble;
    const bool pauses = !status.ok() || !sender.is_behind();
    if (stop.WaitUntil(began + std::chrono::seconds(pauses ? 1 : 0))) return ExitCode::kDone;
  }
}

}  // namespace

void AddGraphite(CommandParser* parser, Session* session) {
  auto options = std::make_shared<GraphiteOptions>();
  Command verb = parser->root().AddVerb(kGraphiteText);
  verb.Positional("VIEW", &options->view, "the view to send", Names::kBuckets);
  verb.Positional("HOST:PORT", &options->carbon, "carbon's plaintext or pickle address",
                  Names::kOther);
  verb.Value("--names", &options->names,
             "template of the paths (VIEW, its GROUP BY values, and the column)");
  verb.Value("--last", &options->last, "how far back to send at the start: 2m, 1h");
  verb.Flag("--pickle", &options->pickle, "use the pickle protocol instead of plaintext");
  verb.Flag("--once", &options->once, "send once and exit");
  verb.OnRun([=] { return RunGraphite(session, *options); });
}

}  // namespace carillon
