#include <curl/curl.h>
#include <poll.h>

#include <algorithm>
#include <map>
#include <memory>
#include <tuple>
#include <utility>

#include <absl/strings/str_replace.h>
#include <fmt/ranges.h>

#include "base/event_time.h"
#include "base/moment.h"
#include "base/units.h"
#include "client/catalog.h"
#include "client/sql.h"
#include "query/sql.h"
#include "tools/carillon/output/graphite.h"
#include "tools/carillon/stop_signal.h"
#include "tools/carillon/verbs/verbs.h"

namespace carillon {
namespace {

constexpr int kPatienceMs = 30'000;

const VerbText kGraphiteText = {
    .name = "graphite",
    .group = kForDashboards,
    .description = "Send a view's numbers to Graphite, each second",
    .examples =
        "Each number in a row of the view becomes a metric path. In --names, {column} stands\n"
        "for the number's column name, and {page} for the row's value in the column page. Rows\n"
        "that change are sent again, and carbon keeps the last value. Runs until Ctrl-C, and\n"
        "retries while carbon or the nodes are unreachable. The user needs the read right on\n"
        "the view and on the bucket 'views'.\n\n"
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

// A connection to carbon, which never answers.
class Carbon {
 public:
  explicit Carbon(std::string address) : address_(std::move(address)) {}

  // Whether it has what was sent so far. A carbon that has closed the connection may have lost it,
  // and the first bytes that are sent there would vanish without an error.
  bool IsConnected() {
    if (easy_ != nullptr && Await(POLLIN, 0)) easy_.reset();
    return easy_ != nullptr;
  }

  Status Send(std::string_view bytes) {
    if (bytes.empty()) return OkStatus();
    if (easy_ == nullptr) RETURN_IF_ERROR(Connect());
    while (!bytes.empty()) {
      std::size_t sent = 0;
      const CURLcode code = curl_easy_send(easy_.get(), bytes.data(), bytes.size(), &sent);
      // A carbon whose cache is full takes nothing for a while.
      if (code != CURLE_OK && (code != CURLE_AGAIN || !Await(POLLOUT, kPatienceMs))) {
        easy_.reset();
        return Unavailable("carbon at {}: {}", address_, curl_easy_strerror(code));
      }
      bytes.remove_prefix(sent);
    }
    return OkStatus();
  }

 private:
  bool Await(short events, int milliseconds) {
    curl_socket_t socket = CURL_SOCKET_BAD;
    curl_easy_getinfo(easy_.get(), CURLINFO_ACTIVESOCKET, &socket);
    pollfd wanted{.fd = socket, .events = events, .revents = 0};
    return socket == CURL_SOCKET_BAD || ::poll(&wanted, 1, milliseconds) == 1;
  }

  Status Connect() {
    easy_.reset(curl_easy_init());
    curl_easy_setopt(easy_.get(), CURLOPT_URL, ("http://" + address_).c_str());
    curl_easy_setopt(easy_.get(), CURLOPT_CONNECT_ONLY, 1L);
    curl_easy_setopt(easy_.get(), CURLOPT_PROXY, "");
    curl_easy_setopt(easy_.get(), CURLOPT_CONNECTTIMEOUT, 5L);
    const CURLcode code = curl_easy_perform(easy_.get());
    if (code == CURLE_OK) return OkStatus();
    easy_.reset();
    return Unavailable("carbon at {}: {}", address_, curl_easy_strerror(code));
  }

  const std::string address_;
  std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> easy_{nullptr, &curl_easy_cleanup};
};

// What the columns of a view are to Graphite.
struct Series {
  std::string question;          // for the groups after the second $1
  std::size_t time = 0;          // the column
  std::int64_t bin_seconds = 1;  // of the time
  std::vector<std::string> names;
  std::vector<std::size_t> keys;    // columns that tell groups apart: parts of the paths
  std::vector<std::size_t> values;  // aggregates
  std::string paths;                // with {names}
};

std::string QuotedName(const std::string& name) {
  return '"' + absl::StrReplaceAll(name, {{"\"", "\"\""}}) + '"';
}

// Groups that share a path would overwrite each other's numbers.
Status CheckPaths(const Series& series) {
  std::vector<std::string> parts;
  for (const std::size_t key : series.keys) parts.push_back("{" + series.names[key] + "}");
  parts.emplace_back("{column}");
  std::string rest = series.paths;
  for (const std::string& part : parts) {
    const bool is_needed = part != "{column}" || series.values.size() > 1;
    if (is_needed && rest.find(part) == std::string::npos) {
      return InvalidArgument("--names lacks {}: different numbers would get one path", part);
    }
    absl::StrReplaceAll({{part, ""}}, &rest);
  }
  if (rest.find_first_of("{} \t\r\n") == std::string::npos && sql::WholeText(rest) == rest) {
    return OkStatus();
  }
  return InvalidArgument(
      "--names must be UTF-8. It may contain {}, but no other braces and no spaces",
      fmt::join(parts, ", "));
}

StatusOr<Series> SeriesOf(Session* session, const GraphiteOptions& options) {
  ASSIGN_OR_RETURN(Catalog* const catalog, session->catalog());
  ASSIGN_OR_RETURN(const v1::View view, catalog->FindView(options.view));
  ASSIGN_OR_RETURN(const auto query, sql::ParseSql(view.sql(), {}));
  Series series{.paths = GraphiteName(options.view)};
  for (const sql::Output& output : query->outputs) {
    const std::size_t column = series.names.size();
    series.names.push_back(output.name);
    bool is_aggregate = false;
    sql::ForEachSlot(output.value, [&](std::uint32_t slot) {
      is_aggregate = is_aggregate || slot >= query->keys.size();
    });
    const bool is_key = !is_aggregate && output.value.op == sql::Op::kSlot;
    const auto bin = is_key ? sql::BinOfKey(*query, query->keys[output.value.slot]) : std::nullopt;
    if (is_aggregate) {
      series.values.push_back(column);
    } else if (bin && series.question.empty()) {
      series.time = column;
      series.bin_seconds = std::max<std::int64_t>(*bin / kSecondUs, 1);
      series.question = fmt::format("SELECT * FROM {} WHERE {} > $1", QuotedName(options.view),
                                    QuotedName(output.name));
    } else {
      series.keys.push_back(column);
      series.paths += ".{" + output.name + "}";
    }
  }
  series.paths = options.names.empty() ? series.paths + ".{column}" : options.names;
  RETURN_IF_ERROR(CheckPaths(series));
  return series;
}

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

std::vector<GraphitePoint> PointsOf(const SqlAnswer& answer, const Series& series) {
  std::vector<GraphitePoint> points;
  for (const std::vector<SqlValue>& row : answer.rows) {
    std::string path = series.paths;
    for (const std::size_t key : series.keys) {
      absl::StrReplaceAll({{"{" + series.names[key] + "}", GraphiteName(TextOf(row[key]))}}, &path);
    }
    const auto epoch = static_cast<std::uint64_t>(NumberOf(row[series.time]).value_or(0));
    for (const std::size_t column : series.values) {
      const std::optional<double> value = NumberOf(row[column]);
      if (!value) continue;
      const std::string name = GraphiteName(series.names[column]);
      points.push_back({absl::StrReplaceAll(path, {{"{column}", name}}), epoch, *value});
    }
  }
  return points;
}

struct Sent {
  std::map<std::pair<std::string, std::uint64_t>, double> values;  // by path and second
  bool has_shared_path = false;                                    // and has said so
};

// Of several numbers with one path and second carbon keeps the last: only that one stays.
void KeepLastOfEach(std::vector<GraphitePoint>* points, Sent* sent) {
  const auto key_of = [](const GraphitePoint& point) { return std::tie(point.epoch, point.path); };
  std::stable_sort(points->begin(), points->end(),
                   [&](const auto& a, const auto& b) { return key_of(a) < key_of(b); });
  const auto is_same = [&](const auto& a, const auto& b) { return key_of(a) == key_of(b); };
  const auto shared = std::adjacent_find(points->begin(), points->end(), is_same);
  if (shared == points->end()) return;
  if (!std::exchange(sent->has_shared_path, true)) {
    PrintError(
        fmt::format("several numbers get the path {} in one second, and Graphite keeps one: the "
                    "view must select every GROUP BY column, use bins of 1 s or more, and have "
                    "strings that differ in more than punctuation",
                    shared->path));
  }
  points->erase(points->begin(), std::unique(points->rbegin(), points->rend(), is_same).base());
}

// Sends what has changed since the last time. The view may have been made anew meanwhile.
StatusOr<std::size_t> SendChanges(Session* session, Client* client, const GraphiteOptions& options,
                                  Carbon* carbon, Sent* sent) {
  ASSIGN_OR_RETURN(const Epoch first, ParseMoment("--last", options.last, Now()));
  ASSIGN_OR_RETURN(const Series series, SeriesOf(session, options));
  const SqlValue after{.kind = SqlValue::Kind::kInteger,
                       .integer = static_cast<std::int64_t>(first.value()) - series.bin_seconds};
  ASSIGN_OR_RETURN(const SqlAnswer answer,
                   client->Query({.sql = series.question, .parameters = {after}}));
  if (answer.columns != series.names) return Aborted("view {} has changed", options.view);
  std::vector<GraphitePoint> points = PointsOf(answer, series);
  KeepLastOfEach(&points, sent);
  if (!carbon->IsConnected()) sent->values.clear();
  decltype(sent->values) now;
  std::erase_if(points, [&](const GraphitePoint& point) {
    const std::pair key(point.path, point.epoch);
    now[key] = point.value;
    const auto before = sent->values.find(key);
    return before != sent->values.end() && before->second == point.value;
  });
  RETURN_IF_ERROR(carbon->Send(options.pickle ? GraphitePickle(points) : GraphitePlain(points)));
  sent->values = std::move(now);
  return points.size();
}

Outcome RunGraphite(Session* session, const GraphiteOptions& options) {
  if (options.last.find_first_not_of("0123456789") == std::string::npos) {
    return UsageError(InvalidArgument("--last needs a unit: 90s, 2m, 1h"));
  }
  ASSIGN_OR_RETURN(Client* const client, session->client());
  Carbon carbon(options.carbon);
  Sent sent;
  StopSignal stop;
  std::string told;
  while (true) {
    const auto points = SendChanges(session, client, options, &carbon, &sent);
    if (options.once) {
      RETURN_IF_ERROR(points.status());
      RETURN_IF_ERROR(session->out().Write(fmt::format("sent {}\n", Counted(*points, "number"))));
      return sent.has_shared_path ? ExitCode::kPartial : ExitCode::kDone;
    }
    if (points.status().code() == StatusCode::kInvalidArgument) return points.status();
    const std::string trouble(points.ok() ? "" : Message(points.status()));
    if (!trouble.empty() && trouble != told) PrintError(trouble + "; continuing");
    told = trouble;
    if (stop.WaitUntil(SystemClock().Now() + std::chrono::seconds(1))) return ExitCode::kDone;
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
  verb.Value("--last", &options->last, "how far back to check for late events: 2m, 1h");
  verb.Flag("--pickle", &options->pickle, "use the pickle protocol instead of plaintext");
  verb.Flag("--once", &options->once, "send once and exit");
  verb.OnRun([=] { return RunGraphite(session, *options); });
}

}  // namespace carillon
