#include "feed/alerts/alert_state.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <optional>
#include <span>
#include <utility>

#include "feed/alerts/samples.h"
#include "feed/alerts/worsening.h"
#include "feed/json_fields.h"

namespace carillon {
namespace {

constexpr std::uint64_t kRetrySeconds = 30;
constexpr std::string_view kPhaseNames[] = {"pending", "firing", "resolved", "cancelled"};

bool IsDone(const AlertChange& change) {
  return change.is_stored && change.is_sent;
}

// A sample may be of an event that was deleted since. Its string is written only while a result has
// it, and until its change is stored and sent. Its name stays, because receivers look it up.
void ClearSamples(const Alert& alert, AlertRow* row) {
  if (alert.has_sample_labels) return;
  for (auto& [name, value] : row->values) {
    if (!value.empty() && IsSampleColumn(name) && !IsComputedNumber(alert, name)) value.clear();
  }
}

// Version 0.6 stored rows without the names of their samples. A receiver that needs one refuses
// such a change, and with it all later ones.
void RestoreSampleNames(const std::vector<std::string>& names, AlertState* state) {
  for (AlertChange& change : state->changes) {
    AlertInstance& changed = change.instance;
    if (changed.resolved_at == 0 || changed.is_failure()) continue;
    for (const std::string& name : names) changed.row.values.try_emplace(name);
  }
}

bool IsUnsentFiring(const AlertChange& change, const AlertInstance& instance) {
  return !change.is_sent && change.instance.phase == AlertPhase::kFiring &&
         change.instance.fired_at == instance.fired_at &&
         change.instance.row.labels == instance.row.labels;
}

void EnterPhase(const Alert& alert, AlertPhase phase, std::uint64_t now, AlertInstance* instance,
                AlertState* state) {
  instance->phase = phase;
  if (phase == AlertPhase::kFiring) instance->fired_at = now;
  if (phase == AlertPhase::kResolved || phase == AlertPhase::kCancelled) {
    instance->resolved_at = now;
  }
  const bool is_to_send = !alert.url.empty() && instance->fired_at != 0;
  AlertChange change{.instance = *instance, .is_stored = false, .is_sent = !is_to_send};
  // Nobody hears of a row that comes and goes while the alert is muted.
  const auto firing = std::ranges::find_if(
      state->changes, [&](const AlertChange& one) { return IsUnsentFiring(one, *instance); });
  if (now < alert.muted_until && phase == AlertPhase::kResolved && firing != state->changes.end()) {
    firing->is_sent = change.is_sent = true;
  }
  state->changes.push_back(std::move(change));
}

void EndInstance(const Alert& alert, std::uint64_t now, AlertInstance* instance,
                 AlertState* state) {
  const bool is_pending = instance->phase == AlertPhase::kPending;
  ClearSamples(alert, &instance->row);
  EnterPhase(alert, is_pending ? AlertPhase::kCancelled : AlertPhase::kResolved, now, instance,
             state);
}

bool IsFallOfAll(const AlertInstance& instance) {
  return instance.row.Label("kind") == "down" && !instance.row.labels.contains("series");
}

// Ends the fall of a recovered series without a message, if its beginning still waits for one.
// Otherwise the message that ends an outage would report that series as firing.
bool EndIfUnheard(const Alert& alert, std::uint64_t now, AlertInstance* instance,
                  AlertState* state) {
  const auto firing = std::ranges::find_if(state->changes, [&](const AlertChange& one) {
    return one.is_minor && IsUnsentFiring(one, *instance);
  });
  if (firing == state->changes.end() || instance->row.Label("kind") != "down") return false;
  if (!state->delivery_trouble.empty()) return false;  // a failed message may have arrived
  firing->is_sent = true;
  EndInstance(alert, now, instance, state);
  state->changes.back().is_sent = true;
  return true;
}

// Of two rows of an alert on anomalies.
bool AreOneIncident(const AlertRow& a, const AlertRow& b) {
  constexpr double kSecondsBetweenStarts = 600;
  return a.Label("measure") == b.Label("measure") && a.Label("kind") == b.Label("kind") &&
         std::abs(a.Number("start") - b.Number("start")) <= kSecondsBetweenStarts;
}

bool IsUnsent(const AlertInstance& instance, const AlertState& state) {
  return std::ranges::any_of(state.changes, [&](const AlertChange& one) {
    return !one.is_sent && one.instance.row.labels == instance.row.labels;
  });
}

// Whether a row that has begun to fire is no worse than what the receiver knows of its incident.
// These are worse: the row of all events, a worse level, and many times as many series.
bool IsKnownIncident(const AlertRow& row, std::uint64_t now, const AlertState& state) {
  constexpr std::size_t kSpreadFactor = 4;
  std::size_t firing = 0;
  std::size_t sent = 0;
  for (const AlertInstance& one : state.instances) {
    if (one.phase != AlertPhase::kFiring || !AreOneIncident(one.row, row) ||
        one.row.Label(kWorseLabel) != row.Label(kWorseLabel)) {
      continue;
    }
    const bool is_sent = one.fired_at < now && !IsUnsent(one, state);
    if (is_sent && !one.row.labels.contains("series")) return true;
    ++firing;
    if (is_sent) ++sent;
  }
  return row.labels.contains("series") && firing < kSpreadFactor * sent;
}

// A row that says how much worse an incident is can begin long after the incident's first row.
bool ContinuesIncident(const AlertRow& firing, const AlertRow& resolved) {
  return AreOneIncident(firing, resolved) ||
         (resolved.labels.contains(kWorseLabel) &&
          std::ranges::includes(resolved.labels, firing.labels));
}

// An incident is news when its first row fires, when it gets worse, and when its last row is
// resolved.
void MarkMinorChanges(std::size_t first, std::uint64_t now, AlertState* state) {
  for (AlertChange& change : std::span(state->changes).subspan(first)) {
    const AlertInstance& changed = change.instance;
    if (changed.is_failure()) continue;
    change.is_minor = changed.phase == AlertPhase::kFiring
                          ? IsKnownIncident(changed.row, now, *state)
                          : std::ranges::any_of(state->instances, [&](const AlertInstance& one) {
                              return one.phase == AlertPhase::kFiring && one.fired_at < now &&
                                     ContinuesIncident(one.row, changed.row);
                            });
  }
}

// Returns how many of the forgotten changes were still waiting.
std::size_t ForgetOldChanges(std::vector<AlertChange>* changes) {
  const auto recent = static_cast<std::ptrdiff_t>(std::min(changes->size(), kRecentChanges));
  const auto end = changes->end() - recent;
  changes->erase(std::remove_if(changes->begin(), end, IsDone), end);
  if (changes->size() <= kMaxWaitingChanges) return 0;
  const std::size_t dropped = changes->size() - kMaxWaitingChanges;
  changes->erase(changes->begin(), changes->end() - kMaxWaitingChanges);
  return dropped;
}

std::optional<AlertInstance> ReadInstance(simdjson::dom::element element) {
  JsonFields json(element);
  AlertInstance instance{
      .row = {.labels = json.TextsByName("labels"), .values = json.TextsByName("values")},
      .active_at = json.Number("active_at"),
      .fired_at = json.Number("fired_at"),
      .resolved_at = json.Number("resolved_at"),
      .last_seen_at = json.NumberOrZero("last_seen_at")};
  const auto* const phase = std::ranges::find(kPhaseNames, json.Get<std::string_view>("state"));
  if (!json.ok() || phase == std::end(kPhaseNames)) return std::nullopt;
  instance.phase = static_cast<AlertPhase>(phase - std::begin(kPhaseNames));
  return instance;
}

}  // namespace

std::string_view ToString(AlertPhase phase) {
  return kPhaseNames[static_cast<std::size_t>(phase)];
}

std::string AlertRow::Label(const std::string& name) const {
  const auto found = labels.find(name);
  return found == labels.end() ? std::string() : found->second;
}

double AlertRow::Number(const std::string& name) const {
  double number = 0;
  if (const auto found = values.find(name); found != values.end()) {
    const std::string& text = found->second;
    std::from_chars(text.data(), text.data() + text.size(), number);
  }
  return number;
}

std::uint64_t AlertRow::Start() const {
  const double start = Number("start");
  return start > 0 && start < 0x1p63 ? static_cast<std::uint64_t>(start) : 0;
}

bool AlertRow::IsOutage() const {
  return Label("kind") == "down" && Number("level") < kSilentRatio * Number("usual");
}

std::uint64_t AlertInstance::changed_at() const {
  return std::max({active_at, fired_at, resolved_at});
}

std::size_t Advance(const Alert& alert, const AlertEvaluation& evaluation, std::uint64_t now,
                    AlertState* state) {
  if (evaluation.trouble.empty()) state->read_until = RangeEndOf(alert, *state, now).value_or(0);
  const std::size_t old_changes = state->changes.size();
  for (AlertChange& change : state->changes) {
    if (IsDone(change)) ClearSamples(alert, &change.instance.row);
  }
  // The clock of another node may be behind, but no instance ends before it has begun.
  for (const AlertInstance& one : state->instances) now = std::max(now, one.changed_at());
  const bool has_gap = now > state->evaluated_at + LifetimeOfRound(alert);
  std::vector<AlertRow> rows = evaluation.rows;
  if (!evaluation.trouble.empty()) {
    rows.insert(rows.begin(),
                {.labels = {{"alertname", "CarillonAlertFailing"}, {"alert", alert.name}},
                 .values = {{"error", evaluation.trouble}}});
  }
  const bool has_outage = std::ranges::any_of(state->instances, IsFallOfAll);
  std::vector<AlertInstance> instances;
  for (AlertInstance& instance : state->instances) {
    const auto row = std::ranges::find(rows, instance.row.labels, &AlertRow::labels);
    const bool is_pending = instance.phase == AlertPhase::kPending;
    const bool is_gone = row == rows.end() && evaluation.trouble.empty();
    const bool lingers = is_gone && !is_pending && !instance.is_failure();
    if (lingers && has_outage && EndIfUnheard(alert, now, &instance, state)) continue;
    const std::uint64_t seen_at =
        instance.last_seen_at != 0 ? instance.last_seen_at : std::min(state->evaluated_at, now);
    const bool stays =
        lingers && alert.resolve_after_seconds > 0 && now < seen_at + alert.resolve_after_seconds;
    instance.last_seen_at = stays ? seen_at : 0;
    // Nobody knows whether a pending row was there while no round ran.
    if ((is_gone && !stays) || (is_pending && has_gap)) {
      EndInstance(alert, now, &instance, state);
      continue;
    }
    if (row == rows.end()) {
      ClearSamples(alert, &instance.row);
    } else {
      instance.row = std::move(*row);
      rows.erase(row);
      // The failure of a node can disturb queries for some seconds.
      const std::uint64_t wait = instance.is_failure() ? kRetrySeconds : alert.for_seconds;
      const bool is_due = now - instance.active_at >= wait;
      if (is_pending && is_due) EnterPhase(alert, AlertPhase::kFiring, now, &instance, state);
    }
    instances.push_back(std::move(instance));
  }
  for (AlertRow& row : rows) {
    AlertInstance instance{.row = std::move(row), .active_at = now};
    // The few rows of all events are never displaced by those of series.
    const bool is_of_all = alert.anomalies && !instance.row.labels.contains("series");
    if (instances.size() > kMaxAlertRows && !instance.is_failure() && !is_of_all) continue;
    const bool waits = instance.is_failure() || alert.for_seconds > 0;
    EnterPhase(alert, waits ? AlertPhase::kPending : AlertPhase::kFiring, now, &instance, state);
    instances.push_back(std::move(instance));
  }
  state->instances = std::move(instances);
  state->evaluated_at = now;
  state->trouble = evaluation.trouble;
  state->warnings = evaluation.warnings;
  RestoreSampleNames(evaluation.sample_names, state);
  if (alert.anomalies && alert.resolve_after_seconds > 0) MarkMinorChanges(old_changes, now, state);
  return ForgetOldChanges(&state->changes);
}

void EndAllInstances(const Alert& alert, std::uint64_t now, AlertState* state) {
  for (AlertInstance& instance : std::exchange(state->instances, {})) {
    EndInstance(alert, std::max(now, instance.changed_at()), &instance, state);
  }
  state->evaluated_at = std::max(now, state->evaluated_at);
  state->read_until = 0;
}

std::optional<std::uint64_t> RangeEndOf(const Alert& alert, const AlertState& state,
                                        std::uint64_t now) {
  // An alert that is further behind skips to the present.
  constexpr std::uint64_t kMaxLagSeconds = 120;
  constexpr std::uint64_t kMaxLagRounds = 20;
  if (alert.delay_seconds == 0) return std::nullopt;
  const std::uint64_t latest = now - std::min(now, alert.delay_seconds);
  const std::uint64_t next = state.read_until + alert.every_seconds;
  const std::uint64_t max_lag = std::min(kMaxLagSeconds, kMaxLagRounds * alert.every_seconds);
  if (state.read_until == 0 || state.read_until > latest || next + max_lag < latest) return latest;
  // A round that only repeats a notification comes early, and reads the same range again.
  return next <= latest ? next : state.read_until;
}

bool IsMuted(const Alert& alert, const AlertState& state) {
  return state.evaluated_at < alert.muted_until;
}

std::vector<const AlertInstance*> RowsKnownAsFiring(const AlertState& state) {
  std::vector<const AlertInstance*> known;
  const auto add_if_sent = [&](const AlertInstance& row) {
    const auto is_unsent = [&](const AlertChange& one) { return IsUnsentFiring(one, row); };
    if (std::ranges::none_of(state.changes, is_unsent)) known.push_back(&row);
  };
  for (const AlertChange& one : state.changes) {
    if (!one.is_sent && one.instance.phase == AlertPhase::kResolved) add_if_sent(one.instance);
  }
  for (const AlertInstance& one : state.instances) {
    if (one.phase == AlertPhase::kFiring) add_if_sent(one);
  }
  return known;
}

bool HasNews(const Alert& alert, const AlertState& state) {
  if (IsMuted(alert, state)) return false;
  const bool is_over =
      std::ranges::count(state.instances, AlertPhase::kFiring, &AlertInstance::phase) == 0;
  return std::ranges::any_of(state.changes, [&](const AlertChange& one) {
    return !one.is_sent && (is_over || !one.is_minor);
  });
}

std::uint64_t NextRoundAt(const Alert& alert, const AlertState& state) {
  const bool is_well = state.trouble.empty() && state.delivery_trouble.empty() &&
                       std::ranges::all_of(state.changes, &AlertChange::is_stored) &&
                       !HasNews(alert, state);
  std::uint64_t due_at =
      state.evaluated_at +
      (is_well ? alert.every_seconds : std::min(alert.every_seconds, kRetrySeconds));
  if (IsMuted(alert, state)) due_at = std::min(due_at, alert.muted_until);
  if (alert.delay_seconds == 0 || state.read_until == 0 || !state.trouble.empty()) return due_at;
  // An alert that is behind catches up with one round a second.
  const std::uint64_t complete_at = state.read_until + alert.every_seconds + alert.delay_seconds;
  return std::clamp(complete_at, state.evaluated_at + 1, due_at);
}

std::uint64_t LifetimeOfRound(const Alert& alert) {
  return 4 * std::max(alert.every_seconds, kRetrySeconds);
}

void WriteInstance(const AlertInstance& instance, JsonWriter* json) {
  json->Field("state", ToString(instance.phase)).Key("labels").BeginObject();
  for (const auto& [name, value] : instance.row.labels) json->Field(name, value);
  json->EndObject().Key("values").BeginObject();
  for (const auto& [name, value] : instance.row.values) json->Field(name, value);
  json->EndObject().Field("active_at", instance.active_at).Field("fired_at", instance.fired_at);
  json->Field("resolved_at", instance.resolved_at);
}

std::optional<AlertInstance> DecodeAlertInstance(std::string_view line) {
  simdjson::dom::parser parser;
  simdjson::dom::element element;
  if (parser.parse(line.data(), line.size()).get(element) != simdjson::SUCCESS) return std::nullopt;
  return ReadInstance(element);
}

std::string EncodeAlertState(const AlertState& state) {
  JsonWriter json;
  json.BeginObject().Field("evaluated_at", state.evaluated_at).Field("trouble", state.trouble);
  json.Field("read_until", state.read_until);
  if (state.erasures != 0) json.Field("erasures", state.erasures);
  json.Field("delivery_trouble", state.delivery_trouble).Key("warnings").BeginArray();
  for (const std::string& warning : state.warnings) json.Text(warning);
  json.EndArray().Key("instances").BeginArray();
  for (const AlertInstance& instance : state.instances) {
    WriteInstance(instance, &json.BeginObject());
    json.Field("last_seen_at", instance.last_seen_at).EndObject();
  }
  json.EndArray().Key("changes").BeginArray();
  for (const AlertChange& change : state.changes) {
    WriteInstance(change.instance, &json.BeginObject());
    json.Key("stored").Bool(change.is_stored).Key("sent").Bool(change.is_sent);
    json.Key("minor").Bool(change.is_minor).EndObject();
  }
  return json.EndArray().EndObject().Take() + "\n";
}

StatusOr<AlertState> DecodeAlertState(std::string_view line) {
  const Status malformed = DataLoss("malformed state of an alert");
  simdjson::dom::parser parser;
  JsonFields json(parser.parse(line));
  AlertState state{.evaluated_at = json.Number("evaluated_at"),
                   .read_until = json.NumberOrZero("read_until"),
                   .trouble = json.Text("trouble"),
                   .warnings = json.Texts("warnings"),
                   .delivery_trouble = json.Text("delivery_trouble"),
                   .erasures = json.NumberOrZero("erasures")};
  for (const simdjson::dom::element element : json.Elements("instances")) {
    std::optional<AlertInstance> instance = ReadInstance(element);
    if (!instance) return malformed;
    state.instances.push_back(*std::move(instance));
  }
  for (const simdjson::dom::element element : json.Elements("changes")) {
    std::optional<AlertInstance> instance = ReadInstance(element);
    if (!instance) return malformed;
    JsonFields marks(element);
    state.changes.push_back({.instance = *std::move(instance),
                             .is_stored = marks.Get<bool>("stored"),
                             .is_sent = marks.Get<bool>("sent"),
                             .is_minor = marks.Has("minor") && marks.Get<bool>("minor")});
    if (!marks.ok()) return malformed;
  }
  if (!json.ok()) return malformed;
  return state;
}

}  // namespace carillon
