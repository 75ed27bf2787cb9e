#include "feed/services/exports/parquet_writer.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <optional>
#include <utility>

#include <simdjson.h>
#include <zstd.h>

#include "base/check.h"
#include "base/coding.h"
#include "base/text/utf8.h"
#include "feed/services/exports/thrift_struct.h"

// The numbers of fields and constants are those of parquet.thrift in Apache's parquet-format.
namespace carillon {
namespace {

constexpr std::string_view kParquetMagic = "PAR1";
constexpr std::size_t kMaxPageRows = 1 << 16;
constexpr std::size_t kMaxBoundBytes = 256;
constexpr int kPageLevel = 1;

enum PhysicalType : std::uint8_t { kBit = 0, kInt32 = 1, kInt64 = 2, kFloat64 = 5, kByteArray = 6 };
constexpr unsigned kOptional = 1;
constexpr unsigned kPlainEncoding = 0;
constexpr unsigned kRleEncoding = 3;
constexpr unsigned kZstdCodec = 6;
constexpr unsigned kDataPage = 0;
constexpr unsigned kConvertedUtf8 = 0;
constexpr unsigned kConvertedMicros = 10;

PhysicalType PhysicalTypeOf(ParquetType type) {
  if (type == ParquetType::kBoolean) return kBit;
  if (type == ParquetType::kNull) return kInt32;
  if (type == ParquetType::kDouble) return kFloat64;
  return type == ParquetType::kString ? kByteArray : kInt64;
}

Bytes SchemaElementOf(const ParquetColumn& column) {
  ThriftStruct element;
  element.Int32(1, PhysicalTypeOf(column.type)).Int32(3, kOptional).Binary(4, column.name);
  // Older readers know only field 6, and newer ones prefer the logical type in field 10.
  if (column.type == ParquetType::kString) {
    element.Int32(6, kConvertedUtf8).Struct(10, ThriftStruct().Struct(1, {}));
  } else if (column.type == ParquetType::kTimestamp) {
    const ThriftStruct utc_micros =
        ThriftStruct().Bool(1, true).Struct(2, ThriftStruct().Struct(2, {}));
    element.Int32(6, kConvertedMicros).Struct(10, ThriftStruct().Struct(8, utc_micros));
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
  constexpr std::size_t kTail = sizeof(std::uint32_t) + kParquetMagic.size();
  if (file.size() < kTail || !file.ends_with(kParquetMagic)) return file;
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
    const std::size_t before = page_.values.size();
    AppendBit(!value.is_null(), page_.rows++, &page_.is_present);
    if (value.is_null()) {
      ++chunk_.nulls;
    } else {
      AppendValue(value);
    }
    const std::size_t added = page_.values.size() - before + 1;
    if (page_.values.size() >= kPageBytes || page_.rows == kMaxPageRows) EndPage();
    return added;
  }

  // Appends the pages to `file`, and returns their ColumnChunk.
  Bytes EndChunk(std::uint64_t rows, Bytes* file, std::uint64_t* raw_bytes) {
    if (page_.rows > 0) EndPage();
    const Chunk chunk = std::exchange(chunk_, {});
    ThriftStruct statistics;
    statistics.Int64(3, chunk.nulls);
    if (const Bounds<Bytes> bounds = chunk.EncodeBounds()) {
      statistics.Binary(5, bounds->second).Binary(6, bounds->first);
    }
    ThriftStruct meta;
    meta.Int32(1, PhysicalTypeOf(column_.type));
    meta.List(2, ThriftStruct::kInt32,
              {ThriftStruct::Number(kPlainEncoding), ThriftStruct::Number(kRleEncoding)});
    meta.List(3, ThriftStruct::kBinary, {ThriftStruct::Sized(column_.name)});
    meta.Int32(4, kZstdCodec).Int64(5, rows).Int64(6, chunk.raw_bytes).Int64(7, chunk.pages.size());
    meta.Int64(9, file->size()).Struct(12, statistics);
    *file += chunk.pages;
    *raw_bytes += chunk.raw_bytes;
    return ThriftStruct().Int64(2, 0).Struct(3, meta).End();
  }

 private:
  struct Page {
    std::size_t rows = 0;
    Bytes is_present;  // a bit for each row
    std::size_t booleans = 0;
    Bytes values;
  };
  struct Chunk {
    Bytes pages;
    std::uint64_t raw_bytes = 0;
    std::uint64_t nulls = 0;
    Bounds<std::int64_t> integers;
    Bounds<double> doubles;
    Bounds<std::string> strings;  // cut off one byte after kMaxBoundBytes
    bool has_nan = false;         // readers disagree on its order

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
    PutFixed(&page_.values, static_cast<std::uint32_t>(text.size()));
    page_.values += text;
    WidenBounds(text.substr(0, kMaxBoundBytes + 1), &chunk_.strings);
  }

  // The definition levels are one bit-packed run, behind their length.
  void EndPage() {
    const Page page = std::exchange(page_, {});
    Bytes levels;
    PutVarint(&levels, page.is_present.size() << 1 | 1);
    levels += page.is_present;
    Bytes raw;
    PutFixed(&raw, static_cast<std::uint32_t>(levels.size()));
    raw.append(levels).append(page.values);
    const Bytes packed = CompressPage(raw);
    ThriftStruct data;
    data.Int32(1, page.rows).Int32(2, kPlainEncoding).Int32(3, kRleEncoding).Int32(4, kRleEncoding);
    ThriftStruct header;
    header.Int32(1, kDataPage).Int32(2, raw.size()).Int32(3, packed.size()).Struct(5, data);
    const Bytes head = header.End();
    chunk_.pages.append(head).append(packed);
    chunk_.raw_bytes += head.size() + raw.size();
  }

  ParquetColumn column_;
  Page page_;
  Chunk chunk_;
};

ParquetWriter::ParquetWriter(const std::vector<ParquetColumn>& columns, std::size_t row_group_bytes)
    : row_group_bytes_(row_group_bytes), file_(kParquetMagic) {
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
  // It names the writer's version and not the program's, so that an upgrade changes no file.
  footer.List(4, ThriftStruct::kStruct, row_groups_).Binary(6, "carillon version 1.0.0 (build 1)");
  const Bytes bytes = footer.List(7, ThriftStruct::kStruct, orders).End();
  file_ += bytes;
  PutFixed(&file_, static_cast<std::uint32_t>(bytes.size()));
  file_ += kParquetMagic;
  return std::move(file_);
}

}  // namespace carillon
