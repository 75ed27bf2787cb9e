#include "feed/alerts/notification.h"

#include <algorithm>
#include <charconv>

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

// Of a row of an alert on anomalies.
std::string AnomalySentenceOf(const AlertRow& row) {
  const auto member = [](const AlertLabels& members, const char* name) {
    const auto found = members.find(name);
    return found == members.end() ? std::string() : found->second;
  };
  const auto number = [&](const char* name) {
    const std::string text = member(row.values, name);
    double value = 0;
    std::from_chars(text.data(), text.data() + text.size(), value);
    return value;
  };
  const std::string series = member(row.labels, "series");
  const std::string measure = member(row.labels, "measure");
  const double level = number("level");
  const double usual = number("usual");
  const std::string levels =
      measure == "errors" ? fmt::format("{:.3g}% errors, usually {:.3g}%", 100 * level, 100 * usual)
      : measure == "count" ? fmt::format("{} events a second, usually {}", level, usual)
                           : fmt::format("a duration of {}, usually {}", level, usual);
  return fmt::format("{}: {}, since {}", series.empty() ? "all events" : QuotedForChat(series),
                     levels, Rfc3339(static_cast<std::uint64_t>(number("start"))));
}

std::string ChatLineOf(const Alert& alert, const AlertInstance& changed) {
  std::string line = fmt::format("{} {}", alert.name, ToString(changed.phase));
  if (!alert.summary.empty() && !changed.is_failure()) line += ": " + alert.summary;
  if (alert.anomalies && !changed.is_failure())
    return line + " (" + AnomalySentenceOf(changed.row) + ")";
  for (const AlertLabels* const members : {&changed.row.labels, &changed.row.values}) {
    for (const auto& [name, value] : *members) {
      line += " " + QuotedForChat(fmt::format("{}={}", name, value));
    }
  }
  return line;
}

std::optional<std::string> WebhookBody(const Alert& alert, const AlertState& state) {
  constexpr std::size_t kMaxLines = 10;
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
    if (++count <= kMaxLines) text += (count > 1 ? "\n" : "") + ChatLineOf(alert, change.instance);
  }
  if (count == 0) return std::nullopt;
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
