#include "query/columns/column_values.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <numeric>
#include <utility>

#include "base/coding.h"
#include "query/columns/packed_numbers.h"

namespace carillon::sql {
namespace {

constexpr unsigned kMaxPageBits = 16;

Status MalformedColumn(std::string_view what) {
  return DataLoss("invalid column file: a column has malformed {}", what);
}

template <typename T>
T GreatestOf(std::span<const T> numbers) {
  constexpr std::size_t kLanes = 32 / sizeof(T);  // a fixed count lets the compiler use SIMD
  std::array<T, kLanes> lanes{};
  std::size_t done = 0;
  for (; done + kLanes <= numbers.size(); done += kLanes) {
#pragma GCC unroll 8
    for (std::size_t i = 0; i < kLanes; ++i) lanes[i] = std::max(lanes[i], numbers[done + i]);
  }
  T greatest = std::ranges::max(lanes);
  for (; done < numbers.size(); ++done) greatest = std::max(greatest, numbers[done]);
  return greatest;
}

// The rows whose element satisfies `is_wanted`.
template <typename T, typename IsWanted>
std::vector<std::uint32_t> RowsWhere(const std::vector<T>& elements, const IsWanted& is_wanted) {
  std::vector<std::uint32_t> rows(elements.size());
  std::size_t found = 0;
  for (std::uint32_t row = 0; row < elements.size(); ++row) {
    rows[found] = row;
    found += is_wanted(elements[row]) ? 1 : 0;
  }
  rows.resize(found);
  return rows;
}

// The first number of [first, limit) for which `is_reached`, which stays true from there on.
template <typename IsReached>
std::uint64_t FirstNumberWhere(std::uint64_t first, std::uint64_t limit,
                               const IsReached& is_reached) {
  while (first < limit) {
    const std::uint64_t middle = std::midpoint(first, limit);
    if (is_reached(middle)) {
      limit = middle;
    } else {
      first = middle + 1;
    }
  }
  return first;
}

}  // namespace

// Reads a head. The pieces that are not in it stand before it, in their order.
class ColumnValues::HeadReader : public Decoder {
 public:
  HeadReader(ByteSpan head, std::uint64_t offset) : Decoder(head), limit_(offset) {
    const std::uint64_t before = Varint();
    is_sound_ = before <= offset;
    next_ = offset - std::min(before, offset);
  }

  Piece TakePiece() {
    const std::uint64_t size = Varint();
    if (size == 0) return {.part = {}, .in_head = String()};
    is_sound_ = is_sound_ && size <= limit_ - next_;
    const FilePart part{.offset = next_, .size = size, .crc = Fixed<std::uint32_t>()};
    next_ += size;
    return {.part = part, .in_head = {}};
  }

  bool IsSound() const { return is_sound_ && Done() && next_ == limit_; }

 private:
  std::uint64_t limit_;
  std::uint64_t next_ = 0;
  bool is_sound_ = true;
};

StatusOr<ColumnValues> ColumnValues::Open(const ReadPart* read, Form form, const FilePart& head,
                                          std::size_t rows, const FilePart& search) {
  ColumnValues values;
  if (form == Form::kWords) values.unread_grams_ = search;
  values.read_ = read;
  values.form_ = form;
  values.rows_ = rows;
  if (form == Form::kLeftOut && head.size == 0) return values;
  ASSIGN_OR_RETURN(Bytes bytes, (*read)(head));
  values.head_ = SharedBytes(std::move(bytes));
  RETURN_IF_ERROR(values.TakeHead(head));
  return values;
}

ColumnValues ColumnValues::OfWords(std::span<const Value> words, std::vector<std::uint32_t> codes) {
  ColumnValues values;
  values.form_ = Form::kWords;
  values.rows_ = codes.size();
  values.has_rows_ = true;
  values.codes_ = std::move(codes);
  values.word_count_ = words.size() + 1;
  values.page_bits_ = static_cast<unsigned>(std::bit_width(words.size()));
  if (!words.empty()) values.pages_.emplace_back().words = WordPage::Of(words);
  return values;
}

Status ColumnValues::TakeHead(const FilePart& head) {
  HeadReader reader(head_.view(), head.offset);
  if (form_ != Form::kLeftOut) of_rows_ = reader.TakePiece();
  if (form_ == Form::kNumbers) {
    scaling_.scale = reader.Fixed<std::uint8_t>();
    scaling_.wholes_are_integers = reader.Fixed<std::uint8_t>() != 0;
    scaling_.least = static_cast<std::int64_t>(reader.Fixed<std::uint64_t>());
    scaling_.step = reader.Varint();
    least_number_ = reader.Varint();
    greatest_number_ = reader.Varint();
    const bool has_scale =
        scaling_.scale <= Scaling::kMaxScale ||
        (scaling_.scale == Scaling::kBinary && std::isfinite(scaling_.DoubleOf(least_number_)) &&
         std::isfinite(scaling_.DoubleOf(greatest_number_)));
    const bool has_bounds = least_number_ <= greatest_number_ && greatest_number_ < UINT64_MAX;
    return reader.IsSound() && has_scale && has_bounds ? OkStatus() : MalformedColumn("bounds");
  }
  const std::uint64_t count = form_ == Form::kWords ? reader.Varint() : rows_;
  page_bits_ = reader.Fixed<std::uint8_t>();
  if (count > rows_ || page_bits_ > kMaxPageBits) return MalformedColumn("counts");
  if (form_ == Form::kWords) word_count_ = count + 1;
  for (std::size_t first = 0; first < count && !reader.failed(); first += 1U << page_bits_) {
    Page& page = pages_.emplace_back();
    if (form_ == Form::kWords) page.piece = reader.TakePiece();
    page.filter.values = reader.String();
    page.filter.trigrams = reader.String();
    if (!IsWellFormed(page.filter)) return MalformedColumn("filters");
  }
  return reader.IsSound() ? OkStatus() : MalformedColumn("pages");
}

StatusOr<ByteSpan> ColumnValues::BytesOf(const Piece& piece, Bytes* buffer) const {
  if (piece.part.size == 0) return piece.in_head;
  ASSIGN_OR_RETURN(*buffer, (*read_)(piece.part));
  return ByteSpan(*buffer);
}

Status ColumnValues::LoadCodes(ByteSpan bytes) {
  Decoder decoder(bytes);
  const auto layout = static_cast<CodeLayout>(decoder.Fixed<std::uint8_t>());
  if (layout > CodeLayout::kFromLast) return MalformedColumn("codes");
  ASSIGN_OR_RETURN(std::vector<std::uint32_t> codes,
                   UnpackNumbers<std::uint32_t>(decoder.Take(decoder.remaining()), rows_));
  // Masks stand for branches here: no processor can guess which rows have a new word.
  const auto all_if = [](bool is_so) { return 0 - static_cast<std::uint32_t>(is_so); };
  std::uint32_t next = 1;
  if (layout == CodeLayout::kFromFirst) {
    for (std::uint32_t& code : codes) {
      const std::uint32_t is_new = all_if(code == 1);
      code = ((code - 1) & all_if(code != 0)) | (next & is_new);
      next -= is_new;
    }
  } else if (layout == CodeLayout::kFromLast) {
    for (std::uint32_t& code : codes) {
      const std::uint32_t is_new = all_if(code == 1);
      code = (next + 1 - code) & all_if(code != 0);
      next -= is_new;
    }
  }
  if (GreatestOf<std::uint32_t>(codes) >= word_count_) return MalformedColumn("codes");
  codes_ = std::move(codes);
  return OkStatus();
}

Status ColumnValues::LoadRows() {
  if (has_rows_ || form_ == Form::kLeftOut) return OkStatus();
  Bytes buffer;
  ASSIGN_OR_RETURN(const ByteSpan bytes, BytesOf(of_rows_, &buffer));
  if (form_ == Form::kWords) {
    RETURN_IF_ERROR(LoadCodes(bytes));
  } else {
    ASSIGN_OR_RETURN(numbers_, UnpackNumbers<std::uint64_t>(bytes, rows_));
    if (GreatestOf<std::uint64_t>(numbers_) != greatest_number_) return MalformedColumn("numbers");
  }
  has_rows_ = true;
  return OkStatus();
}

std::size_t ColumnValues::SizeOfPage(std::size_t page) const {
  const std::size_t count = form_ == Form::kWords ? word_count_ - 1 : rows_;
  return std::min(count - (page << page_bits_), std::size_t{1} << page_bits_);
}

Status ColumnValues::LoadPage(std::size_t page) {
  if (!pages_[page].words.empty()) return OkStatus();
  Bytes buffer;
  ASSIGN_OR_RETURN(const ByteSpan bytes, BytesOf(pages_[page].piece, &buffer));
  ASSIGN_OR_RETURN(pages_[page].words, WordPage::Decode(bytes, SizeOfPage(page)));
  return OkStatus();
}

Status ColumnValues::Load() {
  RETURN_IF_ERROR(LoadRows());
  return LoadWords();
}

Status ColumnValues::LoadWords() {
  if (form_ != Form::kWords) return OkStatus();
  for (std::size_t page = 0; page < pages_.size(); ++page) RETURN_IF_ERROR(LoadPage(page));
  return OkStatus();
}

Status ColumnValues::Load(std::span<const std::uint32_t> rows) {
  RETURN_IF_ERROR(LoadRows());
  if (form_ != Form::kWords) return OkStatus();
  auto missing = std::ranges::count_if(pages_, [](const Page& page) { return page.words.empty(); });
  for (std::size_t i = 0; i < rows.size() && missing > 0; ++i) {
    const std::uint32_t code = codes_[rows[i]];
    if (code == 0 || !pages_[(code - 1) >> page_bits_].words.empty()) continue;
    RETURN_IF_ERROR(LoadPage((code - 1) >> page_bits_));
    --missing;
  }
  return OkStatus();
}

Status ColumnValues::LoadGramFilters() {
  ASSIGN_OR_RETURN(Bytes bytes, (*read_)(std::exchange(unread_grams_, {})));
  grams_ = SharedBytes(std::move(bytes));
  Decoder decoder(grams_.view());
  for (Page& page : pages_) {
    const ByteSpan filter = decoder.String();
    if (!IsGramFilter(filter)) return MalformedColumn("filters");
    page.filter.grams = filter;
  }
  return decoder.Done() ? OkStatus() : MalformedColumn("filters");
}

// The pages that may have a match for one of `rows`, or for any row if `rows` is empty.
StatusOr<std::vector<std::size_t>> ColumnValues::FindPages(const WordSearch& search,
                                                           std::span<const std::uint32_t> rows) {
  std::vector<std::size_t> found;
  for (std::size_t page = 0; page < pages_.size(); ++page) {
    const PageFilter& filter = pages_[page].filter;
    if (unread_grams_.size > 0 && search.UsesGrams(filter) && search.MayMatch(filter)) {
      RETURN_IF_ERROR(LoadGramFilters());
    }
    if (search.MayMatch(filter)) found.push_back(page);
  }
  // The codes cost about as much as a page.
  if (found.size() < 2 || rows.empty() || rows.size() > rows_ / 2) return found;
  RETURN_IF_ERROR(LoadRows());
  std::vector<std::uint8_t> is_used(pages_.size());
  for (const std::uint32_t row : rows) {
    if (codes_[row] != 0) is_used[(codes_[row] - 1) >> page_bits_] = 1;
  }
  std::erase_if(found, [&](std::size_t page) { return is_used[page] == 0; });
  return found;
}

StatusOr<std::vector<std::uint32_t>> ColumnValues::FindCodes(const WordSearch& search,
                                                             std::span<const std::uint32_t> rows) {
  ASSIGN_OR_RETURN(const std::vector<std::size_t> pages, FindPages(search, rows));
  std::vector<std::uint32_t> found;
  for (const std::size_t page : pages) {
    const bool was_loaded = !pages_[page].words.empty();
    const std::size_t before = found.size();
    RETURN_IF_ERROR(LoadPage(page));
    search.AppendMatches(pages_[page].words, static_cast<std::uint32_t>(page << page_bits_) + 1,
                         &found);
    // The next page reuses the memory while the processor still has it in its cache.
    if (!was_loaded && found.size() == before && pages_.size() > 1) pages_[page].words = {};
  }
  return found;
}

StatusOr<std::vector<std::uint32_t>> ColumnValues::FindWords(const WordSearch& search) {
  ASSIGN_OR_RETURN(std::vector<std::uint32_t> found, FindCodes(search));
  if (found.empty()) return found;
  RETURN_IF_ERROR(LoadRows());
  std::vector<std::uint8_t> is_found(word_count_);
  for (const std::uint32_t code : found) is_found[code] = 1;
  return RowsWhere(codes_, [&](std::uint32_t code) { return is_found[code] != 0; });
}

StatusOr<std::vector<std::uint32_t>> ColumnValues::FindNumbers(const WordSearch& search) {
  // Where the ranges of wanted numbers begin and end, by turns.
  std::vector<std::uint64_t> bounds;
  const std::uint64_t limit = greatest_number_ + 1;
  if (!search.numbers()) bounds = {1, limit};
  for (const double wanted : search.numbers().value_or(std::span<const double>())) {
    const std::uint64_t first = FirstNumberWhere(
        bounds.empty() ? std::max<std::uint64_t>(least_number_, 1) : bounds.back(), limit,
        [&](std::uint64_t number) { return scaling_.DoubleOf(number) >= wanted; });
    const std::uint64_t end = FirstNumberWhere(
        first, limit, [&](std::uint64_t number) { return scaling_.DoubleOf(number) > wanted; });
    if (first < end) bounds.insert(bounds.end(), {first, end});
  }
  if (bounds.empty()) return std::vector<std::uint32_t>();
  RETURN_IF_ERROR(LoadRows());
  if (bounds.size() == 2) {
    return RowsWhere(numbers_, [first = bounds[0], size = bounds[1] - bounds[0]](
                                   std::uint64_t number) { return number - first < size; });
  }
  return RowsWhere(numbers_, [&](std::uint64_t number) {
    return (std::ranges::upper_bound(bounds, number) - bounds.begin()) % 2 == 1;
  });
}

StatusOr<std::vector<std::uint32_t>> ColumnValues::Find(const WordSearch& search) {
  if (form_ == Form::kWords) return FindWords(search);
  if (form_ == Form::kNumbers) return FindNumbers(search);
  std::vector<std::uint32_t> rows;
  const auto add = [&rows](std::size_t first, std::size_t count) {
    rows.resize(rows.size() + count);
    std::iota(rows.end() - static_cast<std::ptrdiff_t>(count), rows.end(),
              static_cast<std::uint32_t>(first));
  };
  if (pages_.empty()) add(0, rows_);
  for (std::size_t page = 0; page < pages_.size(); ++page) {
    if (search.MayMatch(pages_[page].filter)) add(page << page_bits_, SizeOfPage(page));
  }
  return rows;
}

}  // namespace carillon::sql
