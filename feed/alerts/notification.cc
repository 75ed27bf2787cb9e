#include "feed/alerts/notification.h"

#include <algorithm>
#include <cmath>
#include <span>
#include <tuple>
#include <utility>
#include <vector>

#include <re2/re2.h>

#include "base/hash.h"
#include "feed/alerts/worsening.h"
#include "query/values/value.h"

namespace carillon {
namespace {

std::string Rfc3339(std::uint64_t second) {
  constexpr std::uint64_t kMicros = 1'000'000;
  std::string text;
  sql::AppendText(sql::Value::Time(static_cast<std::int64_t>(second * kMicros)), &text);
  return text;
}

// Alertmanager refuses all alerts of a request if it cannot parse one generatorURL.
bool IsPlainUrl(const std::string& link) {
  static const RE2 kUrl(
      R"(https?://([\w.-]+|\[[[:xdigit:]:]+\])(:\d+)?([/?]([^%[:cntrl:]]|%[[:xdigit:]]{2})*)?)");
  return RE2::FullMatch(link, kUrl);
}

void WriteForAlertmanager(const Alert& alert, const AlertInstance& instance, std::uint64_t ends_at,
                          JsonWriter* json) {
  AlertLabels labels = instance.row.labels;
  labels.emplace("alertname", alert.name);
  AlertLabels annotations = instance.row.values;
  if (instance.is_failure()) {
    annotations.emplace("summary", fmt::format("alert {} cannot be evaluated", alert.name));
  } else if (!alert.summary.empty()) {
    annotations.emplace("summary", alert.summary);
  }
  if (!alert.link.empty()) annotations.emplace("link", alert.link);
  json->BeginObject().Key("labels").BeginObject();
  for (const auto& [name, value] : labels) json->Field(name, value);
  json->EndObject().Key("annotations").BeginObject();
  for (const auto& [name, value] : annotations) json->Field(name, value);
  json->EndObject().Field("startsAt", Rfc3339(instance.fired_at));
  if (IsPlainUrl(alert.link)) json->Field("generatorURL", alert.link);
  json->Field("endsAt", Rfc3339(ends_at)).EndObject();
}

// The rows of the unsent changes, and then the firing rows.
std::vector<const AlertInstance*> ChangedOrFiring(const AlertState& state) {
  std::vector<const AlertInstance*> rows;
  for (const AlertChange& change : state.changes) {
    if (!change.is_sent) rows.push_back(&change.instance);
  }
  for (const AlertInstance& instance : state.instances) {
    if (instance.phase == AlertPhase::kFiring) rows.push_back(&instance);
  }
  return rows;
}

std::optional<std::string> AlertmanagerBody(const Alert& alert, const AlertState& state) {
  const bool is_muted = IsMuted(alert, state);
  // Alertmanager knows an alert by its labels, so only the newest news of each is sent.
  std::map<AlertLabels, const AlertInstance*> newest;
  for (const AlertInstance* row : is_muted ? RowsKnownAsFiring(state) : ChangedOrFiring(state)) {
    newest[row->row.labels] = row;
  }
  if (newest.empty()) return std::nullopt;
  JsonWriter json;
  json.BeginArray();
  for (const auto& [labels, instance] : newest) {
    const std::uint64_t ends_at = is_muted || instance->phase == AlertPhase::kFiring
                                      ? state.evaluated_at + LifetimeOfRound(alert)
                                      : instance->resolved_at;
    WriteForAlertmanager(alert, *instance, ends_at, &json);
  }
  return json.EndArray().Take();
}

std::string IdOfChange(const Alert& alert, const AlertInstance& changed) {
  JsonWriter json;
  json.BeginArray().Text(alert.name).Number(alert.id).Text(ToString(changed.phase));
  json.Number(changed.active_at);
  for (const auto& [name, value] : changed.row.labels) json.Text(name).Text(value);
  return fmt::format("{:016x}", Hash64(json.EndArray().Take()));
}

// Slack wants three characters escaped.
std::string EscapedForChat(char c) {
  return c == '&' ? "&amp;" : c == '<' ? "&lt;" : c == '>' ? "&gt;" : std::string(1, c);
}

// Chats read markup, links, and mentions in `text`, but not within backticks.
std::string QuotedForChat(std::string_view text) {
  std::string quoted = "`";
  for (const char c : text) {
    quoted += EscapedForChat(c == '`' ? '\'' : static_cast<unsigned char>(c) < ' ' ? ' ' : c);
  }
  return quoted + "`";
}

// The author of a summary may mean a mention, a link, or an escape, unless it is within backticks.
std::string SummaryForChat(const std::string& summary) {
  static const RE2 kMarkup(R"((<(?:[!@#]\w|https?://|mailto:)[^<>]*>|&(?:amp|lt|gt);))");
  std::string text;
  bool is_quoted = false;
  for (re2::StringPiece rest(summary); !rest.empty();) {
    if (std::string markup; !is_quoted && RE2::Consume(&rest, kMarkup, &markup)) {
      text += markup;
      continue;
    }
    if (rest[0] == '`') is_quoted = !is_quoted;
    text += EscapedForChat(rest[0]);
    rest.remove_prefix(1);
  }
  return text;
}

// Three digits, but all of those before the point.
std::string RoundedForChat(double number) {
  constexpr double kThreeDigits = 100;
  return std::abs(number) >= kThreeDigits ? fmt::format("{:.0f}", number)
                                          : fmt::format("{:.3g}", number);
}

std::string AnomalySentenceOf(const AlertInstance& changed) {
  const AlertRow& row = changed.row;
  const std::string series = row.Label("series");
  const std::string measure = row.Label("measure");
  const double scale = measure == "errors" ? 100 : 1;
  const std::string level = RoundedForChat(scale * row.Number("level"));
  const std::string usual = RoundedForChat(scale * row.Number("usual"));
  std::string levels = measure == "errors"
                           ? fmt::format("{}% errors, baseline {}%", level, usual)
                           : fmt::format("{} events a second, baseline {}", level, usual);
  if (measure == "duration") {
    levels = RoundedForChat(row.Number("level") / row.Number("usual")) + " times as slow";
    if (const auto unit = row.values.find("unit"); unit != row.values.end()) {
      levels += fmt::format(", {0} {2}, baseline {1} {2}", level, usual, unit->second);
    }
  }
  if (row.IsOutage() && row.Number("level") == 0) {
    levels = fmt::format("silent, baseline {} events a second", usual);
  }
  const bool is_over = changed.phase == AlertPhase::kResolved;
  return fmt::format("{}: {}{}{}, {} {}", series.empty() ? "all events" : QuotedForChat(series),
                     is_over ? "was " : "", row.labels.contains(kWorseLabel) ? "worse, " : "",
                     levels, is_over ? "from" : "since", Rfc3339(row.Start()));
}

std::string ChatLineOf(const Alert& alert, const AlertInstance& changed) {
  std::string line = fmt::format("{} {}", alert.name, ToString(changed.phase));
  if (!alert.summary.empty() && !changed.is_failure()) line += ": " + SummaryForChat(alert.summary);
  if (alert.anomalies && !changed.is_failure()) {
    line += " (" + AnomalySentenceOf(changed) + ")";
    const auto sample = changed.row.values.find("sample");
    if (sample == changed.row.values.end() || sample->second.empty()) return line;
    return line + " " + QuotedForChat(sample->second);
  }
  static const RE2 kFraction(R"(-?\d+\.\d+)");
  for (const auto& [name, value] : changed.row.labels) {
    line += " " + QuotedForChat(fmt::format("{}={}", name, value));
  }
  // The query no longer returns a resolved row, so its present values are unknown.
  std::string_view caption = changed.phase == AlertPhase::kResolved ? ", last fired with" : "";
  for (const auto& [name, value] : changed.row.values) {
    if (value.empty()) continue;  // the sample of a row that is gone
    line += std::exchange(caption, "");
    const bool is_fraction = RE2::FullMatch(value, kFraction);
    line +=
        " " + QuotedForChat(fmt::format(
                  "{}={}", name, is_fraction ? RoundedForChat(changed.row.Number(name)) : value));
  }
  return line;
}

// The unsent changes that get a line of text, the most important first: outages, then the news
// before the changes that have waited for it, and all events before single series.
std::vector<const AlertChange*> ChangesForChat(const Alert& alert, const AlertState& state) {
  std::vector<const AlertChange*> shown;
  for (std::size_t i = 0; i < state.changes.size(); ++i) {
    const AlertChange& change = state.changes[i];
    // A row that has waited for this message may have changed again meanwhile.
    const bool is_outdated =
        change.is_minor &&
        std::ranges::any_of(std::span(state.changes).subspan(i + 1), [&](const AlertChange& one) {
          return !one.is_sent && one.instance.row.labels == change.instance.row.labels;
        });
    if (!change.is_sent && !is_outdated) shown.push_back(&change);
  }
  if (!alert.anomalies) return shown;
  std::ranges::stable_sort(shown, {}, [](const AlertChange* one) {
    const bool is_outage =
        one->instance.phase == AlertPhase::kFiring && one->instance.row.IsOutage();
    return std::tuple(!is_outage, one->is_minor, one->instance.row.labels.contains("series"));
  });
  return shown;
}

std::optional<std::string> WebhookBody(const Alert& alert, const AlertState& state) {
  constexpr std::size_t kMaxLines = 10;
  if (!HasNews(alert, state)) return std::nullopt;
  JsonWriter json;
  json.BeginObject().Field("alert", alert.name).Field("summary", alert.summary);
  json.Field("link", alert.link).Key("changes").BeginArray();
  for (const AlertChange& change : state.changes) {
    if (change.is_sent) continue;
    json.BeginObject().Field("id", IdOfChange(alert, change.instance));
    WriteInstance(change.instance, &json);
    json.EndObject();
  }
  const std::vector<const AlertChange*> shown = ChangesForChat(alert, state);
  std::string text;
  for (std::size_t i = 0; i < std::min(shown.size(), kMaxLines); ++i) {
    text += (i > 0 ? "\n" : "") + ChatLineOf(alert, shown[i]->instance);
  }
  if (shown.size() > kMaxLines) text += fmt::format("\nand {} more", shown.size() - kMaxLines);
  // These characters would end the link in a chat, and begin markup.
  if (IsPlainUrl(alert.link) && alert.link.find_first_of(" <>`") == std::string::npos) {
    text += "\n" + alert.link;
  }
  return json.EndArray().Field("text", text).EndObject().Take();
}

}  // namespace

std::optional<std::string> NotificationOf(const Alert& alert, const AlertState& state) {
  if (alert.url.empty()) return std::nullopt;
  return alert.format == AlertFormat::kAlertmanager ? AlertmanagerBody(alert, state)
                                                    : WebhookBody(alert, state);
}

std::string HistoryEventOf(const Alert& alert, const AlertInstance& changed) {
  JsonWriter json;
  json.BeginObject().Field("timestamp", changed.changed_at());
  json.Field("id", IdOfChange(alert, changed)).Field("alert", alert.name);
  WriteInstance(changed, &json);
  return json.EndObject().Take() + "\n";
}

}  // namespace carillon
