#include "feed/services/exports/parquet_reader.h"

#include <algorithm>
#include <bit>
#include <optional>

#include "base/chunk/chunk_codec.h"
#include "feed/services/exports/parquet_format.h"
#include "feed/services/exports/thrift_struct.h"

namespace carillon {
namespace {

// A value in Thrift's compact protocol, of the types that ThriftStruct writes.
struct ThriftValue {
  bool is_present = false;
  std::uint64_t number = 0;
  ByteSpan bytes;
  std::vector<ThriftValue> items;  // the elements of a list, or the fields of a struct by their ids

  const ThriftValue& operator[](std::size_t id) const {
    static const ThriftValue absent;
    return id < items.size() ? items[id] : absent;
  }
};

bool TakeThrift(Decoder* in, unsigned type, int depth, ThriftValue* value) {
  constexpr int kMaxDepth = 10;
  constexpr std::size_t kMaxFieldId = 32;
  value->is_present = true;
  if (depth > kMaxDepth) return false;
  if (type == ThriftStruct::kInt32 || type == ThriftStruct::kInt64) {
    value->number = in->Varint() >> 1;
  } else if (type == ThriftStruct::kBinary) {
    value->bytes = in->String();
  } else if (type == ThriftStruct::kList) {
    const unsigned head = in->Fixed<std::uint8_t>();
    const std::uint64_t size = head >> 4 == 15 ? in->Varint() : head >> 4;
    if (size > in->remaining()) return false;
    for (std::uint64_t i = 0; i < size; ++i) {
      if (!TakeThrift(in, head & 15, depth + 1, &value->items.emplace_back())) return false;
    }
  } else if (type == ThriftStruct::kStruct) {
    std::size_t id = 0;
    while (const unsigned head = in->Fixed<std::uint8_t>()) {
      id += head >> 4;
      if (head >> 4 == 0 || id > kMaxFieldId) return false;
      value->items.resize(id + 1);
      if (!TakeThrift(in, head & 15, depth + 1, &value->items[id])) return false;
    }
  } else if (type != ThriftStruct::kTrue && type != ThriftStruct::kFalse) {
    return false;
  }
  return !in->failed();
}

Status DamagedParquet(std::string_view part) {
  return DataLoss("damaged Parquet: malformed {}", part);
}

ParquetType TypeOfElement(const ThriftValue& element) {
  const std::uint64_t type = element[1].number;
  if (type == parquet::kBit) return ParquetType::kBoolean;
  if (type == parquet::kFloat64) return ParquetType::kDouble;
  if (type == parquet::kByteArray) return ParquetType::kString;
  if (type != parquet::kInt64) return ParquetType::kNull;
  return element[6].is_present ? ParquetType::kTimestamp : ParquetType::kInteger;
}

sql::Value TakePlainValue(ParquetType type, Decoder* in) {
  if (type == ParquetType::kString) return sql::Value::Text(in->Take(in->Fixed<std::uint32_t>()));
  const auto bits = in->Fixed<std::uint64_t>();
  if (type == ParquetType::kDouble) return sql::Value::Double(std::bit_cast<double>(bits));
  const auto integer = static_cast<std::int64_t>(bits);
  return type == ParquetType::kTimestamp ? sql::Value::Time(integer) : sql::Value::Integer(integer);
}

// Appends the values of a data page. False: it is malformed.
bool ReadDataPage(const ThriftValue& header, ByteSpan page, ParquetType type,
                  const std::vector<sql::Value>& dictionary, std::vector<sql::Value>* values) {
  Decoder in(page);
  Decoder levels(in.Take(in.Fixed<std::uint32_t>()));
  const ByteSpan is_present = levels.Take(levels.Varint() >> 1);
  const std::uint64_t rows = header[1].number;
  if (!levels.Done() || rows > 8 * is_present.size()) return false;
  const bool has_indexes = header[2].number == parquet::kDictionaryEncoding;
  const bool is_wide = has_indexes && in.Fixed<std::uint8_t>() == 16;
  if (has_indexes && in.remaining() > 0) in.Varint();  // the length of the one run
  std::size_t booleans = 0;
  unsigned bits = 0;
  for (std::size_t row = 0; row < rows; ++row) {
    if ((is_present[row / 8] >> (row % 8) & 1) == 0) {
      values->emplace_back();
    } else if (has_indexes) {
      const std::size_t index = is_wide ? in.Fixed<std::uint16_t>() : in.Fixed<std::uint8_t>();
      if (index >= dictionary.size()) return false;
      values->push_back(dictionary[index]);
    } else if (type == ParquetType::kBoolean) {
      bits = booleans++ % 8 == 0 ? in.Fixed<std::uint8_t>() : bits >> 1;
      values->push_back(sql::Value::Bool((bits & 1) != 0));
    } else {
      values->push_back(TakePlainValue(type, &in));
    }
  }
  return has_indexes ? !in.failed() : in.Done();
}

StatusOr<std::vector<sql::Value>> ReadColumnChunk(ByteSpan chunk, ParquetType type,
                                                  std::deque<Bytes>* pages) {
  std::vector<sql::Value> values;
  std::vector<sql::Value> dictionary;
  for (Decoder in(chunk); in.remaining() > 0;) {
    ThriftValue header;
    if (!TakeThrift(&in, ThriftStruct::kStruct, 0, &header)) return DamagedParquet("page header");
    // A page is one zstd frame, as a chunk is.
    ASSIGN_OR_RETURN(Bytes bytes, DecodeChunkValue(in.Take(header[3].number)));
    const Bytes& page = pages->emplace_back(std::move(bytes));
    if (header[1].number != parquet::kDictionaryPage) {
      if (!ReadDataPage(header[5], page, type, dictionary, &values)) return DamagedParquet("page");
      continue;
    }
    Decoder entries(page);
    while (entries.remaining() > 0) dictionary.push_back(TakePlainValue(type, &entries));
    if (entries.failed()) return DamagedParquet("dictionary");
  }
  return values;
}

}  // namespace

StatusOr<ParquetReader> ParquetReader::Open(ByteSpan file) {
  const ByteSpan pages = ParquetPagesOf(file);
  Decoder in(file.substr(pages.size()));
  ThriftValue footer;
  if (!TakeThrift(&in, ThriftStruct::kStruct, 0, &footer) || footer[6].bytes != parquet::kCreator) {
    return DataLoss("the file is damaged, or Carillon has not written it");
  }
  ParquetReader reader;
  for (std::size_t i = 1; i < footer[2].items.size(); ++i) {  // the first is the root
    const ParquetType type = TypeOfElement(footer[2][i]);
    if (type == ParquetType::kNull) return DataLoss("a column of the Parquet file has no type");
    const bool has_dictionary = footer[4][0][1][i - 1][3][11].is_present;  // in the first group
    reader.columns_.push_back(
        {std::string(footer[2][i][4].bytes), type, has_dictionary && type == ParquetType::kString});
  }
  std::uint64_t rows = 0;
  for (const ThriftValue& listed : footer[4].items) {
    Group& group = reader.groups_.emplace_back(Group{.rows = listed[3].number, .chunks = {}});
    for (std::size_t i = 0; i < reader.columns_.size(); ++i) {
      const ThriftValue& meta = listed[1][i][3];
      const std::uint64_t offset = meta[meta[11].is_present ? 11 : 9].number;
      if (offset > pages.size()) return DamagedParquet("footer");
      group.chunks.push_back(pages.substr(offset, meta[7].number));
    }
    rows += group.rows;
  }
  if (rows != footer[3].number) return DamagedParquet("footer");
  return reader;
}

StatusOr<ParquetRowGroup> ParquetReader::ReadGroup(std::size_t group, std::size_t columns) const {
  ParquetRowGroup read{.rows = {}, .pages = std::make_unique<std::deque<Bytes>>()};
  for (std::size_t column = 0; column < columns; ++column) {
    ASSIGN_OR_RETURN(
        const std::vector<sql::Value> values,
        ReadColumnChunk(groups_[group].chunks[column], columns_[column].type, read.pages.get()));
    if (values.size() != groups_[group].rows) return DamagedParquet("row group");
    read.rows.resize(values.size(), std::vector<sql::Value>(columns));
    for (std::size_t row = 0; row < values.size(); ++row) read.rows[row][column] = values[row];
  }
  return read;
}

}  // namespace carillon
