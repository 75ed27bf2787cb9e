#include "query/columns/column_scan.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "base/time/event_time.h"
#include "query/aggregates/aggregate_input.h"
#include "query/columns/block_columns.h"
#include "query/columns/block_evaluator.h"
#include "query/columns/block_field_counts.h"
#include "query/columns/block_filters.h"
#include "query/columns/block_top.h"
#include "query/columns/event_search.h"
#include "query/result/too_large.h"

namespace carillon::sql {
namespace {

// The expressions over events, other than the conditions.
std::vector<const Expression*> ExpressionsBehindWhere(const Query& query) {
  std::vector<const Expression*> all;
  for (const Expression& key : query.keys) all.push_back(&key);
  for (const Aggregate& aggregate : query.aggregates) {
    if (aggregate.argument) all.push_back(&*aggregate.argument);
    if (aggregate.filter) all.push_back(&*aggregate.filter);
  }
  if (query.groups) return all;
  for (const Output& output : query.outputs) all.push_back(&output.value);
  for (const SortKey& key : query.order) all.push_back(&key.value);
  return all;
}

// Whether `key` is computed only from slots that are keys themselves.
bool FollowsFromOtherKeys(const Expression& key, std::span<const Expression> keys) {
  bool follows = key.op != Op::kSlot;
  ForEachSlot(key, [&](std::uint32_t slot) {
    follows = follows && std::ranges::any_of(keys, [slot](const Expression& other) {
                return other.op == Op::kSlot && other.slot == slot;
              });
  });
  return follows;
}

// Whether adding a value once, with its count, is cheaper than adding it for each row.
bool TakesWeights(const Aggregate& aggregate) {
  return aggregate.argument && !aggregate.filter &&
         (aggregate.kind <= AggregateKind::kMax || IsDistinct(aggregate.kind) ||
          aggregate.kind == AggregateKind::kExactQuantiles);
}

// Turns the values of the aggregate's argument into its inputs.
void ConvertStrings(const Aggregate& aggregate, ValueVector* argument) {
  if (!ConvertsStrings(aggregate.kind, *aggregate.argument)) return;
  for (Value& value : argument->values) {
    if (value.kind == Kind::kText)
      value = InputOfString(aggregate.kind, *aggregate.argument, value);
  }
}

// One row for each pair of a class and a code that occurs in `rows`. Requires: the codes are
// loaded.
WeightedRows WeighRows(RowSpan rows, const RowClasses& classes, const ColumnValues& words) {
  struct Cell {
    std::uint32_t position = 0;  // of its last row
    std::uint32_t count = 0;
  };
  const std::size_t width = words.word_count();
  const std::span<const std::uint32_t> codes = words.codes();
  std::vector<Cell> cells(classes.examples.size() * width);
  for (std::uint32_t i = 0; i < rows.size(); ++i) {
    Cell& cell = cells[classes.of_rows[i] * width + codes[rows[i]]];
    cell.position = i;
    ++cell.count;
  }
  std::erase_if(cells, [](const Cell& cell) { return cell.count == 0; });
  std::ranges::sort(cells, {}, &Cell::position);
  WeightedRows weighted;
  for (const Cell& cell : cells) {
    weighted.rows.push_back(rows[cell.position]);
    weighted.classes.push_back(classes.of_rows[cell.position]);
    weighted.weights.push_back(cell.count);
  }
  return weighted;
}

RowClasses ClassesOfKeys(std::span<const ValueVector* const> keys, std::size_t rows) {
  RowClassifier classifier(rows);
  for (const ValueVector* const one : keys) {
    const ValueVector& key = *one;
    if (key.scale) {
      classifier.SplitByNumbers([&](std::size_t i) { return key.numbers[i]; });
    } else {
      classifier.Split(key.values.size(), [&](std::size_t i) { return key.codes[i]; });
    }
  }
  return classifier.Finish();
}

// Both ascend, and so does the result.
std::vector<std::uint32_t> UnionOfRows(RowSpan some, RowSpan others) {
  std::vector<std::uint32_t> all;
  std::ranges::set_union(some, others, std::back_inserter(all));
  return all;
}

std::vector<std::uint32_t> IntersectionOfRows(RowSpan some, RowSpan others) {
  std::vector<std::uint32_t> both;
  std::ranges::set_intersection(some, others, std::back_inserter(both));
  return both;
}

// The scan of one block.
class BlockScan {
 public:
  // `searching` is null, or has `query`. `freed_bytes`: as of ColumnScan.
  BlockScan(const Query* query, const SearchingQuery* searching, Partial* partial,
            const StoredBlock& stored, Shortcuts shortcuts, std::uint64_t* freed_bytes)
      : query_(*query),
        searching_(searching),
        partial_(partial),
        stored_(stored),
        block_(*stored.block),
        shortcuts_(shortcuts),
        freed_bytes_(freed_bytes),
        columns_(query, stored.block, stored.fields, stored.read),
        evaluator_(&columns_, partial, shortcuts) {}

  // As ColumnScan::Add. Adds the events that it answers for to `*events`.
  StatusOr<std::vector<std::uint32_t>> Run(std::span<const std::uint32_t> asked,
                                           std::uint64_t* events);
  BlockColumns::Lack LackOf(std::uint32_t slot) const {
    const bool is_event = query_.columns[slot].source == Column::Source::kEvent;
    return is_event && is_search_left_out_ ? BlockColumns::Lack::kLeftOut : columns_.LackOf(slot);
  }

 private:
  StatusOr<std::vector<std::uint32_t>> SelectChunks(std::span<const std::uint32_t> asked);
  Status SelectTimes(std::span<const std::uint32_t> chunks);
  Status Select(const Expression& condition);
  template <typename Walk>
  auto WalkFields(const Walk& walk);
  StatusOr<EventMatches> SearchRows(const EventPattern& pattern);
  StatusOr<std::vector<std::uint32_t>> Search(const Expression& expression);
  std::vector<std::uint32_t> TakeUndecidedChunks();
  std::vector<std::uint32_t> ChunksOf(RowSpan rows);
  Status AddEachRow();
  Status AddToGroups(std::span<const std::uint32_t> left);
  StatusOr<std::optional<RowBatch>> ComputeBatch(RowSpan rows);
  Status ComputeFieldTypes(RowSpan rows, RowBatch* batch);
  using Weighings = std::map<const ColumnValues*, std::shared_ptr<const WeightedRows>>;
  StatusOr<bool> ComputeWeighted(const Aggregate& aggregate, RowSpan rows, Weighings* known,
                                 RowBatch* batch, std::size_t* room);

  const Query& query_;
  const SearchingQuery* const searching_;
  Partial* const partial_;
  const StoredBlock stored_;
  const ColumnBlock& block_;
  const Shortcuts shortcuts_;
  std::uint64_t* const freed_bytes_;
  BlockColumns columns_;
  BlockEvaluator evaluator_;
  std::vector<std::uint32_t> rows_;  // that may still count
  // The rows in which the columns cannot decide a pattern on the whole event: for the slot of each
  // pattern that was searched, and for all expressions so far.
  std::map<std::uint32_t, std::vector<std::uint32_t>> undecided_of_slots_;
  std::vector<std::uint32_t> undecided_;
  bool is_search_left_out_ = false;
};

StatusOr<std::vector<std::uint32_t>> BlockScan::Run(std::span<const std::uint32_t> asked,
                                                    std::uint64_t* events) {
  ASSIGN_OR_RETURN(const std::vector<std::uint32_t> chunks, SelectChunks(asked));
  RETURN_IF_ERROR(SelectTimes(chunks));
  const bool has_events = !rows_.empty();
  RETURN_IF_ERROR(columns_.FindMissingFields(rows_, *partial_->warnings()));
  // Once there is a warning, it counts every row.
  if (shortcuts_.bounds && !query_.groups && partial_->warnings()->values() == 0) {
    RETURN_IF_ERROR(DropRowsBehind(partial_->top_rows(), query_.order, &columns_, &rows_));
  }
  const auto conditions =
      std::span(query_.conditions).first(query_.conditions.size() - query_.chunk_conditions);
  for (const Expression& condition : conditions) {
    RETURN_IF_ERROR(Select(condition));
    if (evaluator_.BytesOfNotes() > BlockEvaluator::kRoom) return chunks;
  }
  const bool are_rows_exact =
      std::ranges::all_of(conditions, [&](const Expression& one) { return columns_.Has(one); });
  std::vector<std::uint32_t> left = TakeUndecidedChunks();
  if (are_rows_exact && !query_.groups) {
    for (const SortKey& key : query_.order) RETURN_IF_ERROR(columns_.Derive(key.value, rows_));
  }
  if (are_rows_exact && !query_.groups && query_.limit != Query::kNoLimit &&
      std::ranges::all_of(query_.order,
                          [&](const SortKey& key) { return columns_.Has(key.value); })) {
    RETURN_IF_ERROR(KeepFirstRows(query_, *partial_, &columns_, &evaluator_, &rows_));
  }
  for (const Expression* one : ExpressionsBehindWhere(query_)) {
    RETURN_IF_ERROR(columns_.Derive(*one, rows_));
  }
  const bool has_inputs = CanCountFields(query_, stored_) ||
                          std::ranges::all_of(ExpressionsBehindWhere(query_),
                                              [&](const auto* one) { return columns_.Has(*one); });
  if (!are_rows_exact || !has_inputs) {
    left = UnionOfRows(left, ChunksOf(rows_));
  } else {
    for (const Expression* one : ExpressionsBehindWhere(query_)) {
      RETURN_IF_ERROR(Search(*one).status());
    }
    left = UnionOfRows(left, TakeUndecidedChunks());
    if (!rows_.empty()) RETURN_IF_ERROR(query_.groups ? AddToGroups(left) : AddEachRow());
  }
  RETURN_IF_ERROR(evaluator_.ReportWarnings(left));
  if (has_events && left.size() < chunks.size()) {
    partial_->warnings()->NoteMissingFields(columns_.MissingFields());
  }
  for (const std::uint32_t chunk : chunks) *events += block_.chunks[chunk].events;
  for (const std::uint32_t chunk : left) *events -= block_.chunks[chunk].events;
  return left;
}

// As MayCount. The first row of each chunk stands for it, also in warnings.
StatusOr<std::vector<std::uint32_t>> BlockScan::SelectChunks(std::span<const std::uint32_t> asked) {
  const EpochRange seconds = SecondsOf(query_.times);
  std::vector<std::uint32_t> chunks;
  chunks.reserve(asked.size());
  std::ranges::copy_if(asked, std::back_inserter(chunks), [&](std::uint32_t index) {
    const ColumnBlock::Chunk& chunk = block_.chunks[index];
    return chunk.events > 0 && chunk.epoch >= seconds.first.value() &&
           chunk.epoch < seconds.limit.value();
  });
  for (const Expression& condition : std::span(query_.conditions).last(query_.chunk_conditions)) {
    std::vector<std::uint32_t> rows(chunks.size());
    std::ranges::transform(chunks, rows.begin(),
                           [&](std::uint32_t index) { return block_.chunks[index].first_row; });
    ASSIGN_OR_RETURN(const std::vector<std::uint32_t> passed, evaluator_.Select(condition, rows));
    chunks = RowsAt(chunks, passed);
  }
  return chunks;
}

// Starts with the rows of `chunks` that lie in the query's time range.
Status BlockScan::SelectTimes(std::span<const std::uint32_t> chunks) {
  constexpr std::uint32_t kStep = 8;  // a fixed count lets the compiler use SIMD
  rows_.resize(chunks.empty() ? 0 : block_.events() + kStep);
  auto end = rows_.begin();
  for (const std::uint32_t index : chunks) {
    const ColumnBlock::Chunk& chunk = block_.chunks[index];
    const auto begin = std::exchange(end, end + chunk.events);
    // The next chunk overwrites the excess.
    for (std::uint32_t done = 0; done < chunk.events; done += kStep) {
      std::uint32_t* const to = &begin[done];
      const std::uint32_t first = chunk.first_row + done;
      for (std::uint32_t i = 0; i < kStep; ++i) to[i] = first + i;
    }
    const auto second = static_cast<std::int64_t>(chunk.epoch) * kSecondUs;
    if (second >= query_.times.first && second + kSecondUs <= query_.times.limit) continue;
    ASSIGN_OR_RETURN(const std::span<const std::uint64_t> times, columns_.LoadTimes());
    end = std::remove_if(begin, end, [&, scale = columns_.time_scale()](std::uint32_t row) {
      const std::int64_t time = scale.scaling.Scaled(times[row]);
      return time < query_.times.first || time >= query_.times.limit;
    });
  }
  rows_.erase(end, rows_.end());
  return OkStatus();
}

// If the block lacks a field of the condition, it may still have filters that rule out rows.
Status BlockScan::Select(const Expression& condition) {
  if (rows_.empty()) return OkStatus();
  RETURN_IF_ERROR(columns_.Derive(condition, rows_));
  if (columns_.Has(condition)) {
    // Undecided rows pass, so that later conditions can still rule them out.
    ASSIGN_OR_RETURN(const std::vector<std::uint32_t> undecided, Search(condition));
    if (undecided.empty()) return evaluator_.Narrow(condition, &rows_);
    std::vector<std::uint32_t> decided;
    std::ranges::set_difference(rows_, undecided, std::back_inserter(decided));
    RETURN_IF_ERROR(evaluator_.Narrow(condition, &decided));
    rows_ = UnionOfRows(decided, undecided);
    return OkStatus();
  }
  const std::optional<WordSearch> search = WordSearch::Of(condition);
  if (!search) return OkStatus();
  ASSIGN_OR_RETURN(ColumnValues* const values, columns_.FiltersOf(search->slot()));
  if (values == nullptr) return OkStatus();
  ASSIGN_OR_RETURN(const std::vector<std::uint32_t> candidates, values->Find(*search));
  rows_ = IntersectionOfRows(rows_, candidates);
  return OkStatus();
}

// Calls `walk(block, after_field)`, which reads all columns, and frees each before the next.
template <typename Walk>
auto BlockScan::WalkFields(const Walk& walk) {
  std::uint64_t held_bytes = 0;
  const ReadPart read = [&](const FilePart& part) {
    held_bytes += part.size;
    return (*stored_.read)(part);
  };
  const auto after_field = [&] {
    *freed_bytes_ += std::exchange(held_bytes, 0);
    return partial_->Poll();
  };
  return walk(StoredBlock{.block = &block_, .fields = stored_.fields, .read = &read}, after_field);
}

StatusOr<EventMatches> BlockScan::SearchRows(const EventPattern& pattern) {
  // To read a smaller part of the block's events costs less than to search its columns.
  constexpr std::size_t kOneIn = 16;
  if (rows_.size() * kOneIn < block_.events()) {
    std::size_t events = 0;
    for (const std::uint32_t chunk : ChunksOf(rows_)) events += block_.chunks[chunk].events;
    if (events * kOneIn < block_.events()) return EventMatches{.matching = {}, .undecided = rows_};
  }
  return WalkFields([&](const StoredBlock& stored, const auto& after_field) {
    return SearchEvents(stored, pattern, rows_, after_field);
  });
}

// Derives the columns of the patterns in `expression`. Returns the rows in which one is undecided.
StatusOr<std::vector<std::uint32_t>> BlockScan::Search(const Expression& expression) {
  std::vector<std::uint32_t> undecided;
  if (searching_ == nullptr || rows_.empty()) return undecided;
  for (const std::uint32_t slot : columns_.InputsOf(expression).slots) {
    if (slot < searching_->first_slot) continue;
    if (!undecided_of_slots_.contains(slot)) {
      ASSIGN_OR_RETURN(EventMatches matches,
                       SearchRows(searching_->patterns[slot - searching_->first_slot]));
      std::vector<std::uint32_t> codes(block_.events());  // null stands for false
      for (const std::uint32_t row : matches.matching) codes[row] = 1;
      const Value yes = Value::Bool(true);
      const std::span<const Value> words(&yes, matches.matching.empty() ? 0 : 1);
      columns_.SetResult(slot, ColumnValues::OfWords(words, std::move(codes)));
      undecided_of_slots_[slot] = std::move(matches.undecided);
      is_search_left_out_ = is_search_left_out_ || matches.is_left_out;
    }
    undecided = UnionOfRows(undecided, IntersectionOfRows(undecided_of_slots_[slot], rows_));
  }
  undecided_ = UnionOfRows(undecided_, undecided);
  return undecided;
}

// Returns the chunks in which an undecided row is left, and drops all their rows.
std::vector<std::uint32_t> BlockScan::TakeUndecidedChunks() {
  std::vector<std::uint32_t> chunks = ChunksOf(IntersectionOfRows(undecided_, rows_));
  if (chunks.empty()) return chunks;
  std::vector<std::uint8_t> is_taken(block_.chunks.size());
  for (const std::uint32_t chunk : chunks) is_taken[chunk] = 1;
  std::erase_if(rows_, [&](std::uint32_t row) { return is_taken[columns_.ChunkOf(row)] != 0; });
  return chunks;
}

std::vector<std::uint32_t> BlockScan::ChunksOf(RowSpan rows) {
  std::vector<std::uint32_t> chunks;
  if (!rows.empty()) columns_.LoadChunks();
  for (const std::uint32_t row : rows) {
    const std::uint32_t chunk = columns_.ChunkOf(row);
    if (chunks.empty() || chunks.back() != chunk) chunks.push_back(chunk);
  }
  return chunks;
}

Status BlockScan::AddEachRow() {
  BlockColumns::Inputs inputs;
  for (const Expression* expression : ExpressionsBehindWhere(query_)) {
    ForEachSlot(*expression, [&](std::uint32_t slot) { inputs.slots.push_back(slot); });
  }
  std::ranges::sort(inputs.slots);
  inputs.slots.erase(std::unique(inputs.slots.begin(), inputs.slots.end()), inputs.slots.end());
  RETURN_IF_ERROR(columns_.Load(inputs, rows_));
  columns_.LoadChunks();
  for (const std::uint32_t row : rows_) {
    RETURN_IF_ERROR(partial_->AddPassed(columns_.Fill(inputs, row), columns_.PlaceOf(row)));
  }
  return OkStatus();
}

// All rows are one batch, unless their values take too much memory. The chunks `left` are read as
// events, which counts their warnings.
Status BlockScan::AddToGroups(std::span<const std::uint32_t> left) {
  std::size_t size = rows_.size();
  for (RowSpan rest = rows_; !rest.empty();) {
    const std::size_t notes = evaluator_.notes();
    ASSIGN_OR_RETURN(const auto batch, ComputeBatch(rest.first(std::min(size, rest.size()))));
    if (batch) {
      RETURN_IF_ERROR(partial_->AddBatch(*batch));
      RETURN_IF_ERROR(evaluator_.ReportWarnings(left));
      rest = rest.subspan(batch->classes.of_rows.size());
      continue;
    }
    evaluator_.DropNotes(notes);
    size = (std::min(size, rest.size()) + 1) / 2;
    // Damage must show before the first batch is added.
    for (const Expression* expression : ExpressionsBehindWhere(query_)) {
      RETURN_IF_ERROR(columns_.LoadAll(*expression));
    }
  }
  return OkStatus();
}

// Sets the last input of `batch`, if the argument reads one dictionary that has few words for its
// rows. Aggregates over one field share the weights. False: it is of another form, or it warns.
StatusOr<bool> BlockScan::ComputeWeighted(const Aggregate& aggregate, RowSpan rows,
                                          Weighings* known, RowBatch* batch, std::size_t* room) {
  constexpr std::size_t kMinRowsPerCell = 16;
  if (!shortcuts_.weights || !TakesWeights(aggregate)) return false;
  const Expression& argument = *aggregate.argument;
  ASSIGN_OR_RETURN(ColumnValues* const words, evaluator_.DictionaryOf(argument));
  if (words == nullptr ||
      batch->classes.examples.size() * words->word_count() * kMinRowsPerCell > rows.size()) {
    return false;
  }
  std::shared_ptr<const WeightedRows>& weighted = (*known)[words];
  if (weighted == nullptr) {
    RETURN_IF_ERROR(words->LoadRows());
    weighted = std::make_shared<const WeightedRows>(WeighRows(rows, batch->classes, *words));
  }
  const std::size_t notes = evaluator_.notes();
  ASSIGN_OR_RETURN(std::optional<ValueVector> values,
                   aggregate.kind == AggregateKind::kCount
                       ? evaluator_.ComputePresence(argument, weighted->rows, room)
                       : evaluator_.Compute(argument, weighted->rows, room));
  const bool warns = evaluator_.notes() != notes;
  evaluator_.DropNotes(notes);
  if (!values || warns) return false;
  batch->aggregates.back() = {.passed = {}, .argument = std::move(values), .weighted = weighted};
  return true;
}

// Sets the last input of `batch`. The rows of one of the block's names have the same keys.
Status BlockScan::ComputeFieldTypes(RowSpan rows, RowBatch* batch) {
  columns_.LoadChunks();
  std::vector<std::uint32_t> names(rows.size());
  std::vector<std::uint32_t> classes(block_.names.size());
  std::vector<std::uint32_t> events(block_.names.size());
  for (std::size_t i = 0; i < rows.size(); ++i) {
    names[i] = block_.chunks[columns_.ChunkOf(rows[i])].name;
    classes[names[i]] = batch->classes.of_rows[i];
    ++events[names[i]];
  }
  const auto count = [&](const StoredBlock& stored, const auto& after_field) {
    return CountFields(stored, rows, names, after_field);
  };
  ASSIGN_OR_RETURN(const std::vector<FieldCounts> counts, WalkFields(count));
  for (std::size_t name = 0; name < counts.size(); ++name) {
    if (events[name] == 0) continue;
    AggregateState state;
    state.AddFields(events[name], counts[name]);
    Bytes encoded;
    state.Encode(AggregateKind::kFieldTypes, &encoded);
    batch->aggregates.back().states.emplace_back(classes[name], std::move(encoded));
  }
  return OkStatus();
}

// nullopt: the rows are too many.
StatusOr<std::optional<RowBatch>> BlockScan::ComputeBatch(RowSpan rows) {
  std::size_t room = BlockEvaluator::kRoom;
  const auto too_many = [&]() -> StatusOr<std::optional<RowBatch>> {
    if (rows.size() > 1) return std::nullopt;
    return QueryTooLarge("functions build strings of more than {} MiB for one row",
                         BlockEvaluator::kRoom >> 20);
  };
  RowBatch batch;
  for (const Expression& key : query_.keys) {
    ASSIGN_OR_RETURN(std::optional<ValueVector> values, evaluator_.Compute(key, rows, &room));
    if (!values) return too_many();
    batch.keys.push_back(*std::move(values));
  }
  std::vector<const ValueVector*> deciding;
  for (std::size_t i = 0; i < batch.keys.size(); ++i) {
    if (shortcuts_.dependent_keys && FollowsFromOtherKeys(query_.keys[i], query_.keys)) continue;
    deciding.push_back(&batch.keys[i]);
  }
  batch.classes = ClassesOfKeys(deciding, rows.size());
  Weighings weighings;
  for (const Aggregate& aggregate : query_.aggregates) {
    auto& [passed, argument, weighted, states] = batch.aggregates.emplace_back();
    if (aggregate.kind == AggregateKind::kFieldTypes && CanCountFields(query_, stored_)) {
      RETURN_IF_ERROR(ComputeFieldTypes(rows, &batch));
      continue;
    }
    ASSIGN_OR_RETURN(const bool is_done,
                     ComputeWeighted(aggregate, rows, &weighings, &batch, &room));
    if (is_done) continue;
    if (aggregate.filter) {
      ASSIGN_OR_RETURN(passed, evaluator_.Select(*aggregate.filter, rows));
    }
    if (aggregate.kind == AggregateKind::kFirst) {
      RETURN_IF_ERROR(
          KeepFirstOfClasses(*aggregate.argument, batch.classes, rows, &columns_, &passed));
    }
    const std::size_t bytes = passed ? passed->capacity() * sizeof(std::uint32_t) : 0;
    if (bytes > room) return too_many();
    room -= bytes;
    if (!aggregate.argument) continue;
    const std::vector<std::uint32_t> some =
        passed ? RowsAt(rows, *passed) : std::vector<std::uint32_t>();
    const RowSpan own = passed ? RowSpan(some) : rows;
    ASSIGN_OR_RETURN(argument, aggregate.kind == AggregateKind::kCount
                                   ? evaluator_.ComputePresence(*aggregate.argument, own, &room)
                                   : evaluator_.Compute(*aggregate.argument, own, &room));
    if (!argument) return too_many();
  }
  for (std::size_t i = 0; i < batch.aggregates.size(); ++i) {
    std::optional<ValueVector>& argument = batch.aggregates[i].argument;
    if (argument) ConvertStrings(query_.aggregates[i], &*argument);
  }
  return batch;
}

}  // namespace

ColumnScan::ColumnScan(const Query* query, Partial* partial, ReadPart read, Shortcuts shortcuts)
    : searching_(SearchingQuery::Of(*query)),
      query_(query),
      partial_(partial),
      read_(std::move(read)),
      shortcuts_(shortcuts) {}

StatusOr<std::vector<std::uint32_t>> ColumnScan::Add(const ColumnBlock& block,
                                                     std::span<const std::uint32_t> chunks) {
  lacking_.clear();
  ASSIGN_OR_RETURN(const BlockFields fields, ReadFields(block, read_));
  const SearchingQuery* const searching = searching_ ? &*searching_ : nullptr;
  BlockScan scan(searching != nullptr ? &searching->query : query_, searching, partial_,
                 {.block = &block, .fields = &fields, .read = &read_}, shortcuts_, &freed_bytes_);
  ASSIGN_OR_RETURN(std::vector<std::uint32_t> left, scan.Run(chunks, &events_));
  for (std::uint32_t slot = 0; !left.empty() && slot < query_->columns.size(); ++slot) {
    const BlockColumns::Lack lack = scan.LackOf(slot);
    if (lack == BlockColumns::Lack::kNothing) continue;
    lacking_.push_back({.slot = slot, .is_left_out = lack == BlockColumns::Lack::kLeftOut});
  }
  return left;
}

}  // namespace carillon::sql
