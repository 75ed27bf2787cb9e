#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/text/json_writer.h"
#include "feed/alerts/alert.h"

// The state that an alert keeps between evaluations. Times are seconds since 1970. Pure.
namespace carillon {

inline constexpr std::size_t kMaxAlertRows = 100;
inline constexpr std::size_t kMaxWaitingChanges = 250;
inline constexpr std::size_t kRecentChanges = 20;

using AlertLabels = std::map<std::string, std::string>;

// A row of an alert's result. Its labels identify it across evaluations.
struct AlertRow {
  AlertLabels labels;
  AlertLabels values = {};
  friend bool operator==(const AlertRow&, const AlertRow&) = default;

  // These return an empty string or 0 if the row lacks the name.
  std::string Label(const std::string& name) const;
  double Number(const std::string& name) const;

  // For a row of an alert on anomalies: the second in which its change began, and whether the
  // events of its series have stopped.
  std::uint64_t Start() const;
  bool IsOutage() const;
};

// The result of one evaluation of an alert.
struct AlertEvaluation {
  std::vector<AlertRow> rows = {};  // at most kMaxAlertRows, with different labels
  std::string trouble = {};         // why rows may be missing; empty: the result is complete
  std::vector<std::string> warnings = {};
  std::vector<std::string> advice = {};  // the part of `warnings` that a new definition can fix
  std::vector<std::string> sample_names = {};  // of the columns that are samples (samples.h)
};

//   (a row appears) --> pending --(for_seconds)--> firing --(gone for a while)--> resolved
//                          +--(the row is gone)--> cancelled
enum class AlertPhase : std::uint8_t { kPending, kFiring, kResolved, kCancelled };
std::string_view ToString(AlertPhase phase);

struct AlertInstance {
  AlertRow row;
  AlertPhase phase = AlertPhase::kPending;
  std::uint64_t active_at = 0;
  std::uint64_t fired_at = 0;      // 0: it has not fired
  std::uint64_t resolved_at = 0;   // also of one that is cancelled
  std::uint64_t last_seen_at = 0;  // for a firing row that is gone; 0: it is in the last result
  friend bool operator==(const AlertInstance&, const AlertInstance&) = default;

  // The time at which this row of the alert entered its current phase, such as pending or firing.
  std::uint64_t changed_at() const;
  // Whether this instance reports that the alert itself cannot be evaluated, instead of standing
  // for a row of the query's result.
  bool is_failure() const { return row.labels.contains("alertname"); }
};
// Writes the fields of `instance`, a row of an alert with its phase, into a JSON object that the
// caller has opened.
void WriteInstance(const AlertInstance& instance, JsonWriter* json);

// Reads such an object, as of the history. nullopt: `line` is none.
std::optional<AlertInstance> DecodeAlertInstance(std::string_view line);

// Records that a row of an alert has changed its phase, such as from pending to firing. `instance`
// is a copy of the row and its times at that moment.
struct AlertChange {
  AlertInstance instance;
  bool is_stored = false;  // in the history
  bool is_sent = false;    // also set if it need not be sent
  bool is_minor = false;   // part of a firing incident: sent with the next message
  friend bool operator==(const AlertChange&, const AlertChange&) = default;
};

struct AlertState {
  std::uint64_t evaluated_at = 0;
  std::uint64_t read_until = 0;               // RangeEndOf the last round without trouble; 0: none
  std::vector<AlertInstance> instances = {};  // pending or firing
  // The rows' changes of phase, such as from pending to firing, oldest first: the last
  // kRecentChanges, and all that are still to be stored in the history or sent. Beyond
  // kMaxWaitingChanges the oldest are lost.
  std::vector<AlertChange> changes = {};
  std::string trouble = {};  // of the last evaluation
  std::vector<std::string> warnings = {};
  std::string delivery_trouble = {};  // of the last notification, or of the history
  std::uint64_t erasures = 0;         // how often a deletion has taken values out of the state
  friend bool operator==(const AlertState&, const AlertState&) = default;
};

// Updates `state` with the result of an evaluation. If the evaluation had an error (`trouble`), its
// rows may be incomplete, so no row ends merely because it is missing. If the error lasts for 30 s,
// an extra row fires to report that the alert itself fails. Returns the number of phase changes
// that were dropped before they were stored in the history and sent.
std::size_t Advance(const Alert& alert, const AlertEvaluation& evaluation, std::uint64_t now,
                    AlertState* state);

// Ends every pending or firing row in `state`, for example because the alert is removed.
void EndAllInstances(const Alert& alert, std::uint64_t now, AlertState* state);

// Returns the exclusive end of the time range that an evaluation at `now` queries. nullopt: the
// alert's `delay_seconds` is 0. The ends of successive evaluations are `every_seconds` apart, even
// if evaluations are late or fail for a short time.
std::optional<std::uint64_t> RangeEndOf(const Alert& alert, const AlertState& state,
                                        std::uint64_t now);
// Whether the alert was muted at its last evaluation. Its unsent changes wait for the mute's end.
bool IsMuted(const Alert& alert, const AlertState& state);
// The rows that the receiver last heard of as firing, also if they are resolved since. The pointers
// point into `state`.
std::vector<const AlertInstance*> RowsKnownAsFiring(const AlertState& state);
// Whether the state has an unsent change that requires a notification now.
bool HasNews(const Alert& alert, const AlertState& state);

// Returns when the alert's next evaluation is due. After a failure it is due within 30 s.
std::uint64_t NextRoundAt(const Alert& alert, const AlertState& state);
// Returns for how many seconds the result of an evaluation stays valid if no other follows: four
// evaluation intervals, and at least 2 min.
std::uint64_t LifetimeOfRound(const Alert& alert);

// Encode and decode a state as a line of JSON. DATA_LOSS: malformed.
std::string EncodeAlertState(const AlertState& state);
StatusOr<AlertState> DecodeAlertState(std::string_view line);

}  // namespace carillon
