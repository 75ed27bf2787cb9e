#include "client/read/client_bucket_store.h"

#include "base/checksum.h"

namespace carillon {
namespace {

class ClientValues final : public ValueStream {
 public:
  ClientValues(Client* client, std::string bucket, std::vector<ChunkInfo> chunks)
      : client_(client), bucket_(std::move(bucket)), chunks_(std::move(chunks)) {}

  StatusOr<SharedBytes> Next() override {
    const ChunkInfo& chunk = chunks_[next_++];
    ASSIGN_OR_RETURN(Bytes value, client_->GetChunk(bucket_, chunk.key));
    if (chunk.value_bytes != 0 && Crc32c(value) != chunk.value_crc) {
      ASSIGN_OR_RETURN(value, ReadListedChunk(client_, bucket_, chunk));
    }
    return SharedBytes(std::move(value));
  }

 private:
  Client* const client_;
  const std::string bucket_;
  const std::vector<ChunkInfo> chunks_;
  std::size_t next_ = 0;
};

}  // namespace

StatusOr<Bytes> ReadListedChunk(Client* client, const std::string& bucket, const ChunkInfo& chunk) {
  StatusOr<Bytes> value = Internal("no answer");
  RETURN_IF_ERROR(client->ReadChunks(bucket, {chunk}, [&value](std::size_t, StatusOr<Bytes> found) {
    value = std::move(found);
    return true;
  }));
  return value;
}

StatusOr<std::map<Epoch, Bytes>> ClientBucketStore::ListTokens(const std::string& bucket,
                                                               EpochRange range) {
  std::map<Epoch, Bytes> tokens;
  while (range.first < range.limit) {
    ASSIGN_OR_RETURN(HoursPage page, RefusePartial(client_->ListHours(bucket, range)));
    tokens.merge(page.tokens);
    range.first = page.next_from.value_or(range.limit);
  }
  return tokens;
}

std::unique_ptr<ValueStream> ClientBucketStore::GetChunks(const std::string& bucket,
                                                          const std::vector<ChunkInfo>& chunks) {
  return std::make_unique<ClientValues>(client_, bucket, chunks);
}

StatusOr<SecondsAnswer> ClientBucketStore::ListPage(const std::string& bucket,
                                                    const EpochRange& range,
                                                    const ListFilter& filter) {
  const ListQuery query{.bucket = bucket,
                        .range = range,
                        .filter = {.dc = filter.dc,
                                   .cell = filter.cell,
                                   .type = filter.type,
                                   .subtype = filter.subtype},
                        .max_chunks = filter.max_chunks,
                        .allow_partial = filter.allow_partial,
                        .separate_lost = filter.lost != LostChunks::kListed,
                        .handles_partial = true,
                        .wait_seconds = static_cast<std::uint32_t>(filter.wait_seconds)};
  ASSIGN_OR_RETURN(SecondsPage page, client_->ListSeconds(query));
  // A faulty node must not keep its caller in a loop.
  if (page.next_from && *page.next_from <= range.first) page.next_from.reset();
  return SecondsAnswer{.seconds = std::move(page.seconds),
                       .next_from = page.next_from,
                       .watermarks = std::move(page.watermarks),
                       .partial = page.partial,
                       .removed = std::move(page.removed),
                       .idle_dcs = std::move(page.idle_dcs),
                       .removed_crcs = std::move(page.removed_crcs),
                       .lost = std::move(page.lost),
                       .without = std::move(page.without),
                       .waited_to = page.waited_to};
}

}  // namespace carillon
