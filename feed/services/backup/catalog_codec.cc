// The bytes of a catalog: docs/FORMATS.md, "Backups".
#include <algorithm>
#include <array>

#include "base/chunk/chunk_codec.h"
#include "base/coding.h"
#include "base/model/bucket.h"
#include "base/model/epoch_set.h"
#include "feed/services/backup/catalog.h"
#include "feed/services/backup/envelope.h"

namespace carillon::backup {
namespace {

constexpr std::string_view kCatalogMagic = "CRLNCAT1";
constexpr std::size_t kBlockLines = 16'384;
constexpr std::size_t kMaxCatalogLines = std::size_t{1} << 26;
constexpr std::size_t kMaxVarintBytes = 10;

// The columns of a block, in their order.
enum Column : std::uint8_t {
  kSecond,
  kStream,
  kNumber,
  kEvents,
  kRawBytes,
  kValueBytes,
  kValueCrc,
  kDictionary,
  kPack,
  kOffset,
  kSavedAt,
  kRemovedAt,
  kColumns
};
using Row = std::array<std::uint64_t, kColumns>;

// Most values begin where the one before them ends, so that most offsets are stored as 0.
std::uint32_t EndOf(const Line& line) {
  return line.offset + line.value_bytes;
}

Row RowOf(const Line& line, const Line& before) {
  return {line.second,
          line.stream,
          line.number,
          line.events,
          line.raw_bytes,
          line.value_bytes,
          line.value_crc,
          line.dictionary,
          line.has_value() ? line.pack + 1 : 0,
          line.offset ^ EndOf(before),
          line.saved_at,
          line.removed_at};
}

// nullopt: a number does not fit its field.
std::optional<Line> LineOf(const Row& row, const Line& before) {
  const auto narrow = [&](Column column) { return static_cast<std::uint32_t>(row[column]); };
  const Line line{.number = row[kNumber],
                  .events = row[kEvents],
                  .raw_bytes = row[kRawBytes],
                  .second = narrow(kSecond),
                  .stream = narrow(kStream),
                  .value_bytes = narrow(kValueBytes),
                  .value_crc = narrow(kValueCrc),
                  .dictionary = narrow(kDictionary),
                  .pack = row[kPack] == 0 ? Line::kNoPack : narrow(kPack) - 1,
                  .offset = narrow(kOffset) ^ EndOf(before),
                  .saved_at = narrow(kSavedAt),
                  .removed_at = narrow(kRemovedAt)};
  return RowOf(line, before) == row ? std::optional(line) : std::nullopt;
}

Bytes EncodeBlock(std::span<const Line> lines) {
  std::array<Bytes, kColumns> columns;
  Line before;
  for (const Line& line : lines) {
    const Row row = RowOf(line, before);
    for (std::size_t i = 0; i < kColumns; ++i) PutVarint(&columns[i], row[i]);
    before = line;
  }
  Bytes block;
  for (const Bytes& column : columns) block += column;
  return EncodeChunkValue(block);
}

bool IsValidLine(const Catalog& catalog, const Line& line) {
  if (line.second >= kHourSeconds || line.stream >= catalog.streams.size()) return false;
  if (line.number > kMaxChunkNumber || line.value_bytes > kMaxChunkBytesLimit) return false;
  if (!catalog.lines.empty() && catalog.lines.back().order() >= line.order()) return false;
  if (!line.has_value()) return line.removed_at != 0 && line.dictionary == 0;
  return line.saved_at != 0 && line.pack < catalog.packs.size() &&
         line.offset >= kPackMagic.size() &&
         std::uint64_t{line.offset} + line.value_bytes <= catalog.packs[line.pack].bytes;
}

bool TakeBlock(Decoder* decoder, Catalog* catalog) {
  const std::uint64_t count = decoder->Varint();
  const ByteSpan frame = decoder->String();
  if (count > kBlockLines || catalog->lines.size() + count > kMaxCatalogLines) return false;
  if (DecodedBytesOf(frame) > count * kColumns * kMaxVarintBytes) return false;
  const StatusOr<Bytes> block = DecodeChunkValue(frame);
  if (!block.ok()) return false;
  Decoder columns(*block);
  std::vector<Row> rows(count);
  for (std::size_t i = 0; i < kColumns; ++i) {
    for (Row& row : rows) row[i] = columns.Varint();
  }
  Line before;
  for (const Row& row : rows) {
    const std::optional<Line> line = LineOf(row, before);
    if (!line || !IsValidLine(*catalog, *line)) return false;
    catalog->lines.push_back(*line);
    before = *line;
  }
  return columns.Done();
}

bool TakeStream(Decoder* decoder, Catalog* catalog) {
  Stream stream;
  for (std::string* name : {&stream.dc, &stream.cell, &stream.type, &stream.subtype}) {
    *name = decoder->String();
  }
  if (!catalog->streams.empty() && catalog->streams.back() >= stream) return false;
  catalog->streams.push_back(stream);
  return Validate(ChunkKey{Epoch(0), stream.dc, stream.cell, stream.type, stream.subtype}).ok();
}

bool TakePack(Decoder* decoder, Catalog* catalog) {
  const FileId id{.time = decoder->Varint(), .random = decoder->Fixed<std::uint64_t>()};
  const std::uint64_t bytes = decoder->Varint();
  if (!catalog->packs.empty() && catalog->packs.back().id >= id) return false;
  catalog->packs.push_back({.id = id, .bytes = static_cast<std::uint32_t>(bytes)});
  return id.time <= kMaxEpoch && bytes <= kMaxPackBytes;
}

bool TakeDictionary(Decoder* decoder, Catalog* catalog) {
  const StatusOr<ChunkKey> key = ParseChunkKey(decoder->String());
  const ByteSpan bytes = decoder->String();
  return key.ok() && bytes.size() <= kMaxDictionaryBytes &&
         catalog->dictionaries.emplace(*key, bytes).second;
}

}  // namespace

Bytes EncodeCatalog(const Catalog& catalog) {
  Bytes out;
  PutString(&out, catalog.hour.bucket.name);
  PutVarint(&out, catalog.hour.bucket.number);
  PutVarint(&out, catalog.hour.hour);
  PutString(&out, "");  // extensions
  PutVarint(&out, catalog.streams.size());
  for (const Stream& stream : catalog.streams) {
    for (const std::string* name : {&stream.dc, &stream.cell, &stream.type, &stream.subtype}) {
      PutString(&out, *name);
    }
  }
  PutVarint(&out, catalog.packs.size());
  for (const Pack& pack : catalog.packs) {
    PutVarint(&out, pack.id.time);
    PutFixed(&out, pack.id.random);
    PutVarint(&out, pack.bytes);
  }
  PutVarint(&out, catalog.dictionaries.size());
  for (const auto& [key, bytes] : catalog.dictionaries) {
    PutString(&out, carillon::ToString(key));
    PutString(&out, bytes);
  }
  PutVarint(&out, (catalog.lines.size() + kBlockLines - 1) / kBlockLines);
  for (std::span<const Line> rest = catalog.lines; !rest.empty();) {
    const std::size_t count = std::min(rest.size(), kBlockLines);
    PutVarint(&out, count);
    PutString(&out, EncodeBlock(rest.first(count)));
    rest = rest.subspan(count);
  }
  return Wrap(kCatalogMagic, out);
}

StatusOr<Catalog> DecodeCatalog(ByteSpan file) {
  ASSIGN_OR_RETURN(const ByteSpan content, Unwrap(kCatalogMagic, file));
  Decoder decoder(content);
  Catalog catalog;
  catalog.hour.bucket.name = decoder.String();
  catalog.hour.bucket.number = decoder.Varint();
  catalog.hour.hour = decoder.Varint();
  decoder.String();  // extensions
  bool is_valid = CheckName("bucket", catalog.hour.bucket.name).ok() &&
                  catalog.hour.hour <= kMaxEpoch / kHourSeconds;
  for (const auto take : {TakeStream, TakePack, TakeDictionary, TakeBlock}) {
    for (std::uint64_t left = decoder.Varint(); left > 0 && is_valid; --left) {
      is_valid = take(&decoder, &catalog) && !decoder.failed();
    }
  }
  if (is_valid && decoder.Done()) return catalog;
  return DataLoss("the catalog file is malformed after {} bytes",
                  content.size() - decoder.remaining());
}

}  // namespace carillon::backup
