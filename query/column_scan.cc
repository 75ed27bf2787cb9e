#include "query/column_scan.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <utility>

#include "base/event_name.h"
#include "base/event_time.h"
#include "query/block_filters.h"
#include "query/column_rows.h"
#include "query/expression_shapes.h"
#include "query/scan.h"

namespace carillon::sql {
namespace {

using Source = Column::Source;

}  // namespace

bool ColumnScan::Rows::IsKnown(const Expression& expression) const {
  bool is_known = true;
  ForEachSlot(expression, [&](std::uint32_t slot) {
    const Source source = query_.columns[slot].source;
    const FieldPlace::Kind kind = slots_[slot].place.kind;
    const bool is_kept = kind == FieldPlace::Kind::kKept || kind == FieldPlace::Kind::kNowhere;
    is_known = is_known && source != Source::kEvent && (source != Source::kField || is_kept);
  });
  return is_known;
}

Status ColumnScan::Rows::LoadSlots(const Expression& expression) {
  Status status;
  const auto load = [&](const FilePart& part, ColumnValues::Form form,
                        std::optional<ColumnValues>* values) -> Status {
    ASSIGN_OR_RETURN(Bytes bytes, scan_.read_(part));
    ASSIGN_OR_RETURN(*values, ColumnValues::Decode(form, std::move(bytes), block_.events()));
    return OkStatus();
  };
  ForEachSlot(expression, [&](std::uint32_t number) {
    Slot& slot = slots_[number];
    if (!status.ok()) return;
    if (query_.columns[number].source == Source::kTime && !times_) {
      status = load(block_.times, ColumnValues::Form::kNumbers, &times_);
    }
    const bool is_kept = query_.columns[number].source == Source::kField &&
                         slot.place.kind == FieldPlace::Kind::kKept;
    if (!is_kept || slot.values) return;
    const ColumnBlock::Field& field = block_.fields[slot.place.field];
    status = load(field.part, field.form, &slot.values);
  });
  return status;
}

ColumnScan::Rows::Lane ColumnScan::Rows::LaneOf(const Expression& expression) const {
  Lane lane;
  lane.expression = &expression;
  bool reads_chunk = false;
  ForEachSlot(expression, [&](std::uint32_t slot) {
    reads_chunk = reads_chunk || IsOfChunk(query_.columns[slot].source);
    const bool is_null = query_.columns[slot].source == Source::kField && !slots_[slot].values;
    const bool varies = !IsOfChunk(query_.columns[slot].source) && !is_null;
    const bool is_new = std::find(lane.slots.begin(), lane.slots.end(), slot) == lane.slots.end();
    if (varies && is_new) lane.slots.push_back(slot);
  });
  if (lane.slots.empty() || IsOfSecond(query_, expression)) {
    lane.mode = Lane::Mode::kOfChunk;
  } else if (lane.slots.size() == 1 && slots_[lane.slots[0]].values) {
    lane.values = &*slots_[lane.slots[0]].values;
    const std::size_t words = lane.values->words().size();
    if (words > 0 && !reads_chunk) {
      lane.mode = Lane::Mode::kOfWord;
      lane.of_words.resize(words);
    }
  }
  return lane;
}

void ColumnScan::Rows::BeginChunk(const Part& part) {
  key_ = WithTexts(*part.chunk.key);
  second_ = static_cast<std::int64_t>(key_.epoch.value()) * kSecondUs;
  first_ = part.first;
  row_place_ = {
      .epoch = key_.epoch.value(), .chunk = block_.chunks[part.chunk.place].key_hash, .line = 0};
  FillFromKey(query_.columns, key_, &row_);
}

// Requires: the chunk has begun.
void ColumnScan::Rows::BeginChunk(Lane* lane) {
  if (lane->mode != Lane::Mode::kOfChunk) return;
  // Of times only the second matters.
  for (const std::uint32_t slot : lane->slots) row_[slot] = Value::Time(second_);
  scratch_.Clear();
  lane->of_chunk = Compute(*lane->expression);
  if (scratch_.size() > 0) lane->of_chunk.text = lane->text_of_chunk.assign(lane->of_chunk.text);
}

Value ColumnScan::Rows::Compute(const Expression& expression) {
  if (!stopped_.ok()) return Value::Null();
  const Value value = Evaluate(expression, row_, &scratch_);
  if (Status status = partial_->CountWork(scratch_.bytes()); !status.ok()) {
    stopped_ = std::move(status);
  }
  return value;
}

Value ColumnScan::Rows::ValueAt(std::uint32_t slot, std::uint32_t row) const {
  switch (query_.columns[slot].source) {
    case Source::kTime:
      return Value::Time(second_ + times_->At(row).integer);
    case Source::kRandom: {
      Place place = row_place_;
      place.line = row - first_ + 1;
      return RandomOf(place);
    }
    case Source::kField:
      return slots_[slot].values ? slots_[slot].values->At(row) : Value::Null();
    case Source::kSecond:
    case Source::kEpoch:
    case Source::kDc:
    case Source::kCell:
    case Source::kType:
    case Source::kSubtype:
    case Source::kEvent:
    case Source::kResult:
      break;
  }
  return row_[slot];
}

// Texts stay until the next row.
Value ColumnScan::Rows::At(Lane* lane, std::uint32_t row) {
  if (lane->mode == Lane::Mode::kOfChunk) return lane->of_chunk;
  if (lane->mode == Lane::Mode::kOfWord) {
    const std::uint32_t code = lane->values->codes()[row];
    std::optional<Value>& known = lane->of_words[code];
    if (known) return *known;
    row_[lane->slots[0]] = lane->values->words()[code];
    const std::uint64_t counted = warnings_.values();
    const std::size_t texts = scratch_.size();
    Value value = Compute(*lane->expression);
    if (warnings_.values() != counted) return value;  // a warning counts every row
    if (scratch_.size() != texts && !value.text.empty()) {
      if (kept_bytes_ + value.text.size() > kMaxKeptBytes) return value;
      kept_bytes_ += value.text.size();
      value.text = kept_.emplace_back(value.text);
    }
    known = value;
    return value;
  }
  if (lane->expression->op == Op::kSlot) return ValueAt(lane->expression->slot, row);
  for (const std::uint32_t slot : lane->slots) row_[slot] = ValueAt(slot, row);
  return Compute(*lane->expression);
}

template <typename Keep>
void ColumnScan::Rows::Filter(Part* part, const Keep& keep) {
  std::size_t end = part->begin;
  for (std::size_t i = part->begin; i < part->end; ++i) {
    const std::uint32_t row = rows_[i];
    rows_[end] = row;
    end += keep(row) ? 1 : 0;
  }
  part->end = end;
}

Status ColumnScan::Rows::SelectTimes() {
  for (Part& part : parts_) {
    const auto second = static_cast<std::int64_t>(part.chunk.key->epoch.value()) * kSecondUs;
    if (second >= query_.times.first && second + kSecondUs <= query_.times.limit) continue;
    if (!times_) {
      ASSIGN_OR_RETURN(Bytes bytes, scan_.read_(block_.times));
      ASSIGN_OR_RETURN(times_, ColumnValues::Decode(ColumnValues::Form::kNumbers, std::move(bytes),
                                                    block_.events()));
    }
    Filter(&part, [&](std::uint32_t row) {
      const std::int64_t time = second + times_->At(row).integer;
      return time >= query_.times.first && time < query_.times.limit;
    });
  }
  return OkStatus();
}

Status ColumnScan::Rows::SelectBy(const Expression& condition) {
  RETURN_IF_ERROR(LoadSlots(condition));
  Lane lane = LaneOf(condition);
  if (lane.values && !lane.values->numbers().empty() && HasOneBound(condition)) {
    const Value number = lane.values->OfNumber(1);
    if (!Warns(lane, {&number, 1})) {
      SelectByBound(lane);
      return OkStatus();
    }
  }
  for (Part& part : parts_) {
    if (part.begin == part.end) continue;
    if (lane.mode != Lane::Mode::kOfWord) BeginChunk(part);
    BeginChunk(&lane);
    Filter(&part, [&](std::uint32_t row) {
      scratch_.Clear();
      return At(&lane, row).is_true();
    });
    if (warnings_.values() > 0) part.warnings.Merge(std::exchange(warnings_, {}));
  }
  return stopped_;
}

// Whether one of these values of the lane's slot is counted in a warning.
bool ColumnScan::Rows::Warns(const Lane& lane, std::span<const Value> values) {
  if (lane.expression->op == Op::kSlot) return false;
  Warnings warnings;
  Scratch scratch(&warnings);
  for (const Value& value : values) {
    row_[lane.slots[0]] = value;
    if (stopped_.ok()) stopped_ = partial_->CountWork(scratch.bytes());
    if (!stopped_.ok()) break;
    scratch.Clear();
    Evaluate(*lane.expression, row_, &scratch);
  }
  return warnings.values() > 0;
}

// Looks for the bound among the numbers, so that rows are compared as integers.
void ColumnScan::Rows::SelectByBound(const Lane& lane) {
  const std::span<const std::uint64_t> numbers = lane.values->numbers();
  const auto is_true = [&](std::uint64_t number) {
    row_[lane.slots[0]] = lane.values->OfNumber(number);
    scratch_.Clear();
    return Evaluate(*lane.expression, row_, &scratch_).is_true();
  };
  std::uint64_t low = 1;
  std::uint64_t high =
      std::max<std::uint64_t>(*std::max_element(numbers.begin(), numbers.end()), 1);
  const bool at_least = is_true(high);
  if (is_true(low) != at_least) {
    while (high - low > 1) {
      const std::uint64_t middle = low + (high - low) / 2;
      (is_true(middle) == at_least ? high : low) = middle;
    }
    low = high;  // the first that is as the greatest
  }
  for (Part& part : parts_) {
    Filter(&part, [&](std::uint32_t row) {
      return numbers[row] != 0 && (numbers[row] >= low) == at_least;
    });
  }
}

// Takes out the chunks that surely lack the words. Most blocks have no other when one id is looked
// for, so this comes before there are rows.
Status ColumnScan::Rows::SelectByWords(const Expression& condition) {
  const WordsAsked asked = WordsOf(condition);
  const bool is_of_use = !asked.hashes.empty() && block_.filters.size > 0 &&
                         query_.columns[asked.slot].source == Source::kField &&
                         slots_[asked.slot].place.kind == FieldPlace::Kind::kLeftOut;
  if (!is_of_use) return OkStatus();
  const std::vector<std::size_t> runs = RunsOf(block_.chunks);
  ASSIGN_OR_RETURN(Bytes bytes, scan_.read_(block_.filters));
  ASSIGN_OR_RETURN(const BlockFilters filters, BlockFilters::Decode(std::move(bytes), runs.size()));
  std::size_t run = 0;
  std::vector<Part> left;
  for (const Part& part : parts_) {
    while (part.chunk.place >= runs[run]) ++run;
    const bool may_have =
        std::any_of(asked.hashes.begin(), asked.hashes.end(),
                    [&](std::uint64_t hash) { return filters.MayHave(run, hash); });
    if (may_have) left.push_back(part);
  }
  parts_ = std::move(left);
  return OkStatus();
}

void ColumnScan::Rows::FillRows() {
  for (Part& part : parts_) {
    part.begin = rows_.size();
    const std::uint32_t limit = part.first + block_.chunks[part.chunk.place].events;
    for (std::uint32_t row = part.first; row < limit; ++row) rows_.push_back(row);
    part.end = rows_.size();
  }
}

Status ColumnScan::Rows::Select() {
  const std::span<const Expression> conditions(query_.conditions.data(),
                                               query_.conditions.size() - query_.chunk_conditions);
  for (const Expression& condition : conditions) {
    if (!IsKnown(condition)) RETURN_IF_ERROR(SelectByWords(condition));
  }
  FillRows();
  RETURN_IF_ERROR(SelectTimes());
  for (const Expression& condition : conditions) {
    if (IsKnown(condition) && !empty()) RETURN_IF_ERROR(SelectBy(condition));
  }
  return stopped_;
}

template <typename Visit>
void ColumnScan::Rows::ForEachExpression(const Visit& visit) const {
  for (const Expression& key : query_.keys) visit(key);
  for (const Aggregate& aggregate : query_.aggregates) {
    if (aggregate.argument) visit(*aggregate.argument);
    if (aggregate.filter) visit(*aggregate.filter);
  }
  if (query_.groups) return;  // the rest is over the groups
  for (const Output& output : query_.outputs) visit(output.value);
  for (const SortKey& key : query_.order) visit(key.value);
}

bool ColumnScan::Rows::NeedsEvents() const {
  bool needs = std::any_of(query_.conditions.begin(), query_.conditions.end(),
                           [this](const Expression& condition) { return !IsKnown(condition); });
  ForEachExpression([&](const Expression& expression) { needs = needs || !IsKnown(expression); });
  return needs;
}

Status ColumnScan::Rows::Load() {
  Status status;
  ForEachExpression([&](const Expression& expression) {
    if (status.ok()) status = LoadSlots(expression);
  });
  return status;
}

Status ColumnScan::Rows::AddEach() {
  std::vector<std::uint32_t> slots;
  for (std::uint32_t i = 0; i < slots_.size(); ++i) {
    if (!IsOfChunk(query_.columns[i].source)) slots.push_back(i);
  }
  // Columns of conditions alone may not be here: nobody looks at them any more.
  std::erase_if(slots, [&](std::uint32_t slot) {
    return query_.columns[slot].source == Source::kTime && !times_;
  });
  for (const Part& part : parts_) {
    if (part.begin == part.end) continue;
    BeginChunk(part);
    partial_->BeginChunk();
    for (std::size_t i = part.begin; i < part.end; ++i) {
      for (const std::uint32_t slot : slots) row_[slot] = ValueAt(slot, rows_[i]);
      row_place_.line = rows_[i] - first_ + 1;
      RETURN_IF_ERROR(partial_->AddPassed(row_, row_place_));
    }
  }
  return OkStatus();
}

// False: the keys have too many values together, are other in each row, or raise warnings, which
// count rows.
bool ColumnScan::Rows::MakeLanes() {
  constexpr std::size_t kMaxWidth = 1 << 16;
  for (const Expression& key : query_.keys) {
    keys_.push_back(LaneOf(key));
    const Lane& lane = keys_.back();
    if (lane.mode == Lane::Mode::kOfRow) return false;
    if (lane.mode == Lane::Mode::kOfWord && Warns(lane, lane.values->words())) return false;
    width_ *= std::max<std::size_t>(keys_.back().of_words.size(), 1);
    if (width_ > kMaxWidth) return false;
  }
  for (const Aggregate& aggregate : query_.aggregates) {
    auto& [filter, argument] = aggregates_.emplace_back();
    if (aggregate.filter) filter = LaneOf(*aggregate.filter);
    if (aggregate.argument) argument = LaneOf(*aggregate.argument);
  }
  return true;
}

Status ColumnScan::Rows::FindGroups(const Part& part) {
  row_groups_.assign(part.end - part.begin, 0);
  for (const Lane& key : keys_) {
    if (key.mode != Lane::Mode::kOfWord) continue;
    const std::span<const std::uint32_t> codes = key.values->codes();
    const auto words = static_cast<std::uint32_t>(key.of_words.size());
    for (std::size_t i = 0; i < row_groups_.size(); ++i) {
      row_groups_[i] = row_groups_[i] * words + codes[rows_[part.begin + i]];
    }
  }
  for (std::size_t i = 0; i < row_groups_.size(); ++i) {
    const std::uint32_t words = row_groups_[i];
    std::uint32_t& local = local_of_[words];
    if (local == 0) {
      for (const Lane& key : keys_) {
        if (key.mode != Lane::Mode::kOfWord) continue;
        row_[key.slots[0]] = key.values->words()[key.values->codes()[rows_[part.begin + i]]];
      }
      partial_->BeginChunk();
      ASSIGN_OR_RETURN(const std::size_t group, partial_->GroupOfRow(row_));
      groups_.push_back({.number = group, .words = words});
      local = static_cast<std::uint32_t>(groups_.size());
    }
    row_groups_[i] = local - 1;
  }
  return OkStatus();
}

Status ColumnScan::Rows::AddToAggregate(std::size_t number, const Part& part) {
  const AggregateKind kind = partial_->KindOfAggregate(number);
  auto& [filter, argument] = aggregates_[number];
  if (filter) BeginChunk(&*filter);
  if (argument) BeginChunk(&*argument);
  std::vector<AggregateState*>& states = states_[number];
  for (std::size_t i = states.size(); i < groups_.size(); ++i) {
    states.push_back(partial_->StateOf(groups_[i].number, number));
  }
  if (!filter && !argument) {
    for (const std::uint32_t group : row_groups_) states[group]->AddMany(1);
    return OkStatus();
  }
  constexpr std::size_t kMaxUncounted = 64 << 10;
  const bool takes_memory = TakesMemory(kind);
  // Of each word once is enough.
  const bool is_once =
      argument && argument->mode == Lane::Mode::kOfWord &&
      (IsDistinct(kind) || kind == AggregateKind::kMin || kind == AggregateKind::kMax);
  std::vector<bool>& seen = seen_[number];
  const std::size_t words = is_once ? argument->of_words.size() : 0;
  seen.resize(std::max(seen.size(), groups_.size() * words));
  std::size_t grown = 0;
  for (std::size_t i = 0; i < row_groups_.size(); ++i) {
    const std::uint32_t row = rows_[part.begin + i];
    scratch_.Clear();
    if (filter && !At(&*filter, row).is_true()) continue;
    AggregateState* const state = states[row_groups_[i]];
    if (!argument) {
      state->AddMany(1);
      continue;
    }
    if (is_once) {
      auto is_seen = seen[row_groups_[i] * words + argument->values->codes()[row]];
      if (is_seen) continue;
      is_seen = argument->of_words[argument->values->codes()[row]].has_value();
    }
    const std::size_t before = takes_memory ? state->memory() : 0;
    const Value value = At(&*argument, row);
    if (!state->Add(kind, value)) partial_->CountSkipped(number, value);
    if (!takes_memory) continue;
    grown += state->memory() - before;
    if (grown > kMaxUncounted) RETURN_IF_ERROR(partial_->AddMemory(std::exchange(grown, 0)));
  }
  return grown == 0 ? OkStatus() : partial_->AddMemory(grown);
}

void ColumnScan::Rows::ForgetGroups() {
  for (const Group& group : groups_) local_of_[group.words] = 0;
  groups_.clear();
  for (std::vector<AggregateState*>& states : states_) states.clear();
  for (std::vector<bool>& seen : seen_) seen.clear();
}

Status ColumnScan::Rows::AddToGroups() {
  local_of_.assign(width_, 0);
  states_.resize(aggregates_.size());
  seen_.resize(aggregates_.size());
  Bytes chunk_keys;
  for (const Part& part : parts_) {
    if (part.begin == part.end) continue;
    BeginChunk(part);
    chunk_keys.clear();
    for (Lane& key : keys_) {
      BeginChunk(&key);
      if (key.mode == Lane::Mode::kOfChunk) Encode(key.of_chunk, &chunk_keys);
    }
    if (chunk_keys != chunk_keys_) ForgetGroups();
    chunk_keys_ = chunk_keys;
    RETURN_IF_ERROR(FindGroups(part));
    for (std::size_t i = 0; i < aggregates_.size(); ++i) RETURN_IF_ERROR(AddToAggregate(i, part));
  }
  return OkStatus();
}

ColumnScan::ColumnScan(const Query* query, Partial* partial, ReadPart read)
    : query_(query), partial_(partial), read_(std::move(read)) {}
ColumnScan::~ColumnScan() = default;

StatusOr<std::vector<ColumnScan::Chunk>> ColumnScan::Add(const ColumnBlock& block,
                                                         std::span<const Chunk> chunks) {
  Rows rows(*this, block, chunks);
  RETURN_IF_ERROR(rows.Select());
  std::vector<Chunk> left;
  if (!rows.empty()) {
    if (rows.NeedsEvents()) {
      left = rows.Left();
    } else {
      RETURN_IF_ERROR(rows.Load());
      RETURN_IF_ERROR(rows.Add());
    }
  }
  rows.ReportWarnings(!left.empty());
  auto is_left = left.begin();
  for (const Chunk& chunk : chunks) {
    if (is_left != left.end() && is_left->place == chunk.place) {
      ++is_left;
    } else {
      events_ += block.chunks[chunk.place].events;
    }
  }
  return left;
}

}  // namespace carillon::sql
