#include "feed/alerts/notification.h"

#include <algorithm>
#include <cmath>

#include <re2/re2.h>

#include "base/hash.h"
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

std::optional<std::string> AlertmanagerBody(const Alert& alert, const AlertState& state) {
  if (state.evaluated_at < alert.muted_until && !HasNews(alert, state)) return std::nullopt;
  // Alertmanager knows an alert by its labels, so only the newest news of each is sent.
  std::map<AlertLabels, const AlertInstance*> newest;
  for (const AlertChange& change : state.changes) {
    if (!change.is_sent) newest[change.instance.row.labels] = &change.instance;
  }
  for (const AlertInstance& instance : state.instances) {
    if (instance.phase == AlertPhase::kFiring) newest[instance.row.labels] = &instance;
  }
  if (newest.empty()) return std::nullopt;
  JsonWriter json;
  json.BeginArray();
  for (const auto& [labels, instance] : newest) {
    const std::uint64_t ends_at = instance->phase == AlertPhase::kFiring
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

// Chats read markup, links, and mentions in `text`, but not within backticks. Slack also wants
// three characters escaped.
std::string QuotedForChat(std::string_view text) {
  std::string quoted = "`";
  for (const char c : text) {
    if (c == '&' || c == '<' || c == '>') {
      quoted += c == '&' ? "&amp;" : c == '<' ? "&lt;" : "&gt;";
    } else {
      quoted += c == '`' ? '\'' : static_cast<unsigned char>(c) < ' ' ? ' ' : c;
    }
  }
  return quoted + "`";
}

// Three digits, but all of those before the point.
std::string RoundedForChat(double number) {
  constexpr double kThreeDigits = 100;
  return std::abs(number) >= kThreeDigits ? fmt::format("{:.0f}", number)
                                          : fmt::format("{:.3g}", number);
}

std::string AnomalySentenceOf(const AnomalySource& source, const AlertRow& row) {
  const std::string series = row.Label("series");
  const std::string measure = row.Label("measure");
  const double scale = measure == "errors" ? 100 : 1;
  const std::string level = RoundedForChat(scale * row.Number("level"));
  const std::string usual = RoundedForChat(scale * row.Number("usual"));
  const std::string_view unit =
      source.duration.ends_with("_ms") || source.duration == "ms" ? " ms" : "";
  const std::string levels =
      measure == "errors"  ? fmt::format("{}% errors, usually {}%", level, usual)
      : measure == "count" ? fmt::format("{} events a second, usually {}", level, usual)
                           : fmt::format("{0} times as slow, {1}{3} instead of {2}{3}",
                                         RoundedForChat(row.Number("level") / row.Number("usual")),
                                         level, usual, unit);
  return fmt::format("{}: {}, since {}", series.empty() ? "all events" : QuotedForChat(series),
                     levels, Rfc3339(static_cast<std::uint64_t>(row.Number("start"))));
}

std::string ChatLineOf(const Alert& alert, const AlertInstance& changed) {
  std::string line = fmt::format("{} {}", alert.name, ToString(changed.phase));
  if (!alert.summary.empty() && !changed.is_failure()) line += ": " + alert.summary;
  if (alert.anomalies && !changed.is_failure())
    return line + " (" + AnomalySentenceOf(*alert.anomalies, changed.row) + ")";
  static const RE2 kFraction(R"(-?\d+\.\d+)");
  for (const auto& [name, value] : changed.row.labels) {
    line += " " + QuotedForChat(fmt::format("{}={}", name, value));
  }
  for (const auto& [name, value] : changed.row.values) {
    const bool is_fraction = RE2::FullMatch(value, kFraction);
    line +=
        " " + QuotedForChat(fmt::format(
                  "{}={}", name, is_fraction ? RoundedForChat(changed.row.Number(name)) : value));
  }
  return line;
}

std::optional<std::string> WebhookBody(const Alert& alert, const AlertState& state) {
  constexpr std::size_t kMaxLines = 10;
  if (!HasNews(alert, state)) return std::nullopt;
  JsonWriter json;
  json.BeginObject().Field("alert", alert.name).Field("summary", alert.summary);
  json.Field("link", alert.link).Key("changes").BeginArray();
  std::string text;
  std::size_t count = 0;
  for (const AlertChange& change : state.changes) {
    if (change.is_sent) continue;
    json.BeginObject().Field("id", IdOfChange(alert, change.instance));
    WriteInstance(change.instance, &json);
    json.EndObject();
    // A row that has waited for this message may have ended meanwhile.
    const bool is_outdated = change.is_minor && change.instance.phase == AlertPhase::kFiring &&
                             std::ranges::none_of(state.instances, [&](const AlertInstance& one) {
                               return one.row.labels == change.instance.row.labels;
                             });
    if (is_outdated) continue;
    if (++count <= kMaxLines) text += (count > 1 ? "\n" : "") + ChatLineOf(alert, change.instance);
  }
  if (count > kMaxLines) text += fmt::format("\nand {} more", count - kMaxLines);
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
