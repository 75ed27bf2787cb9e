#include "base/chunk/dictionary_trainer.h"

#include <utility>

#include <zdict.h>

#include "base/check.h"
#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "base/chunk/common_text.h"

namespace carillon {
namespace {

constexpr std::size_t kTableBytes = 512;        // room for zstd's header and entropy tables
constexpr std::size_t kMinContentBytes = 8;     // zstd wants so many
constexpr std::uint32_t kFirstFreeId = 32'768;  // RFC 8878 reserves the lower ones

// Encoded into `with` instead of `without`: `with` is 0 when there was nothing to encode.
bool Gains(std::size_t without, std::size_t with,
           std::size_t min_percent = DictionaryTrainer::kMinGainPercent) {
  return with > 0 && without * 100 >= with * min_percent;
}

}  // namespace

void DictionaryTrainer::Chunks::Add(ByteSpan chunk) {
  lines.append(chunk);
  sizes.push_back(chunk.size());
}

std::size_t DictionaryTrainer::Chunks::EncodedBytes(const Dictionary* dictionary) const {
  std::size_t bytes = 0;
  ByteSpan rest = lines;
  for (const std::size_t size : sizes) {
    bytes += EncodeChunkValue(rest.substr(0, size), dictionary).size();
    rest.remove_prefix(size);
  }
  return bytes;
}

void DictionaryTrainer::Add(ByteSpan lines) {
  if (lines.empty() || lines.size() > kMaxRawBytesWithDictionary || IsReady()) return;
  if (++chunks_ % kHoldOut == 0) return held_out_.Add(lines);
  samples_.Add(lines);
  while (!lines.empty()) {
    const std::size_t newline = lines.find('\n');
    CHECK(newline != ByteSpan::npos);
    line_sizes_.push_back(newline + 1);
    lines.remove_prefix(newline + 1);
  }
}

std::optional<Bytes> DictionaryTrainer::Train(std::uint32_t salt) const {
  CHECK(IsReady());
  std::vector<ByteSpan> lines;
  ForEachEvent(samples_.lines, [&](std::string_view line) {
    lines.emplace_back(line.data(), line.size() + 1);  // with its newline
    return true;
  });
  const Bytes content = CommonText(lines, kMaxDictionaryBytes - kTableBytes);
  if (content.size() < kMinContentBytes) return std::nullopt;
  // Of the samples, zstd adds only statistics: how often each byte, length, and offset occurs.
  const ZDICT_params_t parameters{
      .compressionLevel = kChunkLevel,
      .notificationLevel = 0,
      .dictID = kFirstFreeId + (Crc32c(samples_.lines) ^ salt) % (INT32_MAX - kFirstFreeId)};
  Bytes trained(kMaxDictionaryBytes, '\0');
  const std::size_t size = ZDICT_finalizeDictionary(
      trained.data(), trained.size(), content.data(), content.size(), samples_.lines.data(),
      line_sizes_.data(), static_cast<unsigned>(line_sizes_.size()), parameters);
  if (ZDICT_isError(size)) return std::nullopt;
  trained.resize(size);
  const auto dictionary = Dictionary::Load(trained);
  if (!dictionary.ok()) return std::nullopt;
  const std::size_t without = held_out_.EncodedBytes(nullptr);
  if (!Gains(without, held_out_.EncodedBytes(dictionary->get()))) return std::nullopt;
  return trained;
}

std::shared_ptr<const Dictionary> DictionaryTrainer::BestOf(
    std::span<const std::shared_ptr<const Dictionary>> known) const {
  if (known.empty()) return nullptr;
  const auto encoded = [this](const Dictionary* dictionary) {
    return samples_.EncodedBytes(dictionary) + held_out_.EncodedBytes(dictionary);
  };
  std::shared_ptr<const Dictionary> best;
  std::size_t best_bytes = 0;
  for (const auto& dictionary : known) {
    const std::size_t bytes = encoded(dictionary.get());
    if (best && bytes >= best_bytes) continue;
    best = dictionary;
    best_bytes = bytes;
  }
  return Gains(encoded(nullptr), best_bytes) ? best : nullptr;
}

bool DictionaryTrainer::IsWorthIt(const Dictionary& fresh, const Dictionary& other,
                                  std::size_t min_gain_percent) const {
  return Gains(held_out_.EncodedBytes(&other), held_out_.EncodedBytes(&fresh), min_gain_percent);
}

}  // namespace carillon
