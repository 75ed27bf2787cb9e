#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/model/system_buckets.h"
#include "base/status.h"

// An alert runs a query at intervals, and reports each row of the result (docs/using/ALERTS.md).
// Pure.
namespace carillon {

// The chunk types in kAlertRulesBucket and kAlertStateBucket. The subtype is the alert's name.
inline constexpr char kAlertType[] = "alert";
inline constexpr char kAlertStateType[] = "state";

// An ordinary bucket, which the first alert creates. It has an event for each change of state.
inline constexpr char kAlertHistoryBucket[] = "alert_history";
inline constexpr char kAlertHistoryType[] = "ALERT";
inline constexpr std::uint64_t kAlertHistoryTtlSeconds = std::uint64_t{90} * 86'400;

inline constexpr std::size_t kMaxAlerts = 256;  // of a cluster

// The events in which anomalies are sought. All but `bucket` are SQL expressions.
struct AnomalySource {
  std::string bucket;
  std::string where = {};     // empty: all events
  std::string by = {};        // each of its values is a series; empty: there is only one
  std::string errors = {};    // true for an error; empty: by the status or the level
  std::string duration = {};  // empty: by the common names of the field
  friend bool operator==(const AnomalySource&, const AnomalySource&) = default;
};

enum class AlertFormat : std::uint8_t { kWebhook, kAlertmanager };
// Returns the format's name: "webhook" or "alertmanager".
std::string_view ToString(AlertFormat format);
// Returns the format called `name`. If `name` is empty, the path of `url` decides.
// INVALID_ARGUMENT: an unknown name.
StatusOr<AlertFormat> ParseAlertFormat(std::string_view name, std::string_view url);

struct Alert {
  std::string name;
  std::string sql = {};  // either this, or `anomalies`
  std::optional<AnomalySource> anomalies = {};
  std::vector<std::string> buckets = {};  // all that it may read, sorted
  // The names in FROM that stood for event types at the alert's creation, sorted. nullopt: a
  // release before 0.7 has stored the alert.
  std::optional<std::vector<std::string>> types = {};
  std::uint64_t every_seconds = 30;
  std::uint64_t for_seconds = 0;  // a row fires when it has been there for so long
  // `delay_seconds` and `resolve_after_seconds` are 0 in an alert that release 0.3 has stored.
  std::uint64_t delay_seconds = 0;  // an evaluation waits so long for the events of its range
  std::uint64_t resolve_after_seconds = 0;  // a firing row ends when it has been gone for so long
  std::uint64_t muted_until = 0;
  std::string url = {};                     // empty: nothing is sent
  std::vector<std::string> more_urls = {};  // further Alertmanagers
  AlertFormat format = AlertFormat::kWebhook;
  std::string summary = {};
  std::string link = {};
  std::string owner = {};  // the user with whose permissions it reads; empty: there were no users
  std::uint64_t id = 0;    // differs from that of any earlier alert of this name
  // Columns such as `sample_type` are labels, like other strings, and no samples. Set if the query
  // groups by such a column, or if release 0.4 or an earlier one has stored it.
  bool has_sample_labels = false;
  // An evaluation that lacks memory is repeated with estimates for its percentiles and distinct
  // counts. Set if a release before 0.10.0 has stored the query.
  bool may_estimate = false;
  std::string warning = {};  // DecodeAlert sets it if the meaning of the stored SQL has changed
  friend bool operator==(const Alert&, const Alert&) = default;

  // The cell in the chunk keys of the alert's state records and history events.
  std::string RecordCell() const;
  // Returns all URLs that the alert notifies: `url` and `more_urls`.
  std::vector<std::string> Urls() const;
};

// Posts JSON to one URL of the alert. OK: the response was 2xx.
using PostAlertFunction =
    std::function<Status(const Alert& alert, const std::string& url, const std::string& body)>;

// INVALID_ARGUMENT names what is wrong. It does not parse the SQL.
Status Validate(const Alert& alert);

// Encode and decode an alert as a line of JSON. DATA_LOSS: malformed. An alert on anomalies of a
// release before 0.6 is decoded with that release's defaults in `errors` and `duration`.
std::string EncodeAlert(const Alert& alert);
StatusOr<Alert> DecodeAlert(std::string_view line);

}  // namespace carillon
