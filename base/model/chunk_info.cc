#include "base/model/chunk_info.h"

#include <algorithm>
#include <charconv>
#include <set>

#include "base/checksum.h"
#include "base/coding.h"
#include "base/hash.h"
#include "base/model/event_name.h"

namespace carillon {
namespace {

// What a manifest record begins with.
constexpr std::uint64_t kNoSeal = 0;
constexpr std::uint64_t kPlainSeal = 1;
constexpr std::uint64_t kStampedSeal = 2;

Status ValidateLine(const ChunkInfo& line) {
  if (!IsRemoval(line.key)) return Validate(line.key);
  if (line != RemovalLine(line.key)) {
    return InvalidArgument(
        "a manifest entry that records the removal of a chunk must have only its key");
  }
  return Validate(RemovedBy(line.key));
}

std::uint64_t NumberOfName(const std::string& name) {
  return name.empty() ? 0 : SealOf(name, Epoch()).writer;
}

// Each logger stores one every second. So its number and its epoch are stored as the bits in which
// they differ from the number of its name and from the commit's `second`: mostly none.
void PutStampedSeal(const Seal& seal, Epoch second, Bytes* value) {
  PutString(value, seal.name);
  PutVarint(value, seal.writer ^ NumberOfName(seal.name));
  PutVarint(value, seal.epoch.value() ^ second.value());
  PutVarint(value, seal.process);
  PutVarint(value, seal.stamp);
  PutVarint(value, seal.generation.value());
}

Seal TakeStampedSeal(Epoch second, Decoder* decoder) {
  Seal seal;
  seal.name = decoder->String();
  seal.writer = decoder->Varint() ^ NumberOfName(seal.name);
  seal.epoch = Epoch(decoder->Varint() ^ second.value());
  seal.process = static_cast<std::uint32_t>(decoder->Varint());
  seal.stamp = decoder->Varint();
  seal.generation = StateVersion(decoder->Varint());
  return seal;
}

}  // namespace

std::uint32_t LinesCrcOf(ByteSpan lines) {
  return std::max(Crc32c(lines) & kMaxLinesCrc, 1U);
}

Seal SealOf(std::string_view name, Epoch epoch, std::uint64_t marks) {
  std::uint64_t number = 0;
  std::from_chars(name.data(), name.data() + name.size(), number);
  if (number < Seal::kNumbers && std::to_string(number) == name) {
    return {.writer = number | marks, .epoch = epoch};
  }
  return {
      .writer = (Hash64(name) % Seal::kNumbers) | marks, .epoch = epoch, .name = std::string(name)};
}

std::string WriterNameOf(std::string_view text) {
  if (CheckName("writer", text).ok()) return std::string(text);
  const std::string hash = fmt::format("-{:08x}", static_cast<std::uint32_t>(Hash64(text)));
  std::string name;
  AppendName(text, &name);
  return name.substr(0, kMaxNameBytes - hash.size()) + hash;
}

Status Validate(const Commit& commit) {
  RETURN_IF_ERROR(CheckName("bucket", commit.bucket));
  RETURN_IF_ERROR(CheckName("dc", commit.dc));
  if (commit.epoch.value() > kMaxEpoch) {
    return InvalidArgument("epoch {} is above {}: want seconds, not milliseconds", commit.epoch,
                           kMaxEpoch);
  }
  if (commit.chunks.empty() && !commit.seal) {
    return InvalidArgument("a commit needs a chunk or a seal");
  }
  if (commit.chunks.size() > kMaxChunksPerCommit) {
    return InvalidArgument("commit of {} chunks, at most {} are allowed", commit.chunks.size(),
                           kMaxChunksPerCommit);
  }
  if (commit.seal && commit.seal->epoch.value() > kMaxEpoch) {
    return InvalidArgument("seal epoch {} is above {}, the largest valid epoch", commit.seal->epoch,
                           kMaxEpoch);
  }
  if (commit.seal && !commit.seal->name.empty()) {
    RETURN_IF_ERROR(CheckName("writer", commit.seal->name));
  }
  for (const ChunkInfo& chunk : commit.chunks) {
    RETURN_IF_ERROR(ValidateLine(chunk));
    if (chunk.key.epoch != commit.epoch || chunk.key.dc != commit.dc) {
      return InvalidArgument("chunk {} is not of second {}", ToString(chunk.key),
                             ManifestKey(commit.epoch, commit.dc));
    }
  }
  return OkStatus();
}

Bytes EncodeCommitValue(const Commit& commit) {
  Bytes value;
  const std::optional<Seal>& seal = commit.seal;
  const bool is_stamped = seal && seal->stamp != 0;
  const std::uint64_t unstamped = seal ? kPlainSeal : kNoSeal;
  PutVarint(&value, is_stamped ? kStampedSeal : unstamped);
  if (is_stamped) {
    PutStampedSeal(*seal, commit.epoch, &value);
  } else if (seal) {
    PutVarint(&value, seal->writer);
    PutVarint(&value, seal->epoch.value());
  }
  PutVarint(&value, commit.chunks.size());
  for (const ChunkInfo& chunk : commit.chunks) {
    PutString(&value, chunk.key.cell);
    PutString(&value, chunk.key.type);
    PutString(&value, chunk.key.subtype);
    PutVarint(&value, chunk.key.number);
    PutVarint(&value, chunk.events);
    PutVarint(&value, chunk.raw_bytes);
    PutVarint(&value, PackSize(chunk));
    PutFixed<std::uint32_t>(&value, chunk.value_crc);
  }
  return value;
}

namespace {

ChunkInfo DecodeChunkInfo(const Commit& commit, Decoder* decoder) {
  ChunkInfo chunk;
  chunk.key.epoch = commit.epoch;
  chunk.key.dc = commit.dc;
  chunk.key.cell = decoder->String();
  chunk.key.type = decoder->String();
  chunk.key.subtype = decoder->String();
  chunk.key.number = decoder->Varint();
  chunk.events = decoder->Varint();
  chunk.raw_bytes = decoder->Varint();
  UnpackSize(decoder->Varint(), &chunk);
  chunk.value_crc = decoder->Fixed<std::uint32_t>();
  return chunk;
}

}  // namespace

Status DecodeCommitValue(ByteSpan value, Commit* commit) {
  Decoder decoder(value);
  const std::uint64_t kind = decoder.Varint();
  if (kind == kStampedSeal) {
    commit->seal = TakeStampedSeal(commit->epoch, &decoder);
  } else if (kind != kNoSeal) {
    commit->seal = Seal{.writer = decoder.Varint(), .epoch = Epoch(decoder.Varint())};
  }
  const std::uint64_t count = decoder.Varint();
  if (count > kMaxChunksPerCommit)
    return DataLoss("manifest record of {} chunks exceeds the limit of chunks in one record",
                    count);
  commit->chunks.clear();
  for (std::uint64_t i = 0; i < count && !decoder.failed(); ++i) {
    commit->chunks.push_back(DecodeChunkInfo(*commit, &decoder));
  }
  if (!decoder.Done()) return DataLoss("manifest record of {} bytes is malformed", value.size());
  return Validate(*commit).ok() ? OkStatus()
                                : DataLoss("invalid commit: a manifest record names a bad chunk");
}

std::uint64_t RevisionOf(const std::vector<ChunkInfo>& chunks) {
  std::uint64_t revision = 0;
  Bytes entry;
  for (const ChunkInfo& chunk : chunks) {
    entry.clear();
    PutString(&entry, chunk.key.cell);
    PutString(&entry, chunk.key.type);
    PutString(&entry, chunk.key.subtype);
    PutFixed(&entry, chunk.key.number);
    PutFixed(&entry, chunk.value_crc);
    revision += Hash64(entry);
  }
  return revision;
}

void LeaveOutRemoved(std::vector<ChunkInfo>* chunks, RemovedCrcs* crcs) {
  std::set<ChunkKey> removed;
  for (const ChunkInfo& chunk : *chunks) {
    if (IsRemoval(chunk.key)) removed.insert(RemovedBy(chunk.key));
  }
  if (removed.empty()) return;
  std::erase_if(*chunks, [&](const ChunkInfo& chunk) {
    if (!removed.contains(chunk.key)) return IsRemoval(chunk.key);
    if (crcs != nullptr) crcs->emplace(chunk.key, chunk.value_crc);
    return true;
  });
}

}  // namespace carillon
