#include "feed/services/exports/parquet_writer.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <optional>
#include <utility>

#include <absl/container/flat_hash_map.h>
#include <simdjson.h>
#include <zstd.h>

#include "base/check.h"
#include "base/coding.h"
#include "base/text/utf8.h"
#include "feed/services/exports/parquet_format.h"
#include "feed/services/exports/thrift_struct.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxPageRows = 1 << 16;
constexpr std::size_t kMaxBoundBytes = 256;
constexpr int kPageLevel = 1;
// An index has one byte or two, which zstd compresses better than packed bits.
constexpr std::size_t kMaxDictionaryEntries = 1 << 16;

parquet::PhysicalType PhysicalTypeOf(ParquetType type) {
  if (type == ParquetType::kBoolean) return parquet::kBit;
  if (type == ParquetType::kNull) return parquet::kInt32;
  if (type == ParquetType::kDouble) return parquet::kFloat64;
  return type == ParquetType::kString ? parquet::kByteArray : parquet::kInt64;
}

Bytes SchemaElementOf(const ParquetColumn& column) {
  ThriftStruct element;
  element.Int32(1, PhysicalTypeOf(column.type)).Int32(3, parquet::kOptional).Binary(4, column.name);
  // Older readers know only field 6, and newer ones prefer the logical type in field 10.
  if (column.type == ParquetType::kString) {
    element.Int32(6, parquet::kConvertedUtf8).Struct(10, ThriftStruct().Struct(1, {}));
  } else if (column.type == ParquetType::kTimestamp) {
    const ThriftStruct utc_micros =
        ThriftStruct().Bool(1, true).Struct(2, ThriftStruct().Struct(2, {}));
    element.Int32(6, parquet::kConvertedMicros).Struct(10, ThriftStruct().Struct(8, utc_micros));
  } else if (column.type == ParquetType::kNull) {
    element.Struct(10, ThriftStruct().Struct(11, {}));
  }
  return element.End();
}

// Appends bit number `count`, from the lowest bit of each byte on.
void AppendBit(bool bit, std::size_t count, Bytes* bits) {
  if (count % 8 == 0) bits->push_back('\0');
  bits->back() = static_cast<char>(bits->back() | (bit ? 1 : 0) << (count % 8));
}

// The least and the greatest value.
template <typename T>
using Bounds = std::optional<std::pair<T, T>>;

template <typename T, typename View>
void WidenBounds(View value, Bounds<T>* bounds) {
  if (!*bounds) bounds->emplace(value, value);
  if (value < (*bounds)->first) (*bounds)->first = value;
  if (value > (*bounds)->second) (*bounds)->second = value;
}

template <typename Number>
Bytes FixedBytes(Number value) {
  Bytes bytes;
  PutFixed(&bytes, std::bit_cast<std::uint64_t>(value));
  return bytes;
}

Bytes CompressPage(ByteSpan page) {
  Bytes packed(ZSTD_compressBound(page.size()), '\0');
  const std::size_t size =
      ZSTD_compress(packed.data(), packed.size(), page.data(), page.size(), kPageLevel);
  CHECK(ZSTD_isError(size) == 0U);
  packed.resize(size);
  return packed;
}

}  // namespace

bool Fits(const sql::Value& value, ParquetType type) {
  if (value.is_null()) return true;
  switch (type) {
    case ParquetType::kBoolean:
      return value.kind == sql::Kind::kBool;
    case ParquetType::kInteger:
      return sql::ToInteger(value).has_value();
    case ParquetType::kDouble:
      return value.is_number();
    case ParquetType::kTimestamp:
      return value.kind == sql::Kind::kTime;
    case ParquetType::kNull:
      return false;
    case ParquetType::kString:
      break;
  }
  return true;
}

ByteSpan ParquetPagesOf(ByteSpan file) {
  constexpr std::size_t kTail = sizeof(std::uint32_t) + parquet::kMagic.size();
  if (file.size() < kTail || !file.ends_with(parquet::kMagic)) return file;
  const std::size_t footer =
      Decoder(file.substr(file.size() - kTail)).Fixed<std::uint32_t>() + kTail;
  return footer < file.size() ? file.substr(0, file.size() - footer) : file;
}

// The values of one column in the current row group.
class ParquetWriter::Column {
 public:
  explicit Column(ParquetColumn column) : column_(std::move(column)) {}

  const ParquetColumn& column() const { return column_; }

  // Returns about how many bytes the value takes.
  std::size_t Add(const sql::Value& value) {
    CHECK(Fits(value, column_.type));
    const std::size_t before = page_.values.size() + chunk_.dictionary.size();
    AppendBit(!value.is_null(), page_.rows++, &page_.is_present);
    if (value.is_null()) {
      ++chunk_.nulls;
    } else {
      AppendValue(value);
    }
    const std::size_t added = page_.values.size() + chunk_.dictionary.size() - before + 1;
    const bool fills_dictionary =
        UsesDictionary() &&
        (chunk_.indexes.size() == kMaxDictionaryEntries || chunk_.dictionary.size() >= kPageBytes);
    if (page_.values.size() >= kPageBytes || page_.rows == kMaxPageRows || fills_dictionary) {
      EndPage();
    }
    if (fills_dictionary) chunk_.is_dictionary_full = true;
    return added;
  }

  // Appends the pages to `file`, and returns their ColumnChunk.
  Bytes EndChunk(std::uint64_t rows, Bytes* file, std::uint64_t* raw_bytes) {
    if (page_.rows > 0) EndPage();
    std::vector<Bytes> encodings = {ThriftStruct::Number(parquet::kPlainEncoding),
                                    ThriftStruct::Number(parquet::kRleEncoding)};
    Bytes dictionary;
    if (column_.has_dictionary) {
      encodings.push_back(ThriftStruct::Number(parquet::kDictionaryEncoding));
      dictionary = MakePage(
          parquet::kDictionaryPage, chunk_.dictionary,
          ThriftStruct().Int32(1, chunk_.indexes.size()).Int32(2, parquet::kPlainEncoding));
    }
    const Chunk chunk = std::exchange(chunk_, {});
    ThriftStruct statistics;
    statistics.Int64(3, chunk.nulls);
    if (const Bounds<Bytes> bounds = chunk.EncodeBounds()) {
      statistics.Binary(5, bounds->second).Binary(6, bounds->first);
    }
    ThriftStruct meta;
    meta.Int32(1, PhysicalTypeOf(column_.type));
    meta.List(2, ThriftStruct::kInt32, encodings);
    meta.List(3, ThriftStruct::kBinary, {ThriftStruct::Sized(column_.name)});
    meta.Int32(4, parquet::kZstdCodec).Int64(5, rows).Int64(6, chunk.raw_bytes);
    meta.Int64(7, dictionary.size() + chunk.pages.size());
    meta.Int64(9, file->size() + dictionary.size());
    if (column_.has_dictionary) meta.Int64(11, file->size());
    meta.Struct(12, statistics);
    file->append(dictionary).append(chunk.pages);
    *raw_bytes += chunk.raw_bytes;
    return ThriftStruct().Int64(2, 0).Struct(3, meta).End();
  }

 private:
  struct Page {
    std::size_t rows = 0;
    Bytes is_present;  // a bit for each row
    std::size_t booleans = 0;
    Bytes values;  // or their indexes in the dictionary, in two bytes each
  };
  struct Chunk {
    Bytes pages;
    std::uint64_t raw_bytes = 0;
    std::uint64_t nulls = 0;
    Bounds<std::int64_t> integers;
    Bounds<double> doubles;
    Bounds<std::string> strings;  // cut off one byte after kMaxBoundBytes
    bool has_nan = false;         // readers disagree on its order
    Bytes dictionary;
    absl::flat_hash_map<std::string, std::uint16_t> indexes;  // in the dictionary
    bool is_dictionary_full = false;                          // the further pages have plain values

    Bounds<Bytes> EncodeBounds() const {
      if (integers) return std::pair(FixedBytes(integers->first), FixedBytes(integers->second));
      if (doubles && !has_nan) {
        // The format wants bounds that include both zeros.
        return std::pair(FixedBytes(doubles->first == 0 ? -0.0 : doubles->first),
                         FixedBytes(doubles->second == 0 ? 0.0 : doubles->second));
      }
      const bool is_exact =
          strings && std::max(strings->first.size(), strings->second.size()) <= kMaxBoundBytes;
      return is_exact ? strings : std::nullopt;
    }
  };

  bool UsesDictionary() const { return column_.has_dictionary && !chunk_.is_dictionary_full; }

  void AppendValue(const sql::Value& value) {
    switch (column_.type) {
      case ParquetType::kBoolean:
        return AppendBit(value.is_true(), page_.booleans++, &page_.values);
      case ParquetType::kInteger:
        return AppendInteger(*sql::ToInteger(value));
      case ParquetType::kTimestamp:
        return AppendInteger(value.integer);
      case ParquetType::kDouble:
        return AppendDouble(*sql::ToDouble(value));
      case ParquetType::kString:
        return AppendString(value);
      case ParquetType::kNull:
        return;
    }
  }

  void AppendInteger(std::int64_t integer) {
    PutFixed(&page_.values, static_cast<std::uint64_t>(integer));
    WidenBounds(integer, &chunk_.integers);
  }

  void AppendDouble(double number) {
    PutFixed(&page_.values, std::bit_cast<std::uint64_t>(number));
    WidenBounds(number, &chunk_.doubles);
    if (std::isnan(number)) chunk_.has_nan = true;
  }

  void AppendString(const sql::Value& value) {
    std::string made;
    std::string_view text = value.text;
    if (value.kind != sql::Kind::kText && value.kind != sql::Kind::kJson) {
      sql::AppendText(value, &made);
      text = made;
    } else if (!simdjson::validate_utf8(text)) {
      text = made = RepairUtf8(text);
    }
    Bytes* plain = &page_.values;
    if (UsesDictionary()) {
      const auto [entry, is_new] =
          chunk_.indexes.try_emplace(absl::string_view(text.data(), text.size()),
                                     static_cast<std::uint16_t>(chunk_.indexes.size()));
      PutFixed(&page_.values, entry->second);
      if (!is_new) return;
      plain = &chunk_.dictionary;
    }
    PutFixed(plain, static_cast<std::uint32_t>(text.size()));
    *plain += text;
    WidenBounds(text.substr(0, kMaxBoundBytes + 1), &chunk_.strings);
  }

  // The width of an index in bits, and one bit-packed run of groups of eight.
  Bytes EncodeIndexes(ByteSpan wide) const {
    const std::size_t width = chunk_.indexes.size() > 256 ? 2 : 1;
    const std::size_t groups = (wide.size() / 2 + 7) / 8;
    Bytes run(1, static_cast<char>(8 * width));
    if (groups > 0) PutVarint(&run, groups << 1 | 1);
    const std::size_t size = run.size() + groups * 8 * width;
    for (std::size_t at = 0; at < wide.size(); at += 2) run += wide.substr(at, width);
    run.resize(size);
    return run;
  }

  // `details`: the part of the header that depends on the type.
  Bytes MakePage(unsigned type, ByteSpan raw, const ThriftStruct& details) {
    const Bytes packed = CompressPage(raw);
    ThriftStruct header;
    header.Int32(1, type).Int32(2, raw.size()).Int32(3, packed.size());
    const Bytes head = header.Struct(type == parquet::kDataPage ? 5 : 7, details).End();
    chunk_.raw_bytes += head.size() + raw.size();
    return head + packed;
  }

  // The definition levels are one bit-packed run, behind their length.
  void EndPage() {
    const Page page = std::exchange(page_, {});
    Bytes levels;
    PutVarint(&levels, page.is_present.size() << 1 | 1);
    levels += page.is_present;
    Bytes raw;
    PutFixed(&raw, static_cast<std::uint32_t>(levels.size()));
    raw += levels;
    raw += UsesDictionary() ? ByteSpan(EncodeIndexes(page.values)) : ByteSpan(page.values);
    ThriftStruct data;
    data.Int32(1, page.rows);
    data.Int32(2, UsesDictionary() ? parquet::kDictionaryEncoding : parquet::kPlainEncoding);
    data.Int32(3, parquet::kRleEncoding).Int32(4, parquet::kRleEncoding);
    chunk_.pages += MakePage(parquet::kDataPage, raw, data);
  }

  ParquetColumn column_;
  Page page_;
  Chunk chunk_;
};

ParquetWriter::ParquetWriter(const std::vector<ParquetColumn>& columns, std::size_t row_group_bytes)
    : row_group_bytes_(row_group_bytes), file_(parquet::kMagic) {
  for (const ParquetColumn& column : columns) columns_.emplace_back(column);
}

ParquetWriter::~ParquetWriter() = default;

void ParquetWriter::Add(std::span<const sql::Value> row) {
  CHECK(row.size() == columns_.size());
  for (std::size_t i = 0; i < row.size(); ++i) group_bytes_ += columns_[i].Add(row[i]);
  ++group_rows_;
  if (group_bytes_ >= row_group_bytes_) EndRowGroup();
}

void ParquetWriter::EndRowGroup() {
  std::vector<Bytes> chunks;
  std::uint64_t raw_bytes = 0;
  for (Column& column : columns_)
    chunks.push_back(column.EndChunk(group_rows_, &file_, &raw_bytes));
  ThriftStruct group;
  group.List(1, ThriftStruct::kStruct, chunks).Int64(2, raw_bytes).Int64(3, group_rows_);
  row_groups_.push_back(group.End());
  rows_ += std::exchange(group_rows_, 0);
  group_bytes_ = 0;
}

Bytes ParquetWriter::Take() {
  if (group_rows_ > 0) EndRowGroup();
  std::vector<Bytes> schema = {ThriftStruct().Binary(4, "schema").Int32(5, columns_.size()).End()};
  for (const Column& column : columns_) schema.push_back(SchemaElementOf(column.column()));
  // Without these orders, readers ignore the least and the greatest values.
  const std::vector<Bytes> orders(columns_.size(), ThriftStruct().Struct(1, {}).End());
  ThriftStruct footer;
  footer.Int32(1, 1).List(2, ThriftStruct::kStruct, schema).Int64(3, rows_);
  footer.List(4, ThriftStruct::kStruct, row_groups_).Binary(6, parquet::kCreator);
  const Bytes bytes = footer.List(7, ThriftStruct::kStruct, orders).End();
  file_ += bytes;
  PutFixed(&file_, static_cast<std::uint32_t>(bytes.size()));
  file_ += parquet::kMagic;
  return std::move(file_);
}

}  // namespace carillon
