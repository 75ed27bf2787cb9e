#include "feed/alerts/erased_rows.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <ranges>
#include <utility>
#include <vector>

#include <absl/strings/match.h>
#include <absl/strings/str_join.h>

#include "base/chunk/chunk_codec.h"
#include "base/hash.h"
#include "base/ingest/json_document.h"
#include "feed/alerts/evaluation.h"
#include "feed/alerts/samples.h"
#include "query/events/known_fields.h"
#include "query/parser/sql.h"

namespace carillon {
namespace {

// A long label keeps at least its head, and a long sample both of its ends.
constexpr std::size_t kHeadBytes = 190;
constexpr std::size_t kEndBytes = 64;
constexpr std::string_view kCutMark = "...";

StringMark MarkOfHead(std::string_view text) {
  return Hash64(text.substr(0, kHeadBytes)) + 1;
}

StringMark MarkOfEnds(std::string_view text) {
  return Hash64(text.substr(0, kEndBytes)) - (2 * Hash64(text.substr(text.size() - kEndBytes)));
}

void ForEachMarkOfValue(JsonValue value, std::string* scratch,
                        const std::function<void(StringMark)>& visit) {
  for (const JsonMember member : value.members()) ForEachMarkOfValue(member.value, scratch, visit);
  for (const JsonValue item : value.items()) ForEachMarkOfValue(item, scratch, visit);
  if (!value.IsString()) return;
  const std::string_view text = value.Text(scratch);
  visit(Hash64(text));
  if (text.size() > 2 * kEndBytes) visit(MarkOfEnds(text));
  if (text.size() > kHeadBytes) visit(MarkOfHead(text));
}

// The field that an output of `query` copies unchanged. Null: it is computed.
const sql::Column* CopiedField(const sql::Query& query, const sql::Expression& output,
                               bool* is_picked) {
  const sql::Expression* value = &output;
  if (value->op != sql::Op::kSlot || query.inner) return nullptr;
  if (query.groups && value->slot < query.keys.size()) {
    value = &query.keys[value->slot];
  } else if (query.groups) {
    using enum sql::AggregateKind;
    const sql::Aggregate& aggregate = query.aggregates[value->slot - query.keys.size()];
    *is_picked = aggregate.kind == kMin || aggregate.kind == kMax || aggregate.kind == kFirst;
    if (!*is_picked || !aggregate.argument) return nullptr;
    value = &*aggregate.argument;
  }
  return value->op == sql::Op::kSlot ? &query.columns[value->slot] : nullptr;
}

}  // namespace

StringMark MarkOfRowString(std::string_view text) {
  if (text.size() > kHeadBytes && text.size() <= kMaxLabelBytes + kCutMark.size() &&
      text.ends_with(kCutMark)) {
    return MarkOfHead(text);
  }
  return text.size() > 2 * kEndBytes && text.contains(kCutMark) ? MarkOfEnds(text) : Hash64(text);
}

void ForEachMarkOfEvents(std::string_view lines, const std::function<void(StringMark)>& visit) {
  JsonDocument document;
  std::string scratch;
  ForEachEvent(lines, [&](std::string_view event) {
    if (document.Parse(event).ok()) ForEachMarkOfValue(document.root(), &scratch, visit);
    return true;
  });
}

ErasedRows::ErasedRows(const std::string& condition, WallTime now, const EpochRange& range)
    : range_(range) {
  const auto now_us = std::chrono::floor<std::chrono::microseconds>(now.time_since_epoch()).count();
  const auto parsed = sql::ParseSql("SELECT 1 FROM events WHERE " + condition, {.now_us = now_us});
  if (parsed.ok() && !(*parsed)->columns.empty()) condition_ = *parsed;
}

void ErasedRows::AddAlert(const Alert& alert) {
  const std::string select =
      alert.anomalies
          ? fmt::format("SELECT ({}\n) AS series FROM events GROUP BY 1", alert.anomalies->by)
          : alert.sql;
  const auto parsed = sql::ParseSql(select, {.was_accepted = true});
  if (!parsed.ok() || condition_ == nullptr) return;
  const sql::Query& query = **parsed;
  const std::vector<std::string> names = LabelNamesOf(
      std::ranges::to<std::vector>(query.outputs | std::views::transform(&sql::Output::name)));
  for (std::size_t i = 0; i < names.size(); ++i) {
    Copy copy;
    const sql::Column* const field = CopiedField(query, query.outputs[i].value, &copy.is_picked);
    if (field == nullptr || field->source != sql::Column::Source::kField) continue;
    const auto found = std::ranges::find(condition_->columns, *field);
    copy.field = static_cast<std::size_t>(found - condition_->columns.begin());
    if (found != condition_->columns.end()) copies_[alert.name][names[i]] = copy;
  }
}

void ErasedRows::SetPrivateStrings(std::set<StringMark> marks, Epoch since) {
  private_ = std::move(marks);
  private_since_ = since;
}

ErasedRows::Copies ErasedRows::CopiesOf(const std::string& alert, const AlertRow& row) const {
  const auto known = copies_.find(alert);
  Copies copies = known == copies_.end() ? Copies() : known->second;
  for (std::size_t i = 0; i < condition_->columns.size(); ++i) {
    const sql::Column& column = condition_->columns[i];
    if (column.source != sql::Column::Source::kField) continue;
    const std::string field = LabelNamesOf({absl::StrJoin(column.path.parts, "_")}).front();
    for (const auto& [name, text] : row.labels) {
      if (absl::EqualsIgnoreCase(name, field)) copies.try_emplace(name, Copy{.field = i});
    }
  }
  return copies;
}

bool ErasedRows::Clean(const std::string& alert, AlertInstance* instance) const {
  constexpr std::uint64_t kLongestLagSeconds = 3600;  // of a row behind its events
  if (instance->is_failure()) return true;
  AlertRow& row = instance->row;
  if (instance->changed_at() >= private_since_.value() || instance->resolved_at == 0) {
    const auto is_private = [this](const auto& one) {
      return private_.contains(MarkOfRowString(one.second));
    };
    if (std::ranges::any_of(row.labels, is_private)) return false;
    for (auto& value : row.values) {
      if (IsSampleColumn(value.first) && is_private(value)) value.second.clear();
    }
  }
  if (condition_ == nullptr || instance->active_at >= range_.limit.value() + kLongestLagSeconds ||
      instance->changed_at() < range_.first.value()) {
    return true;
  }
  const Copies copies = CopiesOf(alert, row);
  sql::KnownFields known(condition_->columns.size());
  for (const auto& [name, copy] : copies) {
    // A label tells rows apart, even if an aggregate has picked it.
    if (const auto label = row.labels.find(name); label != row.labels.end()) {
      known.Set(copy.field, sql::Value::Text(label->second));
    } else if (const auto value = row.values.find(name);
               value != row.values.end() && !copy.is_picked && !IsSampleColumn(name)) {
      known.Set(copy.field, sql::Value::Text(value->second));
    }
  }
  if (JudgeConditions(*condition_, known) == sql::Match::kYes) return false;
  for (auto& [name, text] : row.values) {
    const auto copy = copies.find(name);
    if (copy == copies.end() || text.empty() || !IsSampleColumn(name)) continue;
    sql::KnownFields with_sample = known;
    with_sample.Set(copy->second.field, sql::Value::Text(text));
    if (JudgeConditions(*condition_, with_sample) == sql::Match::kYes) text.clear();
  }
  return true;
}

bool ErasedRows::Clean(const std::string& alert, AlertState* state) const {
  const AlertState before = *state;
  state->instances.clear();
  state->changes.clear();
  for (AlertInstance instance : before.instances) {
    if (Clean(alert, &instance)) state->instances.push_back(std::move(instance));
  }
  for (AlertChange change : before.changes) {
    if (Clean(alert, &change.instance)) state->changes.push_back(std::move(change));
  }
  return *state != before;
}

std::string ErasedRows::CleanHistoryEvent(const std::string& alert, std::string_view line) const {
  std::optional<AlertInstance> instance = DecodeAlertInstance(line);
  JsonDocument document;
  if (!instance || !document.Parse(line).ok()) return std::string(line);
  if (!Clean(alert, &*instance)) return "";
  std::string left;
  const char* copied = document.root().raw().data();
  for (const JsonMember value : document.root()["values"].members()) {
    if (!instance->row.values[value.name.Text()].empty()) continue;
    const std::string_view raw = value.value.raw();
    left.append(copied, std::to_address(raw.begin())).append("\"\"");
    copied = std::to_address(raw.end());
  }
  return left.append(copied, std::to_address(document.root().raw().end()));
}

}  // namespace carillon
