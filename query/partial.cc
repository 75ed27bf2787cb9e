#include "query/partial.h"

#include <algorithm>
#include <cstring>

#include <fmt/ranges.h>

#include "query/result_memory.h"

namespace carillon::sql {
namespace {

constexpr std::uint8_t kFormat = 2;
// Of a group beside its key: the map's entry, the string, its place.
constexpr std::size_t kGroupBytes = 96;

int CompareKeys(const std::vector<SortKey>& order, std::span<const Value> a,
                std::span<const Value> b) {
  for (std::size_t i = 0; i < order.size(); ++i) {
    if (a[i].is_null() != b[i].is_null()) return a[i].is_null() == order[i].nulls_first ? -1 : 1;
    const int greater = Order(a[i], b[i]);
    if (greater != 0) return order[i].descending ? -greater : greater;
  }
  return 0;
}

// What `expression` is in `row`, without a call for the usual column.
Value Look(const Expression& expression, std::span<const Value> row, Scratch* scratch) {
  return expression.op == Op::kSlot ? row[expression.slot] : Evaluate(expression, row, scratch);
}

Result EmptyResult(const Query& query) {
  Result result;
  for (const Output& output : query.outputs) result.names.push_back(output.name);
  return result;
}

template <typename Rows>
void Cut(const Query& query, Rows* rows) {
  const std::uint64_t size = rows->size();
  rows->resize(std::min<std::uint64_t>(size, query.wanted_rows()));
  rows->erase(rows->begin(), rows->begin() + static_cast<std::ptrdiff_t>(std::min<std::uint64_t>(
                                                 rows->size(), query.offset)));
}

// Puts the first `wanted` rows in order.
template <typename Rows, typename Before>
void SortFirst(std::uint64_t wanted, Rows* rows, const Before& before) {
  const auto limit =
      rows->begin() + static_cast<std::ptrdiff_t>(std::min<std::uint64_t>(wanted, rows->size()));
  std::nth_element(rows->begin(), limit, rows->end(), before);
  std::sort(rows->begin(), limit, before);
}

std::string_view NameOfAggregate(AggregateKind kind) {
  if (kind == AggregateKind::kSum) return "sum";
  if (kind == AggregateKind::kAverage) return "avg";
  return kind == AggregateKind::kQuantile ? "a percentile" : "stddev or variance";
}

bool ReadsAny(const Expression& expression, const std::vector<bool>& slots) {
  bool reads = false;
  ForEachSlot(expression, [&](std::uint32_t slot) { reads = reads || slots[slot]; });
  return reads;
}

}  // namespace

std::vector<std::string> WarningsOf(const Result& result) {
  std::vector<std::string> texts = result.warnings.Texts();
  std::vector<std::string_view> names;
  names.reserve(result.estimated.size());
  for (const std::uint32_t column : result.estimated) names.emplace_back(result.names[column]);
  if (names.size() == 1) texts.push_back(fmt::format("the column {} is an estimate", names[0]));
  if (names.size() > 1) {
    texts.push_back(fmt::format("the columns {} are estimates", fmt::join(names, ", ")));
  }
  return texts;
}

Partial::Partial(const Query* query, const Limits& limits)
    : query_(query), limits_(limits), lease_(limits.budget), estimated_(query->columns.size()) {
  groups_by_chunk_ = query->inner == nullptr;
  for (const Expression& key : query->keys) {
    bool is_of_chunk = query->inner == nullptr;
    ForEachSlot(key, [&](std::uint32_t slot) {
      is_of_chunk = is_of_chunk && IsOfChunk(query->columns[slot].source);
    });
    is_of_chunk_.push_back(is_of_chunk);
    groups_by_chunk_ = groups_by_chunk_ && is_of_chunk;
  }
  const auto differs = std::find(is_of_chunk_.begin(), is_of_chunk_.end(), false);
  if (query->inner == nullptr && std::count(differs, is_of_chunk_.end(), false) == 1) {
    const Expression& key = query->keys[static_cast<std::size_t>(differs - is_of_chunk_.begin())];
    if (key.op == Op::kSlot) differing_ = key.slot;
  }
}

bool Partial::Passes(std::span<const Value> row, std::size_t conditions) {
  work_ += scratch_.bytes();  // of the row before
  scratch_.Clear();
  for (std::size_t i = 0; i < conditions; ++i) {
    if (!Evaluate(query_->conditions[i], row, &scratch_).is_true()) return false;
  }
  return true;
}

AggregateKind Partial::KindOfAggregate(std::size_t aggregate) const {
  const AggregateKind kind = query_->aggregates[aggregate].kind;
  return is_shrunk_ && IsDistinct(kind) ? AggregateKind::kSketchedDistinct : kind;
}

void Partial::CountSkipped(std::size_t aggregate, const Value& value) {
  warnings_.Count({.problem = Mismatch::Problem::kWrongType,
                   .operand = &*query_->aggregates[aggregate].argument,
                   .operation = NameOfAggregate(query_->aggregates[aggregate].kind),
                   .has = value.kind,
                   .wants = Kind::kDouble});
}

void Partial::Inherit(const Warnings& warnings, std::span<const std::uint32_t> estimated) {
  warnings_.Merge(warnings);
  for (std::size_t i = 0; i < estimated_.size(); ++i) {
    const Column& column = query_->columns[i];
    if (column.source != Column::Source::kResult) continue;
    if (std::ranges::find(estimated, column.number) != estimated.end()) estimated_[i] = true;
  }
}

Status Partial::Poll() const {
  work_ = 0;
  return limits_.poll ? limits_.poll() : OkStatus();
}

Status Partial::CheckMemory() {
  Status status = Reserve();
  // Not when other queries have the memory: they should not turn a count into an estimate.
  if (status.code() == StatusCode::kInvalidArgument && !is_shrunk_) {
    is_shrunk_ = true;
    for (AggregateState& state : states_) {
      const std::size_t before = state.memory();
      state.Shrink();
      memory_ -= std::min(memory_, before - state.memory());
    }
    status = Reserve();
  }
  return status;
}

Status Partial::Reserve() {
  if (memory_ <= limits_.memory) return CoverMemory(memory_, &lease_);
  return InvalidArgument(
      "the query needs more than {} MiB of memory ({} {}): narrow it with WHERE{}",
      limits_.memory >> 20, query_->groups ? keys_.size() : rows_.size(),
      query_->groups ? "groups" : "rows",
      query_->groups ? ", or group more coarsely" : " or LIMIT");
}

Status Partial::Add(std::span<const Value> row, const Place& place) {
  const bool passes = Passes(row, query_->conditions.size() - query_->chunk_conditions);
  return passes ? AddPassed(row, place) : CountWork(scratch_.bytes());
}

Status Partial::AddMany(std::span<const Value> row, std::uint64_t count) {
  return count > 0 && Passes(row, query_->conditions.size()) ? AddToGroup(row, count) : OkStatus();
}

StatusOr<std::size_t> Partial::GroupOf(std::string_view key) {
  if (!keys_.empty() && key == last_key_) return last_group_;
  const auto found = groups_.find(key);
  std::size_t group = keys_.size();
  if (found != groups_.end()) {
    group = found->second;
  } else {
    groups_.emplace(keys_.emplace_back(key), group);
    states_.resize(states_.size() + query_->aggregates.size());
    memory_ += key.size() + kGroupBytes + query_->aggregates.size() * sizeof(AggregateState);
    RETURN_IF_ERROR(CheckMemory());
  }
  last_key_ = key;
  last_group_ = group;
  return group;
}

// What a chunk's key tells is computed once a chunk.
Status Partial::EncodeKeys(std::span<const Value> row) {
  const std::vector<Expression>& keys = query_->keys;
  const bool is_first = chunk_keys_.empty();
  if (is_first) chunk_keys_.resize(keys.size());
  scratch_.Clear();
  key_.clear();
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (is_of_chunk_[i]) {
      if (is_first) sql::Encode(Look(keys[i], row, &scratch_), &chunk_keys_[i]);
      key_ += chunk_keys_[i];
    } else {
      sql::Encode(Look(keys[i], row, &scratch_), &key_);
    }
    if (key_.size() > Scratch::kMaxBytes) {
      return InvalidArgument("the values that identify a group have more than {} MiB",
                             Scratch::kMaxBytes >> 20);
    }
  }
  return OkStatus();
}

// Null: the groups of such rows are not remembered by a text.
Partial::RecentGroup* Partial::RecentOf(std::span<const Value> row) {
  constexpr std::size_t kRecent = 256;
  constexpr std::uint64_t kSpread = 0x9e3779b97f4a7c15;  // 2^64 / the golden ratio
  if (!differing_ || row[*differing_].kind != Kind::kText) return nullptr;
  const std::string_view text = row[*differing_].text;
  if (recent_.empty()) recent_.resize(kRecent);
  std::uint64_t end = 0;  // the last bytes differ most often
  const std::size_t size = std::min(text.size(), sizeof end);
  std::memcpy(&end, text.data() + text.size() - size, size);
  return &recent_[(end + text.size()) * kSpread >> 56];
}

StatusOr<std::size_t> Partial::GroupOfRow(std::span<const Value> row) {
  if (chunk_group_) return *chunk_group_;
  RecentGroup* const recent = RecentOf(row);
  if (recent != nullptr && recent->chunk == chunk_ && recent->text == row[*differing_].text) {
    return recent->group;
  }
  RETURN_IF_ERROR(EncodeKeys(row));
  ASSIGN_OR_RETURN(const std::size_t group, GroupOf(key_));
  if (recent != nullptr) {
    recent->chunk = chunk_;
    recent->text = row[*differing_].text;
    recent->group = group;
  }
  if (groups_by_chunk_) chunk_group_ = group;
  return group;
}

Status Partial::AddToGroup(std::span<const Value> row, std::uint64_t count) {
  ASSIGN_OR_RETURN(const std::size_t group, GroupOfRow(row));
  const std::vector<Aggregate>& aggregates = query_->aggregates;
  for (std::size_t i = 0; i < aggregates.size(); ++i) {
    const Aggregate& aggregate = aggregates[i];
    if (aggregate.filter && !Evaluate(*aggregate.filter, row, &scratch_).is_true()) continue;
    AggregateState* const state = &states_[group * aggregates.size() + i];
    if (!aggregate.argument) {
      state->AddMany(count);
      continue;
    }
    const Value value = Look(*aggregate.argument, row, &scratch_);
    const bool takes_memory = TakesMemory(aggregate.kind);
    const std::size_t before = takes_memory ? state->memory() : 0;
    for (std::uint64_t row_number = 0; row_number < count; ++row_number) {
      if (!state->Add(KindOfAggregate(i), value)) CountSkipped(i, value);
    }
    if (takes_memory && state->memory() != before) {
      memory_ += state->memory() - before;
      RETURN_IF_ERROR(CheckMemory());
    }
  }
  return OkStatus();
}

bool Partial::IsBefore(std::span<const Value> a, const Place& a_place, const Row& b) const {
  const int order = CompareKeys(query_->order, a, b.values);
  if (order != 0) return order < 0;
  // The newest first: its last line, too.
  const bool backwards = !query_->order.empty() && query_->order[0].descending;
  return backwards ? b.place < a_place : a_place < b.place;
}

Status Partial::AddRow(std::span<const Value> row, const Place& place) {
  std::vector<Value> values;
  values.reserve(query_->order.size() + query_->outputs.size());
  for (const SortKey& key : query_->order) values.push_back(Look(key.value, row, &scratch_));
  if (bound_ != 0 && !IsBefore(values, place, rows_[bound_ - 1])) return OkStatus();
  for (const Output& output : query_->outputs) values.push_back(Look(output.value, row, &scratch_));
  return Keep(std::move(values), place);
}

Status Partial::Keep(std::vector<Value> values, const Place& place) {
  if (query_->wanted_rows() == 0) return OkStatus();
  std::size_t size = 0;
  for (const Value& value : values) size += value.text.size();
  // Before the copy: a row can name one long string many times.
  memory_ += size + values.size() * sizeof(Value) + sizeof(Row);
  RETURN_IF_ERROR(CheckMemory());
  auto texts = std::make_unique<std::string>();
  texts->reserve(size);
  for (Value& value : values) {
    const std::size_t at = texts->size();
    texts->append(value.text);
    value.text = std::string_view(*texts).substr(at);
  }
  rows_.push_back({.values = std::move(values), .texts = std::move(texts), .place = place});
  constexpr std::size_t kFewBytes = 1 << 20;
  const bool is_worth_pruning = rows_.size() >= 1024 || memory_ > kFewBytes;
  if (is_worth_pruning && rows_.size() / 2 >= query_->wanted_rows()) Prune();
  if (rows_.size() > limits_.rows && query_->wanted_rows() > limits_.rows) {
    return InvalidArgument(
        "the result has more than {} rows: narrow the query with WHERE or LIMIT, or read whole "
        "events with `carillon read`",
        limits_.rows);
  }
  return OkStatus();
}

void Partial::Prune() {
  const auto wanted = static_cast<std::ptrdiff_t>(query_->wanted_rows());
  const auto before = [this](const Row& a, const Row& b) { return IsBefore(a.values, a.place, b); };
  std::nth_element(rows_.begin(), rows_.begin() + wanted - 1, rows_.end(), before);
  rows_.resize(static_cast<std::size_t>(wanted));
  bound_ = rows_.size();
  memory_ = 0;
  for (const Row& row : rows_) {
    memory_ += row.texts->size() + row.values.size() * sizeof(Value) + sizeof(Row);
  }
}

Status Partial::MergeState(std::size_t group, std::size_t aggregate, const AggregateState& other) {
  AggregateState* const state = StateOf(group, aggregate);
  const std::size_t before = state->memory();
  state->Merge(KindOfAggregate(aggregate), other);
  return AddMemory(state->memory() - before);
}

Status Partial::Merge(const Partial& other) {
  warnings_.Merge(other.warnings_);
  for (std::size_t i = 0; i < std::min(estimated_.size(), other.estimated_.size()); ++i) {
    if (other.estimated_[i]) estimated_[i] = true;
  }
  for (const Row& row : other.rows_) {
    RETURN_IF_ERROR(CountWork(0));
    if (bound_ != 0 && !IsBefore(row.values, row.place, rows_[bound_ - 1])) continue;
    RETURN_IF_ERROR(Keep(row.values, row.place));
  }
  const std::size_t width = query_->aggregates.size();
  for (std::size_t from = 0; from < other.keys_.size(); ++from) {
    RETURN_IF_ERROR(CountWork(0));
    ASSIGN_OR_RETURN(const std::size_t to, GroupOf(other.keys_[from]));
    for (std::size_t i = 0; i < width; ++i) {
      RETURN_IF_ERROR(MergeState(to, i, other.states_[from * width + i]));
    }
  }
  return OkStatus();
}

Bytes Partial::Encode(Encoding encoding, const std::vector<bool>& wanted) const {
  const bool has_all = wanted.empty() || !query_->groups;
  const std::vector<bool> looked_at = has_all ? std::vector<bool>() : AggregatesFor(wanted);
  const AggregateState nothing;
  Bytes out;
  PutFixed(&out, encoding == Encoding::kVersion1 ? std::uint8_t{1} : kFormat);
  if (encoding != Encoding::kVersion1) {
    warnings_.Encode(&out);
    PutVarint(&out,
              static_cast<std::uint64_t>(std::count(estimated_.begin(), estimated_.end(), true)));
    for (std::size_t i = 0; i < estimated_.size(); ++i) {
      if (estimated_[i]) PutVarint(&out, i);
    }
  }
  PutVarint(&out, keys_.size());
  const std::size_t width = query_->aggregates.size();
  for (std::size_t group = 0; group < keys_.size(); ++group) {
    PutString(&out, keys_[group]);
    for (std::size_t i = 0; i < width; ++i) {
      const AggregateState& state = has_all || looked_at[i] ? states_[group * width + i] : nothing;
      state.Encode(query_->aggregates[i].kind, encoding, &out);
    }
  }
  PutVarint(&out, rows_.size());
  for (const Row& row : rows_) {
    PutVarint(&out, row.place.epoch);
    PutFixed(&out, row.place.chunk);
    PutVarint(&out, row.place.line);
    for (const Value& value : row.values) sql::Encode(value, &out);
  }
  return out;
}

Status Partial::Merge(ByteSpan encoded) {
  Decoder decoder(encoded);
  const auto malformed = [] { return DataLoss("malformed partial result"); };
  const auto format = decoder.Fixed<std::uint8_t>();
  if (format != 1 && format != kFormat) return malformed();
  const Encoding encoding = format == 1 ? Encoding::kVersion1 : Encoding::kFull;
  if (format == kFormat) {
    warnings_.Decode(&decoder);
    for (std::uint64_t left = decoder.Varint(); left > 0; --left) {
      const std::uint64_t column = decoder.Varint();
      if (decoder.failed() || column >= estimated_.size()) return malformed();
      estimated_[column] = true;
    }
  } else if (!query_->corrected.empty()) {
    warnings_.Add(fmt::format(
        "version 0.2 may have computed a part of this result, and had other results for {}",
        query_->corrected));
  }
  const std::size_t width = query_->aggregates.size();
  for (std::uint64_t left = decoder.Varint(); left > 0; --left) {
    const ByteSpan key = decoder.String();
    if (decoder.failed()) return malformed();
    RETURN_IF_ERROR(CountWork(0));
    ASSIGN_OR_RETURN(const std::size_t group, GroupOf(key));
    for (std::size_t i = 0; i < width; ++i) {
      AggregateState state;
      state.Decode(query_->aggregates[i].kind, encoding, &decoder);
      if (decoder.failed()) return malformed();
      RETURN_IF_ERROR(MergeState(group, i, state));
    }
  }
  const std::size_t values = query_->order.size() + query_->outputs.size();
  for (std::uint64_t left = decoder.Varint(); left > 0; --left) {
    Place place;
    place.epoch = decoder.Varint();
    place.chunk = decoder.Fixed<std::uint64_t>();
    place.line = decoder.Varint();
    std::vector<Value> row;
    row.reserve(values);
    for (std::size_t i = 0; i < values; ++i) row.push_back(Decode(&decoder));
    if (decoder.failed()) return malformed();
    if (bound_ != 0 && !IsBefore(row, place, rows_[bound_ - 1])) continue;
    RETURN_IF_ERROR(Keep(std::move(row), place));
  }
  return decoder.Done() ? OkStatus() : malformed();
}

StatusOr<Result> Partial::Finish(const std::vector<bool>& wanted) const {
  ASSIGN_OR_RETURN(Result result, query_->groups ? FinishGroups(wanted) : FinishRows());
  result.warnings.Merge(warnings_);
  for (const std::string& warning : query_->warnings) result.warnings.Add(warning);
  MarkEstimates(wanted, &result);
  return result;
}

// Of the slots that the outputs read.
std::vector<bool> Partial::EstimatedSlots() const {
  if (!query_->groups) return estimated_;
  std::vector<bool> slots;
  for (const Expression& key : query_->keys) slots.push_back(ReadsAny(key, estimated_));
  const std::size_t width = query_->aggregates.size();
  for (std::size_t i = 0; i < width; ++i) {
    const Aggregate& aggregate = query_->aggregates[i];
    bool is_estimate = (aggregate.argument && ReadsAny(*aggregate.argument, estimated_)) ||
                       (aggregate.filter && ReadsAny(*aggregate.filter, estimated_));
    for (std::size_t at = i; HasSketch(aggregate.kind) && !is_estimate && at < states_.size();
         at += width) {
      is_estimate = states_[at].is_estimate();
    }
    slots.push_back(is_estimate);
  }
  return slots;
}

void Partial::MarkEstimates(const std::vector<bool>& wanted, Result* result) const {
  const std::vector<bool> slots = EstimatedSlots();
  for (std::uint32_t i = 0; i < query_->outputs.size(); ++i) {
    const bool is_wanted = wanted.empty() || wanted[i];
    if (is_wanted && ReadsAny(query_->outputs[i].value, slots)) result->estimated.push_back(i);
  }
  bool chooses = false;
  for (const Expression& one : query_->conditions) chooses = chooses || ReadsAny(one, estimated_);
  for (const Expression& one : query_->keys) chooses = chooses || ReadsAny(one, estimated_);
  for (const Expression& one : query_->having) chooses = chooses || ReadsAny(one, slots);
  for (const SortKey& key : query_->order) {
    chooses = chooses || (result->estimated.empty() && ReadsAny(key.value, slots));
  }
  if (chooses) result->warnings.Add("the rows were chosen, grouped, or ordered by an estimate");
}

// Those that the wanted outputs, HAVING, and ORDER BY look at.
std::vector<bool> Partial::AggregatesFor(const std::vector<bool>& wanted) const {
  std::vector<bool> looked_at(query_->keys.size() + query_->aggregates.size());
  const auto look = [&](const Expression& expression) {
    ForEachSlot(expression, [&](std::uint32_t slot) { looked_at[slot] = true; });
  };
  for (std::size_t i = 0; i < query_->outputs.size(); ++i) {
    if (wanted.empty() || wanted[i]) look(query_->outputs[i].value);
  }
  for (const Expression& having : query_->having) look(having);
  for (const SortKey& key : query_->order) look(key.value);
  looked_at.erase(looked_at.begin(),
                  looked_at.begin() + static_cast<std::ptrdiff_t>(query_->keys.size()));
  return looked_at;
}

StatusOr<Result> Partial::FinishRows() const {
  std::vector<const Row*> sorted;
  sorted.reserve(rows_.size());
  for (const Row& row : rows_) sorted.push_back(&row);
  std::sort(sorted.begin(), sorted.end(),
            [this](const Row* a, const Row* b) { return IsBefore(a->values, a->place, *b); });
  Cut(*query_, &sorted);
  Result result = EmptyResult(*query_);
  ResultMemory memory(limits_);
  result.rows.reserve(sorted.size());
  for (const Row* row : sorted) {
    RETURN_IF_ERROR(CountWork(0));
    RETURN_IF_ERROR(memory.AddRow(query_->outputs.size()));
    std::vector<Value>& values = result.rows.emplace_back();
    values.reserve(query_->outputs.size());
    for (std::size_t i = query_->order.size(); i < row->values.size(); ++i) {
      RETURN_IF_ERROR(memory.Append(row->values[i], &values));
    }
  }
  memory.MoveTo(&result);
  return result;
}

StatusOr<Result> Partial::FinishGroups(const std::vector<bool>& wanted) const {
  struct Sorted {
    std::vector<Value> keys;  // what it is sorted by
    std::size_t group = 0;
  };
  const std::size_t width = query_->aggregates.size();
  const std::vector<bool> looked_at = AggregatesFor(wanted);
  const AggregateState nothing;
  // Without GROUP BY there is one group, also of no rows.
  const std::size_t groups = query_->keys.empty() ? 1 : keys_.size();
  ResultMemory order_memory(limits_);
  ResultMemory memory(limits_);
  Warnings warnings;
  Scratch scratch(&warnings);
  std::vector<Value> row;
  const auto read = [&](std::size_t group) {
    scratch.Clear();
    row.clear();
    Decoder decoder(group < keys_.size() ? ByteSpan(keys_[group]) : ByteSpan());
    for (std::size_t i = 0; i < query_->keys.size(); ++i) row.push_back(Decode(&decoder));
    for (std::size_t i = 0; i < width; ++i) {
      const AggregateState& state = keys_.empty() ? nothing : states_[group * width + i];
      row.push_back(looked_at[i] ? state.Result(query_->aggregates[i], &scratch) : Value::Null());
    }
  };
  std::vector<Sorted> sorted;
  for (std::size_t group = 0; group < groups; ++group) {
    RETURN_IF_ERROR(CountWork(scratch.bytes()));
    read(group);
    const bool passes = std::all_of(
        query_->having.begin(), query_->having.end(),
        [&](const Expression& having) { return Evaluate(having, row, &scratch).is_true(); });
    if (!passes) continue;
    RETURN_IF_ERROR(order_memory.AddRow(query_->order.size()));
    sorted.push_back({.keys = {}, .group = group});
    for (const SortKey& key : query_->order) {
      RETURN_IF_ERROR(order_memory.Append(Evaluate(key.value, row, &scratch), &sorted.back().keys));
    }
  }
  SortFirst(query_->wanted_rows(), &sorted, [this](const Sorted& a, const Sorted& b) {
    const int order = CompareKeys(query_->order, a.keys, b.keys);
    return order != 0 ? order < 0 : !keys_.empty() && keys_[a.group] < keys_[b.group];
  });
  Cut(*query_, &sorted);
  if (wanted.empty() && sorted.size() > limits_.rows) {
    return InvalidArgument("the result has {} rows; the limit is {}: add LIMIT or HAVING",
                           sorted.size(), limits_.rows);
  }
  Result result = EmptyResult(*query_);
  result.rows.reserve(sorted.size());
  for (const Sorted& one : sorted) {
    RETURN_IF_ERROR(CountWork(scratch.bytes()));
    RETURN_IF_ERROR(memory.AddRow(query_->outputs.size()));
    read(one.group);
    std::vector<Value>& values = result.rows.emplace_back();
    values.reserve(query_->outputs.size());
    for (const Output& output : query_->outputs) {
      RETURN_IF_ERROR(memory.Append(Evaluate(output.value, row, &scratch), &values));
    }
  }
  result.warnings.Merge(warnings);
  memory.MoveTo(&result);
  return result;
}

}  // namespace carillon::sql
