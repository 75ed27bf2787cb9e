#include "server/local/node_calls.h"

#include <algorithm>
#include <future>
#include <iterator>

#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "base/second_digest.h"
#include "server/local/chunk_values.h"
#include "server/shell/node_loop.h"

namespace carillon {
namespace {

template <typename Input>
Answer AskAndWait(NodeLoop* node, Input input) {
  std::promise<Answer> promise;
  const RequestId request = node->NewRequest();
  input.request = request;
  node->Ask(request, std::move(input),
            [&promise](Answer answer) { promise.set_value(std::move(answer)); });
  return promise.get_future().get();
}

}  // namespace

StatusOr<SecondsAnswer> ListSeconds(NodeLoop* node, const std::string& bucket,
                                    const EpochRange& range, bool allow_partial,
                                    const std::string& dc) {
  Answer answer = AskAndWait(node, ListSecondsInput{.request = {},
                                                    .bucket = bucket,
                                                    .range = range,
                                                    .filter = {.dc = dc},
                                                    .max_chunks = 0,
                                                    .allow_partial = allow_partial});
  RETURN_IF_ERROR(answer.status);
  return std::get<SecondsAnswer>(std::move(answer.value));
}

Status PutChunk(NodeLoop* node, const std::string& bucket, const ChunkKey& key, Bytes value) {
  PutChunkInput input;
  input.bucket = bucket;
  input.key = ToString(key);
  input.value_crc = Crc32c(value);
  input.computed_crc = input.value_crc;
  input.value = Rope(std::move(value));
  return AskAndWait(node, std::move(input)).status;
}

Status CommitSecond(NodeLoop* node, Commit commit) {
  return AskAndWait(node, CommitInput{.request = {}, .route = {}, .commit = std::move(commit)})
      .status;
}

Status RemoveChunks(NodeLoop* node, const std::string& bucket, const std::vector<ChunkKey>& keys) {
  if (keys.empty()) return OkStatus();
  Commit commit{.bucket = bucket, .epoch = keys[0].epoch, .dc = keys[0].dc};
  for (const ChunkKey& key : keys) commit.chunks.push_back(RemovalLine(key));
  return CommitSecond(node, std::move(commit));
}

StatusOr<std::vector<StoredLine>> ReadLines(NodeLoop* node, const std::string& bucket,
                                            const EpochRange& range, std::string_view type,
                                            std::string_view subtype) {
  std::vector<StoredLine> lines;
  if (node->state()->FindBucket(bucket) == nullptr) return lines;
  std::vector<ChunkInfo> chunks;
  for (std::optional<Epoch> from = range.first; from && *from < range.limit;) {
    ASSIGN_OR_RETURN(const SecondsAnswer page,
                     ListSeconds(node, bucket, {.first = *from, .limit = range.limit}));
    for (const Second& second : page.seconds) {
      std::copy_if(second.chunks.begin(), second.chunks.end(), std::back_inserter(chunks),
                   [&](const ChunkInfo& chunk) {
                     return (type.empty() || chunk.key.type == type) &&
                            (subtype.empty() || chunk.key.subtype == subtype);
                   });
    }
    from = page.next_from;
  }
  ChunkValues values(node, bucket, chunks);
  for (ChunkInfo& chunk : chunks) {
    ASSIGN_OR_RETURN(const SharedBytes value, values.Next());
    ASSIGN_OR_RETURN(Bytes line, DecodeChunkValue(value.view()));
    lines.push_back({std::move(chunk.key), std::move(line)});
  }
  return lines;
}

Status StoreLine(NodeLoop* node, const std::string& bucket, const ChunkKey& key, ByteSpan lines,
                 const std::vector<ChunkKey>& replaced) {
  Bytes value = EncodeChunkValue(lines);
  const ChunkInfo info{.key = key,
                       .events = ForEachEvent(lines, [](std::string_view) { return true; }),
                       .raw_bytes = lines.size(),
                       .value_bytes = static_cast<std::uint32_t>(value.size()),
                       .value_crc = Crc32c(value)};
  RETURN_IF_ERROR(PutChunk(node, bucket, key, std::move(value)));
  Commit commit{.bucket = bucket, .epoch = key.epoch, .dc = key.dc, .chunks = {info}};
  for (const ChunkKey& old : replaced) commit.chunks.push_back(RemovalLine(old));
  return CommitSecond(node, std::move(commit));
}

StatusOr<ChunkKey> VersionedDocument::Store(ChunkKey key, ByteSpan lines,
                                            const std::vector<ChunkKey>& stored) {
  key.number = 0;
  const ChunkKey name = key;
  std::vector<ChunkKey> replaced = stored;
  key.number = stored.empty() ? 1 : stored.back().number + 1;
  // A node that died, or is slow, has put this one without committing it: it never will.
  if (const auto taken = taken_.find(name); taken != taken_.end() && taken->second >= key.number) {
    key.number = taken->second;
    replaced.push_back(key);
    ++key.number;
  }
  const Status status = StoreLine(node_, bucket_, key, lines, replaced);
  const StatusCode code = status.code();
  if (code == StatusCode::kAlreadyExists || code == StatusCode::kNotFound ||
      code == StatusCode::kFailedPrecondition) {
    taken_[name] = key.number;
    return Aborted("another node has written {}", ToString(key));
  }
  RETURN_IF_ERROR(status);
  taken_.erase(name);
  return key;
}

StatusOr<DefinitionCache::Lines> DefinitionCache::Read(Duration max_age) {
  constexpr EpochRange kFirstSecond{.first = Epoch(0), .limit = Epoch(1)};
  const std::lock_guard lock(mutex_);
  const Instant now = SystemClock().Now();
  if (lines_ != nullptr && now - listed_at_ < max_age) return lines_;
  std::uint64_t revision = 0;
  if (node_->state()->FindBucket(bucket_) != nullptr) {
    ASSIGN_OR_RETURN(const SecondsAnswer page,
                     ListSeconds(node_, bucket_, kFirstSecond, false, "1"));
    for (const Second& second : page.seconds) revision = DigestWith(revision, second);
  }
  if (lines_ == nullptr || revision != revision_) {
    ASSIGN_OR_RETURN(std::vector<StoredLine> lines, ReadLines(node_, bucket_, kFirstSecond, {}));
    lines_ = std::make_shared<const std::vector<StoredLine>>(std::move(lines));
    revision_ = revision;
  }
  listed_at_ = now;
  return lines_;
}

sql::Views ViewsOf(const std::vector<StoredLine>& lines) {
  sql::Views views;
  for (const StoredLine& one : lines) {
    if (one.key.type != kViewType) continue;
    auto view = sql::DecodeView(one.line);  // one that is unreadable hinders no other
    if (view.ok()) views.insert_or_assign(std::move(view->first), std::move(view->second));
  }
  return views;
}

StatusOr<sql::Views> ReadViews(DefinitionCache* lines, Duration max_age) {
  ASSIGN_OR_RETURN(const DefinitionCache::Lines all, lines->Read(max_age));
  return ViewsOf(*all);
}

}  // namespace carillon
