// The functions of Partial that turn it into a final result.
#include <algorithm>

#include "query/events/scan.h"
#include "query/functions/functions.h"
#include "query/result/group_reader.h"
#include "query/result/group_table.h"
#include "query/result/key_check.h"
#include "query/result/partial.h"
#include "query/result/result_memory.h"

namespace carillon::sql {
namespace {

constexpr std::string_view kChosenByEstimate =
    "the rows were chosen, grouped, or ordered by an estimate, such as an approximate count or "
    "percentile";

Result EmptyResult(const Query& query) {
  Result result;
  for (const Output& output : query.outputs) result.names.push_back(output.name);
  return result;
}

bool ReadsAny(const Expression& expression, const std::vector<bool>& slots) {
  bool reads = false;
  ForEachSlot(expression, [&](std::uint32_t slot) { reads = reads || slots[slot]; });
  return reads;
}

bool KeepsAllGroupsUnordered(const Query& query) {
  return query.groups && query.order.empty() && !query.is_cut();
}

void CheckSortKeys(const Query& query, const TopRows& rows, std::span<const std::uint32_t> sorted,
                   Warnings* warnings) {
  if (query.order.empty()) return;
  std::vector<std::span<const Value>> keys;
  for (const std::uint32_t row : sorted.first(std::min(sorted.size(), kMaxCheckedKeys))) {
    keys.push_back(rows.row(row));
  }
  const bool is_cut = rows.size() >= query.wanted_rows() || sorted.size() > kMaxCheckedKeys;
  CheckSortedRows(query.order, keys, is_cut, warnings);
}

// Checks all groups or none, so that the warnings do not depend on the order of their arrival.
void CheckGroupKeys(const Query& query, const GroupTable& groups, Warnings* warnings) {
  if (groups.size() > kMaxCheckedKeys || std::ranges::none_of(query.keys, NeedsKeyCheck)) return;
  std::vector<std::vector<Value>> columns(query.keys.size());
  for (std::size_t group = 0; group < groups.size(); ++group) {
    Decoder decoder(groups.key(group));
    for (std::vector<Value>& column : columns) column.push_back(Decode(&decoder));
  }
  for (std::size_t key = 0; key < columns.size(); ++key) {
    if (NeedsKeyCheck(query.keys[key])) CheckGroupKey(query.keys[key], columns[key], warnings);
  }
}

// Whether some key is a number in one group, and a number in quotes in another.
bool HasNumbersInTwoForms(const Query& query, const GroupTable& groups) {
  if (std::ranges::none_of(query.keys, NeedsKeyCheck)) return false;
  const auto any_group_has = [&](std::size_t key, const auto& is_wanted) {
    for (std::size_t group = 0; group < groups.size(); ++group) {
      Decoder decoder(groups.key(group));
      for (std::size_t earlier = 0; earlier < key; ++earlier) Decode(&decoder);
      if (is_wanted(Decode(&decoder))) return true;
    }
    return false;
  };
  for (std::size_t key = 0; key < query.keys.size(); ++key) {
    if (NeedsKeyCheck(query.keys[key]) &&
        any_group_has(key, [](const Value& value) { return value.is_number(); }) &&
        any_group_has(key, [](const Value& value) { return OwnNumberOf(value).has_value(); })) {
      return true;
    }
  }
  return false;
}

// The groups of the result, in its order. Groups that sort alike come in the order of their keys.
StatusOr<std::vector<std::uint32_t>> ChooseGroups(const Query& query, const Partial& partial,
                                                  const Limits& limits, GroupReader* reader,
                                                  Warnings* warnings) {
  if (KeepsAllGroupsUnordered(query) && query.having.empty()) return reader->SortedByKey();
  // A place has the prefix of a key, and its group.
  TopRows top(
      query.order, query.order.size(), query.wanted_rows(), [&](const Place& a, const Place& b) {
        return a.chunk != b.chunk ? a.chunk < b.chunk : reader->key(a.line) < reader->key(b.line);
      });
  Lease lease(limits.budget);
  for (std::size_t group = 0; group < reader->size();
       group = reader->NextCandidate(group + 1, top)) {
    RETURN_IF_ERROR(partial.CountWork(reader->text_bytes()));
    if (!reader->Passes(group)) continue;
    const std::span<const Value> keys = reader->SortKeysOf(group);
    const Place place = {.chunk = PrefixOfKey(reader->key(group)), .line = group};
    if (!top.Admits(keys, place)) continue;
    RETURN_IF_ERROR(CheckResultStrings(top.text_bytes(), limits.memory));
    RETURN_IF_ERROR(CoverMemory(top.memory() + top.BytesOf(keys), &lease));
    top.Add(keys, place);
  }
  ASSIGN_OR_RETURN(std::vector<std::uint32_t> sorted, top.Sorted(query.offset, limits.poll));
  CheckSortKeys(query, top, sorted, warnings);
  for (std::uint32_t& number : sorted) number = static_cast<std::uint32_t>(top.place(number).line);
  return sorted;
}

}  // namespace

std::vector<std::string> WarningsOf(const Result& result) {
  std::vector<std::string> texts = result.warnings.Texts();
  // The mark of a column also stands for the rows that its estimate has chosen.
  if (!result.estimated.empty()) std::erase(texts, std::string(kChosenByEstimate));
  return texts;
}

// Rows are grouped by the bytes of their keys, which is fast, and is what views have stored. Groups
// with equal keys, such as 7 and "7", become one only here. It shows the least of those keys.
Status Partial::UniteEqualGroups() const {
  if (!query_->groups || !HasNumbersInTwoForms(*query_, *groups_)) return OkStatus();
  KeyTable classes;
  std::vector<std::uint32_t> class_of_group;
  std::vector<std::string_view> least_keys;
  Lease lease(limits_.budget);
  RETURN_IF_ERROR(CoverMemory(2 * groups_->memory(), &lease));
  Bytes key;
  for (std::size_t group = 0; group < groups_->size(); ++group) {
    const std::string_view own = groups_->key(group);
    RETURN_IF_ERROR(CountWork(own.size()));
    key.clear();
    for (Decoder decoder(own); decoder.remaining() > 0 && !decoder.failed();) {
      EncodeAsKey(Decode(&decoder), &key);
    }
    const std::uint32_t number = class_of_group.emplace_back(classes.Add(key));
    if (number == least_keys.size()) least_keys.push_back(own);
    least_keys[number] = std::min(least_keys[number], own);
  }
  if (classes.size() == groups_->size()) return OkStatus();
  std::vector<std::string_view> new_keys;
  new_keys.reserve(class_of_group.size());
  for (const std::uint32_t number : class_of_group) new_keys.push_back(least_keys[number]);
  auto united = std::make_unique<GroupTable>(query_->aggregates);
  RETURN_IF_ERROR(united->Merge(
      *groups_, [this] { return Poll(); }, new_keys));
  groups_ = std::move(united);
  return OkStatus();
}

StatusOr<Result> Partial::Finish(const std::vector<bool>& wanted, const VisitRow& visit) const {
  RETURN_IF_ERROR(UniteEqualGroups());
  ASSIGN_OR_RETURN(Result result, query_->groups ? FinishGroups(wanted, visit) : FinishRows(visit));
  AddMarks(wanted, &result);
  return result;
}

Status Partial::AddResultOf(const Partial& inner, const std::vector<bool>& wanted,
                            std::uint64_t part) {
  const auto is_result = [](const Column& one) { return one.source == Column::Source::kResult; };
  if (!inner.query_->groups || !std::ranges::all_of(query_->columns, is_result)) {
    ASSIGN_OR_RETURN(const Result result, inner.Finish(wanted));
    return AddRows(*query_, result, this, part);
  }
  RETURN_IF_ERROR(inner.UniteEqualGroups());
  GroupReader reader(inner.query_, inner.groups_.get(), wanted);
  std::vector<Value> row(query_->columns.size());
  Place place = {.epoch = part};
  const auto add = [&](std::size_t group) {
    const std::span<const Value> outputs = reader.OutputsOf(group);
    for (std::size_t i = 0; i < row.size(); ++i)
      Assign(outputs[query_->columns[i].number], &row[i]);
    ++place.line;
    RETURN_IF_ERROR(CountWork(reader.text_bytes()));
    return Add(row, place);
  };
  Result marks;
  if (query_->groups && KeepsAllGroupsUnordered(*inner.query_)) {
    for (std::size_t group = 0; group < reader.size(); ++group) {
      RETURN_IF_ERROR(reader.Passes(group) ? add(group) : CountWork(reader.text_bytes()));
    }
  } else {
    ASSIGN_OR_RETURN(const auto chosen,
                     ChooseGroups(*inner.query_, inner, inner.limits_, &reader, &marks.warnings));
    for (const std::uint32_t group : chosen) RETURN_IF_ERROR(add(group));
  }
  marks.warnings.Merge(reader.warnings());
  inner.AddMarks(wanted, &marks);
  Inherit(marks.warnings, marks.estimated);
  return OkStatus();
}

// Of the slots that the outputs read.
std::vector<bool> Partial::EstimatedSlots() const {
  if (!query_->groups) return estimated_;
  std::vector<bool> slots;
  for (const Expression& key : query_->keys) slots.push_back(ReadsAny(key, estimated_));
  for (std::size_t i = 0; i < query_->aggregates.size(); ++i) {
    const Aggregate& aggregate = query_->aggregates[i];
    slots.push_back((aggregate.argument && ReadsAny(*aggregate.argument, estimated_)) ||
                    (aggregate.filter && ReadsAny(*aggregate.filter, estimated_)) ||
                    groups_->column(i)->HasEstimate());
  }
  return slots;
}

// The warnings, and the columns that contain estimates.
void Partial::AddMarks(const std::vector<bool>& wanted, Result* result) const {
  result->warnings.Merge(warnings_);
  for (const std::string& warning : query_->warnings) result->warnings.Add(warning);
  WarnOfIgnoredStrings(*query_, *groups_, &result->warnings);
  if (query_->groups) CheckGroupKeys(*query_, *groups_, &result->warnings);
  const std::vector<bool> slots = EstimatedSlots();
  for (std::uint32_t i = 0; i < query_->outputs.size(); ++i) {
    const bool is_wanted = wanted.empty() || wanted[i];
    if (is_wanted && ReadsAny(query_->outputs[i].value, slots)) result->estimated.push_back(i);
  }
  bool chooses = false;
  for (const Expression& one : query_->conditions) chooses = chooses || ReadsAny(one, estimated_);
  for (const Expression& one : query_->keys) chooses = chooses || ReadsAny(one, estimated_);
  for (const Expression& one : query_->having) chooses = chooses || ReadsAny(one, slots);
  for (const SortKey& key : query_->order) chooses = chooses || ReadsAny(key.value, slots);
  if (chooses) result->warnings.Add(kChosenByEstimate);
}

StatusOr<Result> Partial::FinishRows(const VisitRow& visit) const {
  ASSIGN_OR_RETURN(const std::vector<std::uint32_t> sorted,
                   rows_.Sorted(query_->offset, limits_.poll));
  Result result = EmptyResult(*query_);
  ResultMemory memory(limits_);
  CheckSortKeys(*query_, rows_, sorted, &result.warnings);
  if (!visit) result.rows.reserve(sorted.size() + list_.size());
  const auto take = [&](std::span<const Value> row) {
    RETURN_IF_ERROR(CountWork(0));
    return visit ? visit(row) : memory.AppendRow(row, &result);
  };
  for (const std::uint32_t number : sorted) {
    RETURN_IF_ERROR(take(rows_.row(number).subspan(query_->order.size())));
  }
  for (const RowList::Run& run : list_.SortedRuns()) RETURN_IF_ERROR(list_.ForEachRow(run, take));
  memory.MoveTo(&result);
  return result;
}

StatusOr<Result> Partial::FinishGroups(const std::vector<bool>& wanted,
                                       const VisitRow& visit) const {
  GroupReader reader(query_, groups_.get(), wanted);
  Result result = EmptyResult(*query_);
  ASSIGN_OR_RETURN(const auto chosen,
                   ChooseGroups(*query_, *this, limits_, &reader, &result.warnings));
  if (wanted.empty() && !visit) RETURN_IF_ERROR(CheckResultRows(chosen.size(), limits_.rows));
  ResultMemory memory(limits_);
  if (!visit) result.rows.reserve(chosen.size());
  for (const std::uint32_t group : chosen) {
    RETURN_IF_ERROR(CountWork(reader.text_bytes()));
    const std::span<const Value> row = reader.OutputsOf(group);
    RETURN_IF_ERROR(visit ? visit(row) : memory.AppendRow(row, &result));
  }
  result.warnings.Merge(reader.warnings());
  memory.MoveTo(&result);
  return result;
}

}  // namespace carillon::sql
