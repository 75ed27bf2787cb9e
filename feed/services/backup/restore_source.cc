#include "feed/services/backup/restore_source.h"

#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"

namespace carillon::backup {

ChunkInfo RestoreSource::Offer(const ChunkInfo& saved, const ChunkKey& key) {
  saved_keys_[key] = saved.key;
  ChunkInfo offered = saved;
  offered.key = key;
  return offered;
}

ChunkInfo RestoreSource::OfferEvents(const ChunkInfo& saved, const ChunkKey& key, ByteSpan events) {
  const SharedBytes& value = values_[key] = SharedBytes(EncodeChunkValue(events));
  return {.key = key,
          .events = saved.events,
          .raw_bytes = saved.raw_bytes,
          .value_bytes = static_cast<std::uint32_t>(value.size()),
          .value_crc = Crc32c(value.view())};
}

void RestoreSource::ForgetOffers() {
  saved_keys_.clear();
  values_.clear();
  dictionaries_.clear();
}

StatusOr<Bytes> RestoreSource::Decode(const ChunkKey& key, ByteSpan value) {
  const std::uint32_t id = DictionaryIdOf(value);
  if (id == 0) return DecodeChunkValue(value);
  const ChunkKey name = DictionaryKeyOf(key, bucket(), id);
  std::shared_ptr<const Dictionary>& dictionary = dictionaries_[name];
  if (dictionary == nullptr) {
    ASSIGN_OR_RETURN(Bytes bytes, ReadDictionary(name));
    ASSIGN_OR_RETURN(dictionary, Dictionary::Load(std::move(bytes)));
  }
  return DecodeChunkValue(value, dictionary.get());
}

Status RestoreSource::ReadEvents(const std::vector<ChunkInfo>& chunks, const TakeEvents& take) {
  return BackupSide::ReadValues(chunks, [&](std::size_t i, const StatusOr<SharedBytes>& value) {
    return take(i, value.ok() ? Decode(chunks[i].key, value->view()) : value.status());
  });
}

Status RestoreSource::ReadValues(const std::vector<ChunkInfo>& chunks, const TakeValue& take) {
  std::vector<ChunkInfo> packed;
  std::vector<std::size_t> indexes;  // of `packed` in `chunks`
  for (std::size_t i = 0; i < chunks.size(); ++i) {
    if (values_.contains(chunks[i].key)) continue;
    const auto saved = saved_keys_.find(chunks[i].key);
    packed.push_back({.key = saved == saved_keys_.end() ? chunks[i].key : saved->second});
    indexes.push_back(i);
  }
  std::size_t next = 0;
  const auto take_offered_before = [&](std::size_t limit) -> Status {
    for (; next < limit; ++next) RETURN_IF_ERROR(take(next, values_.at(chunks[next].key)));
    return OkStatus();
  };
  RETURN_IF_ERROR(BackupSide::ReadValues(packed, [&](std::size_t i, StatusOr<SharedBytes> value) {
    RETURN_IF_ERROR(take_offered_before(indexes[i]));
    return take(next++, std::move(value));
  }));
  return take_offered_before(chunks.size());
}

}  // namespace carillon::backup
