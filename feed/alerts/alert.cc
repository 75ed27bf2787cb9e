#include "feed/alerts/alert.h"

#include <algorithm>

#include "base/model/chunk_key.h"
#include "base/text/json_writer.h"
#include "feed/alerts/stored_defaults.h"
#include "feed/hooks/allowed_hosts.h"
#include "feed/json_fields.h"
#include "query/parser/stored_sql.h"

namespace carillon {

std::string_view ToString(AlertFormat format) {
  return format == AlertFormat::kAlertmanager ? "alertmanager" : "webhook";
}

StatusOr<AlertFormat> ParseAlertFormat(std::string_view name, std::string_view url) {
  if (name.empty()) {
    const bool is_alertmanager = url.substr(0, url.find('?')).ends_with("/api/v2/alerts");
    return is_alertmanager ? AlertFormat::kAlertmanager : AlertFormat::kWebhook;
  }
  for (const AlertFormat format : {AlertFormat::kWebhook, AlertFormat::kAlertmanager}) {
    if (name == ToString(format)) return format;
  }
  return InvalidArgument("unknown format '{}': expected alertmanager or webhook", name);
}

std::string Alert::RecordCell() const {
  return fmt::format("alert-{:x}", id);
}

std::vector<std::string> Alert::Urls() const {
  std::vector<std::string> urls = more_urls;
  if (!url.empty()) urls.insert(urls.begin(), url);
  return urls;
}

namespace {

constexpr std::uint64_t kAlertVersion = 6;

Status ValidateMembers(const Alert& alert) {
  constexpr std::uint64_t kShortestInterval = 2;
  constexpr std::uint64_t kLongestTime = 86'400;
  constexpr std::size_t kMaxUrls = 5;
  constexpr std::size_t kMaxSummaryBytes = 1024;
  constexpr std::size_t kMaxLinkBytes = 4096;
  RETURN_IF_ERROR(CheckName("alert", alert.name));
  if (alert.sql.empty() != alert.anomalies.has_value()) {
    return InvalidArgument("an alert needs either sql or anomalies");
  }
  if (alert.anomalies) RETURN_IF_ERROR(CheckName("bucket", alert.anomalies->bucket));
  if (alert.every_seconds < kShortestInterval || alert.every_seconds > kLongestTime) {
    return InvalidArgument("the interval of an alert must be {} to {} seconds", kShortestInterval,
                           kLongestTime);
  }
  if (std::max({alert.for_seconds, alert.delay_seconds, alert.resolve_after_seconds}) >
      kLongestTime) {
    return InvalidArgument("--for, --delay, and --resolve-after can be at most {} seconds",
                           kLongestTime);
  }
  for (const std::string& url : alert.Urls()) RETURN_IF_ERROR(ParseUrlOrigin(url).status());
  if (!alert.more_urls.empty() && (alert.url.empty() || alert.more_urls.size() >= kMaxUrls)) {
    return InvalidArgument(
        "an alert has one URL, and at most {} further ones for other Alertmanagers", kMaxUrls - 1);
  }
  if (alert.summary.size() > kMaxSummaryBytes) {
    return InvalidArgument("a summary can have at most {} bytes", kMaxSummaryBytes);
  }
  // Pages show it as a link, so it must not be a script.
  const bool is_address = alert.link.empty() || alert.link.starts_with("#/") ||
                          alert.link.starts_with("http://") || alert.link.starts_with("https://");
  if (!is_address || alert.link.size() > kMaxLinkBytes) {
    return InvalidArgument("a link begins with http://, https://, or #/, and has at most {} bytes",
                           kMaxLinkBytes);
  }
  return OkStatus();
}

// Spells out the defaults of the release that stored the alert, so that it keeps its meaning.
void MigrateAnomalySource(std::uint64_t version, AnomalySource* source) {
  if (source->errors.empty()) source->errors = version < 5 ? kErrorsOfVersion4 : kErrorsOfVersion5;
  if (source->duration.empty()) source->duration = kDurationOfVersion5;
}

}  // namespace

Status Validate(const Alert& alert) {
  constexpr std::size_t kMaxBytes = std::size_t{32} << 10;
  constexpr std::size_t kBytesOfNewMembers = 154;  // an alert of 0.3 had 32 KiB without them
  RETURN_IF_ERROR(ValidateMembers(alert));
  if (EncodeAlert(alert).size() > kMaxBytes + kBytesOfNewMembers) {
    return InvalidArgument("an alert's definition can have at most {} bytes", kMaxBytes);
  }
  return OkStatus();
}

std::string EncodeAlert(const Alert& alert) {
  JsonWriter json;
  json.BeginObject().Field("name", alert.name).Field("sql", sql::SqlToStore(alert.sql));
  if (const std::optional<AnomalySource>& source = alert.anomalies) {
    json.Key("anomalies").BeginObject().Field("bucket", source->bucket);
    json.Field("where", sql::SqlToStore(source->where));
    json.Field("by", sql::SqlToStore(source->by));
    json.Field("errors", sql::SqlToStore(source->errors));
    json.Field("duration", sql::SqlToStore(source->duration)).EndObject();
  }
  json.Key("buckets").BeginArray();
  for (const std::string& bucket : alert.buckets) json.Text(bucket);
  json.EndArray().Field("every_seconds", alert.every_seconds);
  json.Field("for_seconds", alert.for_seconds).Field("url", alert.url);
  json.Field("delay_seconds", alert.delay_seconds).Field("muted_until", alert.muted_until);
  json.Field("resolve_after_seconds", alert.resolve_after_seconds).Key("more_urls").BeginArray();
  for (const std::string& url : alert.more_urls) json.Text(url);
  json.EndArray().Field("format", ToString(alert.format)).Field("summary", alert.summary);
  json.Field("link", alert.link).Field("owner", alert.owner).Field("id", alert.id);
  if (alert.types) {
    json.Key("types").BeginArray();
    for (const std::string& type : *alert.types) json.Text(type);
    json.EndArray();
  }
  if (!alert.anomalies && !alert.may_estimate) json.Field("exact", std::uint64_t{1});
  // Without the version, DecodeAlert takes it for an alert of 0.4.
  if (!alert.has_sample_labels) json.Field("version", kAlertVersion);
  return json.EndObject().Take() + "\n";
}

StatusOr<Alert> DecodeAlert(std::string_view line) {
  simdjson::dom::parser parser;
  const auto object = parser.parse(line);
  JsonFields json(object);
  const std::uint64_t version =
      json.Has("delay_seconds") ? json.GetOr<std::uint64_t>("version", 4) : 3;
  std::string_view changed;
  const auto sql_of = [&](const std::string& stored) {
    if (changed.empty()) changed = sql::ChangedFeatureOf(stored, version == 3);
    return std::string(sql::WithoutVersionMark(stored));
  };
  Alert alert{.name = json.Text("name"),
              .sql = sql_of(json.Text("sql")),
              .buckets = json.Texts("buckets"),
              .every_seconds = json.Number("every_seconds"),
              .for_seconds = json.Number("for_seconds"),
              .delay_seconds = json.NumberOrZero("delay_seconds"),
              .resolve_after_seconds = json.NumberOrZero("resolve_after_seconds"),
              .muted_until = json.NumberOrZero("muted_until"),
              .url = json.Text("url"),
              .summary = json.Text("summary"),
              .link = json.Text("link"),
              .owner = json.Text("owner"),
              .id = json.Number("id")};
  if (json.Has("types")) alert.types = json.Texts("types");
  if (json.Has("more_urls")) alert.more_urls = json.Texts("more_urls");
  JsonFields source(object["anomalies"]);
  if (alert.sql.empty()) {
    alert.anomalies = AnomalySource{.bucket = source.Text("bucket"),
                                    .where = sql_of(source.Text("where")),
                                    .by = sql_of(source.Text("by")),
                                    .errors = sql_of(source.Text("errors")),
                                    .duration = sql_of(source.Text("duration"))};
    if (version < kAlertVersion) {
      MigrateAnomalySource(version, &*alert.anomalies);
      alert.types.reset();  // it has never sent log lines
    }
  } else {
    alert.has_sample_labels = version < 5;
    alert.may_estimate = !json.Has("exact");
  }
  if (!changed.empty()) {
    alert.warning = fmt::format(
        "the alert has {}, whose meaning changed in Carillon 0.10.0: check its SQL, and store it "
        "again with carillon alert create --replace, without a line -- carillon 0.3 or 0.4",
        changed);
  }
  const StatusOr<AlertFormat> format = ParseAlertFormat(json.Text("format"), alert.url);
  if (!json.ok() || !source.ok() || !format.ok() || !ValidateMembers(alert).ok()) {
    return DataLoss("malformed alert definition");
  }
  alert.format = *format;
  return alert;
}

}  // namespace carillon
