#include "server/local/chunk_values.h"

#include "base/chunk/chunk_codec.h"
#include "server/shell/node_loop.h"

namespace carillon {

// Shared with the node, which may hold on to it for a moment longer than the reader lives.
class ChunkValues::Inbox final : public StreamReceiver {
 public:
  void OnItem(StreamItem item) override {
    const std::lock_guard lock(mutex_);
    items_.push_back(std::move(item));
    wake_.notify_one();
  }
  void OnEnd(Status status) override {
    const std::lock_guard lock(mutex_);
    end_ = status.ok() ? Internal("the node's response contains no chunk") : std::move(status);
    wake_.notify_one();
  }
  StatusOr<SharedBytes> Next() {
    std::unique_lock lock(mutex_);
    wake_.wait(lock, [this] { return !items_.empty() || end_.has_value(); });
    if (items_.empty()) return *end_;
    StreamItem item = std::move(items_.front());
    items_.pop_front();
    if (!item.status.ok()) return item.status;
    return std::move(item.value);
  }

 private:
  std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<StreamItem> items_;
  std::optional<Status> end_;
};

ChunkValues::ChunkValues(NodeLoop* node, const std::string& bucket,
                         const std::vector<ChunkInfo>& chunks)
    : node_(node), request_(node->NewRequest()), inbox_(std::make_shared<Inbox>()) {
  GetChunksInput input{.request = request_, .bucket = bucket, .keys = {}, .credit = kWindow};
  for (const ChunkInfo& chunk : chunks) {
    input.keys.push_back(ToString(chunk.key));
    if (chunk.value_bytes > 0) input.listed_crcs.push_back(chunk.value_crc);
  }
  node_->Open(request_, std::move(input), inbox_);
}

ChunkValues::~ChunkValues() {
  node_->Cancel(request_);
}

StatusOr<SharedBytes> ChunkValues::Next() {
  StatusOr<SharedBytes> value = inbox_->Next();
  node_->AddCredit(request_, 1);
  return value;
}

StatusOr<Bytes> ChunkOpener::Open(const std::string& bucket, const ChunkKey& key, ByteSpan value) {
  const std::uint32_t id = DictionaryIdOf(value);
  if (id == 0) return DecodeChunkValue(value);
  const ChunkKey place = DictionaryKeyOf(key, bucket, id);
  std::shared_ptr<const Dictionary> dictionary = dictionaries_.Find(place);
  if (dictionary == nullptr) {
    ChunkValues values(node_, kDictionaryBucket, std::vector{ChunkInfo{.key = place}});
    const StatusOr<SharedBytes> fetched = values.Next();
    ASSIGN_OR_RETURN(
        dictionary, dictionaries_.Keep(place, fetched.ok() ? StatusOr<Bytes>(Bytes(fetched->view()))
                                                           : StatusOr<Bytes>(fetched.status())));
  }
  return DecodeChunkValue(value, dictionary.get());
}

}  // namespace carillon
