#include "query/columns/block_evaluator.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "query/columns/block_filters.h"
#include "query/functions/functions.h"

namespace carillon::sql {
namespace {

// With up to so many words, it is faster to evaluate all than to find those that matter.
constexpr std::size_t kFewWords = 256;

// The positions below `count` that `is_kept`, without a branch that depends on the data.
template <typename IsKept>
std::vector<std::uint32_t> PositionsWhere(std::size_t count, const IsKept& is_kept) {
  std::vector<std::uint32_t> positions(count);
  std::size_t size = 0;
  for (std::size_t i = 0; i < count; ++i) {
    positions[size] = static_cast<std::uint32_t>(i);
    size += is_kept(i) ? 1 : 0;
  }
  positions.resize(size);
  return positions;
}

// How many numbers from `least` to `greatest` satisfy `is_low`, which holds up to some number.
template <typename IsLow>
std::uint64_t CountLowNumbers(std::uint64_t least, std::uint64_t greatest, const IsLow& is_low) {
  std::uint64_t low = 0;
  std::uint64_t high = greatest - least + 1;
  while (low < high) {
    const std::uint64_t middle = low + (high - low) / 2;
    if (is_low(least + middle)) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

// How deep AND, OR, NOT, and IS TRUE are nested at the top of a condition.
int DepthOfLogic(const Expression& condition) {
  const Op op = condition.op;
  if (op != Op::kAnd && op != Op::kOr && op != Op::kNot && op != Op::kIsTrue) return 0;
  int depth = 0;
  for (const Expression& one : condition.arguments) depth = std::max(depth, DepthOfLogic(one));
  return depth + 1;
}

// Applies `+ operand`, `- operand`, or `* operand` to the scale of a column of integers. False:
// some result would be no integer, or the order of the values would change.
bool Rescale(std::string_view sign, std::int64_t operand, BlockColumns::Numbers* column) {
  const auto overflows = [&](std::int64_t value, std::int64_t* result) {
    if (sign == "+") return __builtin_add_overflow(value, operand, result);
    if (sign == "-") return __builtin_sub_overflow(value, operand, result);
    return operand <= 0 || __builtin_mul_overflow(value, operand, result);
  };
  Scaling& scaling = column->scale.scaling;
  std::int64_t unused = 0;
  if (column->scale.is_time || scaling.scale != 0 || column->least == 0 ||
      overflows(scaling.Scaled(column->least), &unused) ||
      overflows(scaling.Scaled(column->greatest), &unused) ||
      overflows(scaling.least, &scaling.least)) {
    return false;
  }
  if (sign == "*") scaling.step *= static_cast<std::uint64_t>(operand);
  return true;
}

bool TakeRoom(std::size_t bytes, std::size_t* room) {
  if (bytes > *room) return false;
  *room -= bytes;
  return true;
}

}  // namespace

std::vector<std::uint32_t> RowsAt(RowSpan rows, std::span<const std::uint32_t> positions) {
  std::vector<std::uint32_t> chosen(positions.size());
  for (std::size_t i = 0; i < chosen.size(); ++i) chosen[i] = rows[positions[i]];
  return chosen;
}

template <typename Visit>
StatusOr<RowClasses> BlockEvaluator::ForEachClass(const Expression& expression, RowSpan rows,
                                                  const Visit& visit) {
  const BlockColumns::Inputs inputs = columns_->InputsOf(expression);
  RETURN_IF_ERROR(columns_->Load(inputs, rows));
  RowClasses classes = columns_->Classify(inputs, rows);
  for (const std::uint32_t example : classes.examples) {
    scratch_.Clear();
    const std::uint64_t warned = trial_.values();
    const Value value = Evaluate(expression, columns_->Fill(inputs, rows[example]), &scratch_);
    if (!visit(value, trial_.values() != warned)) break;
    RETURN_IF_ERROR(partial_->CountWork(scratch_.bytes()));
  }
  return classes;
}

Status BlockEvaluator::AddNote(const Expression& expression, std::vector<std::uint32_t> rows) {
  if (rows.empty()) return OkStatus();
  RETURN_IF_ERROR(columns_->Load(columns_->InputsOf(expression), rows));
  notes_.push_back({.expression = &expression, .rows = std::move(rows)});
  return OkStatus();
}

std::size_t BlockEvaluator::BytesOfNotes() const {
  std::size_t rows = 0;
  for (const Note& note : notes_) rows += note.rows.size();
  return rows * sizeof(std::uint32_t);
}

Status BlockEvaluator::ReportWarnings(std::span<const std::uint32_t> except_chunks) {
  Warnings raised;  // points into the expressions, and the partial outlives a SearchingQuery
  Scratch scratch(&raised);
  for (const Note& note : std::exchange(notes_, {})) {
    columns_->LoadChunks();
    const BlockColumns::Inputs inputs = columns_->InputsOf(*note.expression);
    for (const std::uint32_t row : note.rows) {
      if (std::ranges::binary_search(except_chunks, columns_->ChunkOf(row))) continue;
      scratch.Clear();
      Evaluate(*note.expression, columns_->Fill(inputs, row), &scratch);
      RETURN_IF_ERROR(partial_->CountWork(scratch.bytes()));
    }
  }
  partial_->warnings()->Merge(raised);
  return OkStatus();
}

StatusOr<ColumnValues*> BlockEvaluator::DictionaryOf(const Expression& expression) {
  const std::vector<std::uint32_t> slots = columns_->InputsOf(expression).slots;
  if (slots.size() != 1) return nullptr;
  ASSIGN_OR_RETURN(ColumnValues* const values, columns_->FieldOf(slots[0]));
  return values != nullptr && values->form() == ColumnValues::Form::kWords ? values : nullptr;
}

StatusOr<std::optional<BlockEvaluator::ScaledColumn>> BlockEvaluator::ScaledColumnOf(
    const Expression& expression) {
  if (expression.op == Op::kSlot) {
    ASSIGN_OR_RETURN(const auto numbers, columns_->NumbersOf(expression.slot));
    if (!numbers) return std::nullopt;
    return ScaledColumn{.slot = expression.slot, .numbers = *numbers};
  }
  const std::vector<Expression>& arguments = expression.arguments;
  if (!shortcuts_.scales || expression.op != Op::kCall || arguments.size() != 2)
    return std::nullopt;
  const std::string_view sign = expression.function->name;
  if (sign != "+" && sign != "-" && sign != "*") return std::nullopt;
  const bool is_turned = sign != "-" && arguments[0].is_constant();
  const Expression& operand = arguments[is_turned ? 0 : 1];
  if (!operand.is_constant() || operand.constant.kind != Kind::kInteger) return std::nullopt;
  ASSIGN_OR_RETURN(std::optional<ScaledColumn> column,
                   ScaledColumnOf(arguments[is_turned ? 1 : 0]));
  if (column && !Rescale(sign, operand.constant.integer, &column->numbers)) column.reset();
  return column;
}

// Of a slot that is no column of numbers.
StatusOr<std::optional<ValueVector>> BlockEvaluator::ComputeSlot(const Expression& slot,
                                                                 RowSpan rows, std::size_t* room) {
  ValueVector result;
  ASSIGN_OR_RETURN(ColumnValues* const words, DictionaryOf(slot));
  if (shortcuts_.words && words != nullptr &&
      (rows.size() == words->rows() || words->word_count() <= std::min(kFewWords, rows.size()))) {
    if (!TakeRoom(words->word_count() * sizeof(Value), room)) return std::nullopt;
    RETURN_IF_ERROR(words->Load());
    result.values.resize(words->word_count());
    for (std::uint32_t code = 1; code < result.values.size(); ++code) {
      Assign(words->word(code), &result.values[code]);
    }
    result.codes = RowsAt(words->codes(), rows);
    return result;
  }
  const BlockColumns::Inputs inputs = columns_->InputsOf(slot);
  RETURN_IF_ERROR(columns_->Load(inputs, rows));
  RowClasses classes = columns_->Classify(inputs, rows);
  if (!TakeRoom(classes.examples.size() * sizeof(Value), room)) return std::nullopt;
  result.values = columns_->ValuesOf(slot.slot, RowsAt(rows, classes.examples));
  result.codes = std::move(classes.of_rows);
  return result;
}

StatusOr<std::optional<ValueVector>> BlockEvaluator::Compute(const Expression& expression,
                                                             RowSpan rows, std::size_t* room) {
  ValueVector result;
  if (rows.empty()) return result;
  RETURN_IF_ERROR(partial_->Poll());
  if (!TakeRoom(rows.size() * sizeof(std::uint64_t), room)) return std::nullopt;
  ASSIGN_OR_RETURN(const std::optional<ScaledColumn> column, ScaledColumnOf(expression));
  if (column) {
    ASSIGN_OR_RETURN(const auto numbers, columns_->LoadNumbers(column->slot));
    result.scale = column->numbers.scale;
    if (rows.size() == numbers.size()) {
      result.numbers.assign(numbers.begin(), numbers.end());
      return result;
    }
    result.numbers.resize(rows.size());
    for (std::size_t i = 0; i < rows.size(); ++i) result.numbers[i] = numbers[rows[i]];
    return result;
  }
  if (expression.op == Op::kSlot) return ComputeSlot(expression, rows, room);
  result.texts = std::make_unique<std::deque<std::string>>();
  std::vector<bool> class_warns;
  bool fits = true;
  const auto keep = [&](const Value& value, bool warns) {
    const bool is_built = scratch_.size() > 0 && !value.text.empty();
    fits = TakeRoom(sizeof(Value) + (is_built ? sizeof(std::string) + value.text.size() : 0), room);
    Assign(value, &result.values.emplace_back());
    if (fits && is_built) result.values.back().text = result.texts->emplace_back(value.text);
    class_warns.push_back(warns);
    return fits;
  };
  const std::uint64_t warned = trial_.values();
  ASSIGN_OR_RETURN(RowClasses classes, ForEachClass(expression, rows, keep));
  if (!fits) return std::nullopt;
  result.codes = std::move(classes.of_rows);
  if (trial_.values() == warned) return result;
  const auto warns = [&](std::size_t i) -> bool { return class_warns[result.codes[i]]; };
  RETURN_IF_ERROR(AddNote(expression, RowsAt(rows, PositionsWhere(rows.size(), warns))));
  return result;
}

StatusOr<std::optional<ValueVector>> BlockEvaluator::ComputePresence(const Expression& expression,
                                                                     RowSpan rows,
                                                                     std::size_t* room) {
  ASSIGN_OR_RETURN(const std::optional<Truths> is_null, TestIsNull(expression, rows));
  if (!is_null) return Compute(expression, rows, room);
  if (!TakeRoom(rows.size() * sizeof(std::uint32_t), room)) return std::nullopt;
  ValueVector result;
  result.values = {Value::Bool(true), Value::Null()};
  result.codes.assign(is_null->begin(), is_null->end());
  return result;
}

StatusOr<std::vector<std::uint32_t>> BlockEvaluator::Select(const Expression& condition,
                                                            RowSpan rows) {
  ASSIGN_OR_RETURN(const Truths truths, TestAndNote(condition, rows));
  return PositionsWhere(rows.size(), [&](std::size_t i) { return (truths[i] & kTrue) != 0; });
}

Status BlockEvaluator::Narrow(const Expression& condition, std::vector<std::uint32_t>* rows) {
  const std::size_t notes = notes_.size();
  ASSIGN_OR_RETURN(const Truths truths, TestAndNote(condition, *rows));
  const auto find = [&](Truth truth) {
    return truths.empty() ? nullptr : std::memchr(truths.data(), truth, truths.size());
  };
  // Blocks often agree in a condition, such as one on a day.
  if (find(kFalse) == nullptr && find(kUnknown) == nullptr && notes_.size() == notes)
    return OkStatus();
  if (find(kTrue) == nullptr && notes_.size() == notes) {
    rows->clear();
    return OkStatus();
  }
  std::uint32_t* const kept = rows->data();
  std::size_t size = 0;
  for (std::size_t i = 0; i < truths.size(); ++i) {
    kept[size] = kept[i];
    size += truths[i] & kTrue;
  }
  rows->resize(size);
  return OkStatus();
}

StatusOr<BlockEvaluator::Truths> BlockEvaluator::TestAndNote(const Expression& condition,
                                                             RowSpan rows) {
  const std::uint64_t warned = trial_.values();
  constexpr int kMaxDepth = 16;  // each level holds vectors of the rows
  ASSIGN_OR_RETURN(Truths truths, DepthOfLogic(condition) <= kMaxDepth
                                      ? Test(condition, rows, Nulls::kMayBeFalse)
                                      : TestByClasses(condition, rows));
  if (trial_.values() != warned) {
    const auto warns = [&](std::size_t i) { return (truths[i] & kWarns) != 0; };
    RETURN_IF_ERROR(AddNote(condition, RowsAt(rows, PositionsWhere(rows.size(), warns))));
  }
  return truths;
}

StatusOr<BlockEvaluator::Truths> BlockEvaluator::Test(const Expression& condition, RowSpan rows,
                                                      Nulls nulls) {
  if (rows.empty()) return Truths();
  RETURN_IF_ERROR(partial_->Poll());
  ASSIGN_OR_RETURN(std::optional<Truths> by_words, TestByFewWords(condition, rows, nulls));
  if (by_words) return *std::move(by_words);
  if (condition.op == Op::kNot) {
    ASSIGN_OR_RETURN(Truths truths, Test(condition.arguments[0], rows, Nulls::kExact));
    for (std::uint8_t& truth : truths) truth ^= (truth & kUnknown) == 0 ? kTrue : kFalse;
    return truths;
  }
  if (condition.op == Op::kIsTrue) {
    ASSIGN_OR_RETURN(Truths truths, Test(condition.arguments[0], rows, Nulls::kMayBeFalse));
    for (std::uint8_t& truth : truths) truth &= kTrue | kWarns;
    return truths;
  }
  if (condition.op == Op::kAnd || condition.op == Op::kOr) return TestLogic(condition, rows, nulls);
  std::optional<Truths> truths;
  if (condition.op == Op::kIsNull) {
    ASSIGN_OR_RETURN(truths, TestIsNull(condition.arguments[0], rows));
  } else {
    ASSIGN_OR_RETURN(truths, TestBySearch(condition, rows, nulls));
  }
  if (!truths) {
    ASSIGN_OR_RETURN(truths, TestByRange(condition, rows, nulls));
  }
  if (truths) return *std::move(truths);
  return TestByClasses(condition, rows);
}

// As Evaluate, an argument sees only the rows that the arguments before it have left open.
StatusOr<BlockEvaluator::Truths> BlockEvaluator::TestLogic(const Expression& condition,
                                                           RowSpan rows, Nulls nulls) {
  const bool is_or = condition.op == Op::kOr;
  const std::uint8_t decisive = is_or ? kTrue : kFalse;
  Truths truths(rows.size(), is_or ? kFalse : kTrue);
  std::vector<std::uint32_t> open = PositionsWhere(rows.size(), [](std::size_t) { return true; });
  for (const Expression& argument : condition.arguments) {
    ASSIGN_OR_RETURN(const Truths own,
                     Test(argument, RowsAt(rows, open), is_or ? nulls : Nulls::kExact));
    std::size_t left = 0;
    for (std::size_t i = 0; i < own.size(); ++i) {
      std::uint8_t& truth = truths[open[i]];
      const int value = own[i] & ~kWarns;
      const int result = value == decisive || value == kUnknown ? value : truth;
      truth = static_cast<std::uint8_t>(result | ((truth | own[i]) & kWarns));
      open[left] = open[i];
      left += value == decisive ? 0 : 1;
    }
    open.resize(left);
  }
  return truths;
}

std::uint8_t BlockEvaluator::TruthOf(const Value& value, bool warns) {
  const Truth truth = value.kind != Kind::kBool ? kUnknown : value.is_true() ? kTrue : kFalse;
  return static_cast<std::uint8_t>(truth | (warns ? kWarns : kFalse));
}

StatusOr<BlockEvaluator::Truths> BlockEvaluator::TestByClasses(const Expression& condition,
                                                               RowSpan rows) {
  Truths of_classes;
  const auto keep = [&](const Value& value, bool warns) {
    of_classes.push_back(TruthOf(value, warns));
    return true;
  };
  ASSIGN_OR_RETURN(const RowClasses classes, ForEachClass(condition, rows, keep));
  Truths truths(rows.size());
  std::ranges::transform(classes.of_rows, truths.begin(),
                         [of = of_classes.data()](std::uint32_t number) { return of[number]; });
  return truths;
}

StatusOr<std::uint8_t> BlockEvaluator::TestWord(const Expression& condition, std::uint32_t slot,
                                                const Value& word) {
  if (row_.size() <= slot) row_.resize(slot + 1);
  Assign(word, &row_[slot]);
  scratch_.Clear();
  const std::uint64_t warned = trial_.values();
  const Value value = Evaluate(condition, row_, &scratch_);
  RETURN_IF_ERROR(partial_->CountWork(scratch_.bytes()));
  return TruthOf(value, trial_.values() != warned);
}

StatusOr<BlockEvaluator::Truths> BlockEvaluator::TestByCodes(const Expression& condition,
                                                             ColumnValues* words, Truths of_words,
                                                             RowSpan rows) {
  RETURN_IF_ERROR(words->LoadRows());
  const std::uint32_t slot = columns_->InputsOf(condition).slots[0];
  Truths truths(rows.size());
  // A store of a byte may change any vector, so the loop has its own pointers.
  const std::uint32_t* const codes = words->codes().data();
  std::uint8_t* const known = of_words.data();
  std::uint8_t* to = truths.data();
  for (const std::uint32_t row : rows) {
    const std::uint32_t code = codes[row];
    if (known[code] == kUntested) [[unlikely]] {
      ASSIGN_OR_RETURN(known[code], TestWord(condition, slot, words->word(code)));
    }
    *to++ = known[code];
  }
  return truths;
}

// If all words agree, the codes of the rows are not read.
StatusOr<std::optional<BlockEvaluator::Truths>> BlockEvaluator::TestByFewWords(
    const Expression& condition, RowSpan rows, Nulls nulls) {
  if (!shortcuts_.words || condition.op == Op::kIsNull) return std::nullopt;
  ASSIGN_OR_RETURN(ColumnValues* const words, DictionaryOf(condition));
  if (words == nullptr || words->word_count() > std::min(kFewWords, rows.size())) {
    return std::nullopt;
  }
  RETURN_IF_ERROR(words->LoadWords());
  const std::uint32_t slot = columns_->InputsOf(condition).slots[0];
  Truths of_words(words->word_count());
  for (std::uint32_t code = 0; code < of_words.size(); ++code) {
    ASSIGN_OR_RETURN(of_words[code], TestWord(condition, slot, words->word(code)));
    if (nulls == Nulls::kMayBeFalse && of_words[code] == kUnknown) of_words[code] = kFalse;
  }
  if (std::ranges::all_of(of_words, [&](std::uint8_t truth) { return truth == of_words[0]; })) {
    return Truths(rows.size(), of_words[0]);
  }
  ASSIGN_OR_RETURN(Truths truths, TestByCodes(condition, words, std::move(of_words), rows));
  return truths;
}

StatusOr<std::optional<BlockEvaluator::Truths>> BlockEvaluator::TestIsNull(
    const Expression& operand, RowSpan rows) {
  if (operand.op != Op::kSlot) return std::nullopt;
  ASSIGN_OR_RETURN(ColumnValues* const values, columns_->FieldOf(operand.slot));
  if (values == nullptr) return std::nullopt;
  RETURN_IF_ERROR(values->LoadRows());
  Truths truths(rows.size());
  const auto test = [&](auto codes) {
    std::ranges::transform(rows, truths.begin(),
                           [codes](std::uint32_t row) { return codes[row] == 0 ? kTrue : kFalse; });
  };
  if (values->form() == ColumnValues::Form::kWords) {
    test(values->codes());
  } else {
    test(values->numbers());
  }
  return truths;
}

StatusOr<std::optional<BlockEvaluator::Truths>> BlockEvaluator::TestBySearch(
    const Expression& condition, RowSpan rows, Nulls nulls) {
  // With more words for each row, it is faster to evaluate the rows' words.
  constexpr std::size_t kMaxWordsPerRow = 64;
  // Outside the candidates, these forms are null only where the field is.
  const bool is_strict =
      (condition.op == Op::kMatches || condition.op == Op::kEqual || condition.op == Op::kIn) &&
      std::ranges::none_of(condition.arguments, [](const Expression& argument) {
        return argument.is_constant() && argument.constant.is_null();
      });
  const bool is_of_elements = condition.op == Op::kAnyElement;
  if (!is_strict && !(is_of_elements && nulls == Nulls::kMayBeFalse)) return std::nullopt;
  const std::vector<std::uint32_t> slots = columns_->InputsOf(condition).slots;
  if (slots.size() != 1) return std::nullopt;
  ASSIGN_OR_RETURN(ColumnValues* const values, columns_->FieldOf(slots[0]));
  if (values == nullptr) return std::nullopt;
  const bool pays =
      values->form() == ColumnValues::Form::kWords
          ? values->word_count() > kFewWords &&
                values->word_count() <= rows.size() * kMaxWordsPerRow
          : nulls == Nulls::kMayBeFalse && (condition.op == Op::kIn || is_of_elements);
  const std::optional<WordSearch> search = pays ? WordSearch::Of(condition) : std::nullopt;
  if (!search) return std::nullopt;
  if (shortcuts_.words && values->form() == ColumnValues::Form::kWords) {
    ASSIGN_OR_RETURN(const std::vector<std::uint32_t> codes, values->FindCodes(*search));
    if (codes.empty() && nulls == Nulls::kMayBeFalse) return Truths(rows.size(), kFalse);
    Truths of_words(values->word_count(), kFalse);
    of_words[0] = kUnknown;
    for (const std::uint32_t code : codes) of_words[code] = kUntested;
    ASSIGN_OR_RETURN(Truths truths, TestByCodes(condition, values, std::move(of_words), rows));
    return truths;
  }
  ASSIGN_OR_RETURN(const std::vector<std::uint32_t> candidates, values->Find(*search));
  Truths truths(rows.size(), kFalse);
  if (nulls == Nulls::kExact) {
    RETURN_IF_ERROR(values->LoadRows());
    std::ranges::transform(rows, truths.begin(), [codes = values->codes()](std::uint32_t row) {
      return codes[row] == 0 ? kUnknown : kFalse;
    });
  }
  std::vector<std::uint32_t> positions;
  std::uint32_t at = 0;
  for (const std::uint32_t candidate : candidates) {
    while (at < rows.size() && rows[at] < candidate) ++at;
    if (at < rows.size() && rows[at] == candidate) positions.push_back(at);
  }
  if (positions.empty()) return truths;
  ASSIGN_OR_RETURN(const Truths found, TestByClasses(condition, RowsAt(rows, positions)));
  for (std::size_t i = 0; i < found.size(); ++i) truths[positions[i]] = found[i];
  return truths;
}

StatusOr<std::optional<BlockEvaluator::Truths>> BlockEvaluator::TestByRange(
    const Expression& condition, RowSpan rows, Nulls nulls) {
  const Op op = condition.op;
  if (op == Op::kAnyElement) {  // a column of numbers has no arrays
    Expression plain = condition.arguments[1];
    for (Expression& argument : plain.arguments) {
      if (argument.op == Op::kElement) argument = condition.arguments[0];
    }
    return TestByRange(plain, rows, nulls);
  }
  if (op != Op::kLess && op != Op::kLessOrEqual && op != Op::kEqual) return std::nullopt;
  const bool is_lower_bound = condition.arguments[0].is_constant();
  const Expression& slot = condition.arguments[is_lower_bound ? 1 : 0];
  const Expression& bound = condition.arguments[is_lower_bound ? 0 : 1];
  if (slot.op != Op::kSlot || !bound.is_constant()) return std::nullopt;
  ASSIGN_OR_RETURN(const auto column, columns_->NumbersOf(slot.slot));
  if (!column || column->least == 0 ||
      !(column->scale.is_time ? bound.constant.kind == Kind::kTime : bound.constant.is_number())) {
    return std::nullopt;
  }
  // The numbers whose values are below the bound, or at most equal to it.
  const auto count_up_to = [&](bool with_equal) {
    return CountLowNumbers(column->least, column->greatest, [&](std::uint64_t number) {
      const int order = Order(column->scale.ValueOf(number), bound.constant);
      return order < 0 || (order == 0 && with_equal);
    });
  };
  const bool has_lower_end = is_lower_bound || op == Op::kEqual;
  const bool has_upper_end = !is_lower_bound || op == Op::kEqual;
  const std::uint64_t below = has_lower_end ? count_up_to(op == Op::kLess) : 0;
  const std::uint64_t up_to =
      has_upper_end ? count_up_to(op != Op::kLess) : column->greatest - column->least + 1;
  Truths truths(rows.size(), kFalse);
  if (below == up_to && nulls == Nulls::kMayBeFalse) return truths;
  ASSIGN_OR_RETURN(const auto numbers, columns_->LoadNumbers(slot.slot));
  std::ranges::transform(
      rows, truths.begin(),
      [numbers, first = column->least + below, count = up_to - below](std::uint32_t row) {
        const std::uint64_t number = numbers[row];
        return static_cast<std::uint8_t>((number - first < count ? kTrue : kFalse) |
                                         (number == 0 ? kUnknown : kFalse));
      });
  return truths;
}

}  // namespace carillon::sql
