#include "query/column_file.h"

#include <algorithm>

#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "base/coding.h"

namespace carillon::sql {
namespace {

constexpr std::string_view kMagic = "CRLNCOL1";
constexpr std::uint8_t kHasObjects = 1;
constexpr std::uint8_t kHasLists = 2;

// "a_b" of b in a.
std::string JoinPath(const std::vector<std::string>& path) {
  std::string name;
  for (const std::string& part : path) {
    if (!name.empty()) name += '_';
    name += part;
  }
  return name;
}

bool IsWithin(const std::vector<std::string>& outer, const std::vector<std::string>& path) {
  return outer.size() < path.size() && std::equal(outer.begin(), outer.end(), path.begin());
}

// Whether an unquoted name surely finds what stands in objects under these names.
bool SplitsWell(const std::vector<std::string>& path, std::string_view name) {
  if (path.size() == 1) return true;
  if (std::count(name.begin(), name.end(), '_') > kMaxSplits) return false;
  return std::none_of(path.begin(), path.end(), [](const std::string& part) {
    return part.empty() || part.starts_with('_') || part.ends_with('_');
  });
}

void PutEntry(const FilePart& part, Bytes* out) {
  PutVarint(out, part.offset);
  PutVarint(out, part.size);
  PutFixed(out, part.crc);
}

FilePart TakePart(Decoder* decoder) {
  FilePart part;
  part.offset = decoder->Varint();
  part.size = decoder->Varint();
  part.crc = decoder->Fixed<std::uint32_t>();
  return part;
}

void PutEntry(const ColumnBlock& block, Bytes* out) {
  PutVarint(out, block.chunks.size());
  for (const ColumnBlock::Chunk& chunk : block.chunks) {
    PutFixed(out, chunk.key_hash);
    PutFixed(out, chunk.value_crc);
    PutVarint(out, chunk.events);
  }
  PutVarint(out, block.fields.size());
  for (const ColumnBlock::Field& field : block.fields) {
    PutVarint(out, field.path.size());
    for (const std::string& name : field.path) PutString(out, name);
    PutFixed(out, static_cast<std::uint8_t>(field.form));
    PutFixed(out, static_cast<std::uint8_t>((field.has_objects ? kHasObjects : 0) |
                                            (field.has_lists ? kHasLists : 0)));
    if (field.form != ColumnValues::Form::kLeftOut) PutEntry(field.part, out);
  }
  PutEntry(block.times, out);
  PutEntry(block.filters, out);
}

// Reads counts that cannot be: then the decoder fails soon.
ColumnBlock TakeBlock(Decoder* decoder) {
  ColumnBlock block;
  for (std::uint64_t left = decoder->Varint(); left > 0 && !decoder->failed(); --left) {
    ColumnBlock::Chunk& chunk = block.chunks.emplace_back();
    chunk.key_hash = decoder->Fixed<std::uint64_t>();
    chunk.value_crc = decoder->Fixed<std::uint32_t>();
    chunk.events = static_cast<std::uint32_t>(decoder->Varint());
  }
  for (std::uint64_t left = decoder->Varint(); left > 0 && !decoder->failed(); --left) {
    ColumnBlock::Field& field = block.fields.emplace_back();
    for (std::uint64_t names = decoder->Varint(); names > 0 && !decoder->failed(); --names) {
      field.path.emplace_back(decoder->String());
    }
    field.form = static_cast<ColumnValues::Form>(decoder->Fixed<std::uint8_t>());
    const auto flags = decoder->Fixed<std::uint8_t>();
    field.has_objects = (flags & kHasObjects) != 0;
    field.has_lists = (flags & kHasLists) != 0;
    if (field.form != ColumnValues::Form::kLeftOut) field.part = TakePart(decoder);
  }
  block.times = TakePart(decoder);
  block.filters = TakePart(decoder);
  return block;
}

bool IsSound(const ColumnBlock& block, std::uint64_t file_bytes) {
  const auto is_inside = [&](const FilePart& part) {
    return part.size <= file_bytes && part.offset <= file_bytes - part.size;
  };
  // As many as all lines of kMaxRawChunkBytes in a chunk, and a full block before it.
  constexpr std::size_t kMaxEvents = std::size_t{16} << 20;
  return block.events() <= kMaxEvents && is_inside(block.times) && is_inside(block.filters) &&
         std::all_of(block.fields.begin(), block.fields.end(),
                     [&](const ColumnBlock::Field& field) {
                       return !field.path.empty() && is_inside(field.part) &&
                              field.form <= ColumnValues::Form::kNumbers;
                     });
}

}  // namespace

std::size_t ColumnBlock::events() const {
  std::size_t events = 0;
  for (const Chunk& chunk : chunks) events += chunk.events;
  return events;
}

FieldPlace Find(const ColumnBlock& block, const FieldPath& path) {
  const std::string name = JoinPath(path.parts);
  FieldPlace place{.kind = FieldPlace::Kind::kNowhere};
  for (std::size_t i = 0; i < block.fields.size(); ++i) {
    const ColumnBlock::Field& field = block.fields[i];
    const std::string other = JoinPath(field.path);
    const bool is_same = path.folds ? EqualFolded(other, name) : field.path == path.parts;
    // "a_0" may be the first of the list a.
    const bool may_hold =
        path.folds ? name.size() > other.size() && name[other.size()] == '_' &&
                         EqualFolded(std::string_view(name).substr(0, other.size()), other)
                   : IsWithin(field.path, path.parts);
    if (field.has_lists && may_hold) return {};
    if (!is_same) continue;
    const bool is_found = place.kind != FieldPlace::Kind::kNowhere;
    const bool is_spelled = !path.folds ||
                            std::equal(field.path.begin(), field.path.end(), path.parts.begin(),
                                       path.parts.end(), EqualFolded) ||
                            (path.parts.size() == 1 && SplitsWell(field.path, name));
    if (is_found || !is_spelled || field.has_objects || field.has_lists) return {};
    place.field = i;
    place.kind = field.form == ColumnValues::Form::kLeftOut ? FieldPlace::Kind::kLeftOut
                                                            : FieldPlace::Kind::kKept;
  }
  return place;
}

Bytes EncodeColumnDirectory(const ColumnFile& file) {
  Bytes directory;
  PutString(&directory, file.bucket);
  PutVarint(&directory, file.hour);
  PutString(&directory, file.state);
  PutVarint(&directory, file.left_out);
  PutVarint(&directory, file.blocks.size());
  for (const ColumnBlock& block : file.blocks) PutEntry(block, &directory);
  Bytes out = EncodeChunkValue(directory);
  const auto size = static_cast<std::uint32_t>(out.size());
  const std::uint32_t crc = Crc32c(out);
  PutFixed(&out, size);
  PutFixed(&out, crc);
  return out += kMagic;
}

StatusOr<FilePart> FindColumnDirectory(ByteSpan trailer, std::uint64_t file_bytes) {
  Decoder decoder(trailer);
  const auto size = decoder.Fixed<std::uint32_t>();
  const auto crc = decoder.Fixed<std::uint32_t>();
  if (decoder.Take(kMagic.size()) != kMagic || !decoder.Done() ||
      size > file_bytes - kColumnTrailerBytes) {
    return DataLoss("invalid or truncated column file");
  }
  return FilePart{.offset = file_bytes - kColumnTrailerBytes - size, .size = size, .crc = crc};
}

StatusOr<ColumnFile> DecodeColumnDirectory(ByteSpan directory, std::uint64_t file_bytes) {
  ASSIGN_OR_RETURN(const Bytes bytes, DecodeChunkValue(directory));
  Decoder decoder(bytes);
  ColumnFile file;
  file.bucket = decoder.String();
  file.hour = decoder.Varint();
  file.state = decoder.String();
  file.left_out = decoder.Varint();
  for (std::uint64_t left = decoder.Varint(); left > 0 && !decoder.failed(); --left) {
    file.blocks.push_back(TakeBlock(&decoder));
    if (!IsSound(file.blocks.back(), file_bytes)) return DataLoss("invalid block in a column file");
  }
  if (!decoder.Done()) return DataLoss("malformed column directory");
  return file;
}

}  // namespace carillon::sql
