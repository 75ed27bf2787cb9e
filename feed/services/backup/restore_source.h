#pragma once

#include <map>
#include <memory>
#include <vector>

#include "base/chunk/dictionary.h"
#include "feed/services/backup/backup_side.h"

namespace carillon::backup {

// A bucket of a backup as the source of a restore, which reads one hour at a time (Open). It can
// present a saved chunk of that hour under another key, to undo the chunk's deletion, or compressed
// again without its dictionary. Threads: one caller at a time.
class RestoreSource final : public BackupSide {
 public:
  // `repository` outlives it.
  RestoreSource(Repository* repository, BucketLife bucket)
      : BackupSide(repository, nullptr, std::move(bucket)) {}

  // Presents the saved chunk `saved` under the new key `key`: ReadValues then returns its bytes for
  // that key. Returns the chunk's manifest entry with the new key.
  ChunkInfo Offer(const ChunkInfo& saved, const ChunkKey& key);
  // Presents the saved chunk `saved` under the key `key`, with new bytes: ReadValues then returns
  // `events`, compressed without a dictionary. Returns the chunk's new manifest entry.
  ChunkInfo OfferEvents(const ChunkInfo& saved, const ChunkKey& key, ByteSpan events);
  void ForgetOffers();

  // Reads and decodes saved chunks. The error of a single chunk goes to `take`.
  using TakeEvents = std::function<Status(std::size_t, StatusOr<Bytes>)>;
  Status ReadEvents(const std::vector<ChunkInfo>& chunks, const TakeEvents& take);

  Status ReadValues(const std::vector<ChunkInfo>& chunks, const TakeValue& take) override;

 private:
  StatusOr<Bytes> Decode(const ChunkKey& key, ByteSpan value);

  std::map<ChunkKey, ChunkKey> saved_keys_;  // by offered key
  std::map<ChunkKey, SharedBytes> values_;   // likewise
  std::map<ChunkKey, std::shared_ptr<const Dictionary>> dictionaries_;
};

}  // namespace carillon::backup
