#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/status.h"
#include "query/columns/block_filters.h"
#include "query/columns/word_page.h"
#include "query/values/value.h"

// Reads one column of a block (docs/FORMATS.md, "Column file"). FieldColumn writes it. Pure.
namespace carillon::sql {

// Bytes of a file that are read together.
struct FilePart {
  std::uint64_t offset = 0;
  std::uint64_t size = 0;
  std::uint32_t crc = 0;
};
// Returns the bytes of a part, whose CRC it has checked.
using ReadPart = std::function<StatusOr<Bytes>(const FilePart&)>;

// Maps the unsigned integers that a numeric column stores to the values that they stand for. A
// greater integer is a greater value; 0 is null.
struct Scaling {
  static constexpr std::uint8_t kMaxScale = 9;
  // A special value of `scale`: the column's stored integers are not scaled decimals, but the bits
  // of doubles, transformed so that they sort like the doubles.
  static constexpr std::uint8_t kBinary = 255;
  static constexpr std::int64_t kPowers[kMaxScale + 1] = {
      1, 10, 100, 1'000, 10'000, 100'000, 1'000'000, 10'000'000, 100'000'000, 1'000'000'000};

  std::uint8_t scale = 0;           // digits behind the point; 0: all values are integers
  bool wholes_are_integers = true;  // else they are doubles: 12.0
  std::int64_t least = 0;
  std::uint64_t step = 1;

  // Returns the value that the stored integer `number` stands for, times 10^scale: 1250 for 12.5
  // with scale 2. Requires: `number` is not 0 (null), and `scale` is not kBinary.
  std::int64_t Scaled(std::uint64_t number) const {
    return static_cast<std::int64_t>(static_cast<std::uint64_t>(least) + step * (number - 1));
  }
  // The value as ToDouble returns it. Requires: `number` is not 0.
  double DoubleOf(std::uint64_t number) const {
    if (scale != kBinary) {
      return static_cast<double>(Scaled(number)) / static_cast<double>(kPowers[scale]);
    }
    constexpr std::uint64_t kSign = std::uint64_t{1} << 63;
    return std::bit_cast<double>((number & kSign) != 0 ? number ^ kSign : ~number);
  }
  Value ValueOf(std::uint64_t number) const {
    if (number == 0) return Value::Null();
    if (scale == 0) return Value::Integer(Scaled(number));
    constexpr double kMaxWhole = 0x1p63;
    const double value = DoubleOf(number);
    if (wholes_are_integers && value >= -kMaxWhole && value < kMaxWhole) {
      const auto whole = static_cast<std::int64_t>(value);
      if (static_cast<double>(whole) == value) return Value::Integer(whole);
    }
    return Value::Double(value);
  }
};

// The values of a field in the rows of a block, exactly as EventReader returns them. Open reads
// only the column's header. The Load functions read and decode the rest, and read nothing twice.
//
// Errors: those of `read`, and DATA_LOSS for malformed bytes. One caller at a time.
class ColumnValues {
 public:
  enum class Form : std::uint8_t {
    kLeftOut = 0,  // no values, at most filters: only Find works
    kWords = 1,    // a dictionary of any values, and the code of each row
    kNumbers = 2,  // numbers with many different values
  };

  // How a dictionary-encoded column stores the code of each row. In all layouts but kPlain, a
  // stored 0 means null, and a stored 1 means the next dictionary entry that no earlier row has.
  enum class CodeLayout : std::uint8_t {
    kPlain = 0,
    kFromFirst = 1,  // the code plus 1: for values of which some are frequent
    kFromLast = 2,   // the next new code minus the code, plus 1: for values that recur soon
  };

  // `read` outlives the result. `search`: the field's search part, if it has one.
  static StatusOr<ColumnValues> Open(const ReadPart* read, Form form, const FilePart& head,
                                     std::size_t rows, const FilePart& search = {});
  // Makes a dictionary-encoded column in memory, which needs no Load. Copies the dictionary entries
  // `words`, which get the codes from 1 on. `codes` has the code of each row; 0 is null.
  static ColumnValues OfWords(std::span<const Value> words, std::vector<std::uint32_t> codes);

  Form form() const { return form_; }
  std::size_t rows() const { return rows_; }

  // Loads codes() or numbers(). Cost: 1 to 3 ns a row.
  Status LoadRows();
  // Loads the whole dictionary, but not the codes of the rows.
  Status LoadWords();
  // Loads all rows and the whole dictionary. Cost: 1 to 2 ns for each byte of the dictionary.
  Status Load();
  // Loads the codes or numbers of all rows, but only the dictionary pages that `rows` use.
  Status Load(std::span<const std::uint32_t> rows);

  // Returns the rows for which the condition of `search` may be true or raise a warning, ascending,
  // and loads them so that the caller can evaluate the condition. Skips the dictionary pages that
  // their Bloom or trigram filters rule out. If no entry matches, the rows' codes are not read.
  StatusOr<std::vector<std::uint32_t>> Find(const WordSearch& search);
  // Returns the codes of the dictionary entries for which the condition of `search` may be true or
  // raise a warning, unordered. If `rows` is not empty, it may skip the entries that none of them
  // has. Requires: a dictionary-encoded column.
  StatusOr<std::vector<std::uint32_t>> FindCodes(const WordSearch& search,
                                                 std::span<const std::uint32_t> rows = {});

  // Requires: the row is loaded. Strings live as long as this object, also if it is moved.
  Value At(std::size_t row) const {
    return form_ == Form::kWords ? word(codes_[row]) : scaling_.ValueOf(numbers_[row]);
  }

  // For a dictionary-encoded column (kWords). Only code 0 is null. The other codes are numbered in
  // order of first occurrence. Two dictionary entries can be equal only in a column from OfWords,
  // or if events spell one value in two ways: 1 and 1.0.
  std::size_t word_count() const { return word_count_; }  // with null; known after Open
  std::span<const std::uint32_t> codes() const { return codes_; }
  // Returns the dictionary entry with this code. Requires: its dictionary page is loaded.
  Value word(std::uint32_t code) const {
    if (code == 0) return Value::Null();
    return pages_[(code - 1) >> page_bits_].words.At((code - 1) & ((1U << page_bits_) - 1));
  }
  // The same entry as its event spells it, but a string without escapes. Requires: `code` is not 0.
  Word stored_word(std::uint32_t code) const {
    return pages_[(code - 1) >> page_bits_].words.StoredAt((code - 1) & ((1U << page_bits_) - 1));
  }

  // For a numeric column (kNumbers): each row's stored integer, their mapping to values, and their
  // minimum and maximum. These bounds ignore null and are known after Open; 0: all rows are null.
  std::span<const std::uint64_t> numbers() const { return numbers_; }
  const Scaling& scaling() const { return scaling_; }
  std::uint64_t least_number() const { return least_number_; }
  std::uint64_t greatest_number() const { return greatest_number_; }
  Value OfNumber(std::uint64_t number) const { return scaling_.ValueOf(number); }

 private:
  // A section of a column, such as a dictionary page. It is stored either inside the column's
  // header (`in_head`), or in a separate range of the file (`part`).
  struct Piece {
    FilePart part;
    ByteSpan in_head;
  };
  struct Page {
    Piece piece;
    PageFilter filter;
    WordPage words;  // empty: not loaded
  };

  class HeadReader;

  Status TakeHead(const FilePart& head);
  Status LoadCodes(ByteSpan bytes);
  StatusOr<ByteSpan> BytesOf(const Piece& piece, Bytes* buffer) const;
  std::size_t SizeOfPage(std::size_t page) const;
  Status LoadPage(std::size_t page);
  Status LoadGramFilters();
  StatusOr<std::vector<std::size_t>> FindPages(const WordSearch& search,
                                               std::span<const std::uint32_t> rows);
  StatusOr<std::vector<std::uint32_t>> FindWords(const WordSearch& search);
  StatusOr<std::vector<std::uint32_t>> FindNumbers(const WordSearch& search);

  const ReadPart* read_ = nullptr;
  Form form_ = Form::kLeftOut;
  std::size_t rows_ = 0;
  SharedBytes head_;
  FilePart unread_grams_;
  SharedBytes grams_;
  Piece of_rows_;  // codes or numbers
  bool has_rows_ = false;

  std::size_t word_count_ = 0;
  unsigned page_bits_ = 0;  // a page has 2^page_bits_ words; of kLeftOut: rows
  std::vector<Page> pages_;
  std::vector<std::uint32_t> codes_;

  Scaling scaling_;
  std::uint64_t least_number_ = 0;
  std::uint64_t greatest_number_ = 0;
  std::vector<std::uint64_t> numbers_;
};

}  // namespace carillon::sql
