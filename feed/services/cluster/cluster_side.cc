#include "feed/services/cluster/cluster_side.h"

#include <algorithm>
#include <tuple>

#include "base/model/epoch_set.h"
#include "base/model/second_digest.h"
#include "base/time/backoff.h"
#include "client/admin/catalog.h"
#include "client/write/dictionary_store.h"

namespace carillon {
namespace {

// A node leaves out a second that has only lost chunks.
void AddLostChunks(std::vector<ChunkInfo> lost, std::vector<SideSecond>* seconds) {
  const auto place = [](const auto& one) { return std::tie(one.epoch, one.dc); };
  for (ChunkInfo& chunk : lost) {
    auto second = std::ranges::lower_bound(*seconds, place(chunk.key), {}, place);
    if (second == seconds->end() || place(*second) != place(chunk.key)) {
      second = seconds->insert(
          second, {.epoch = chunk.key.epoch, .dc = chunk.key.dc, .digest = DigestOfListed({}, {})});
    }
    second->lost.insert(chunk.key);
    second->chunks.push_back(std::move(chunk));
  }
}

}  // namespace

Status ClusterSide::Labelled(const Status& status) const {
  return label_.empty() ? status : Annotate(status, label_);
}

StatusOr<BucketProperties> ClusterSide::GetProperties() {
  ASSIGN_OR_RETURN(NamedBucket found, GetBucket());
  return std::move(found.properties);
}

StatusOr<NamedBucket> ClusterSide::GetBucket() {
  ASSIGN_OR_RETURN(const std::optional<NamedBucket> found, Labelled(client_->FindBucket(bucket_)));
  if (found) {
    const std::uint64_t quota = found->properties.quota_bytes_per_second;
    if (quota != quota_.bytes_per_second()) quota_ = Bandwidth(quota);
    edges_ = found->edges.value_or(BucketEdges());
    return *found;
  }
  // The list leaves out the buckets on which the user has no right. Another call names the right.
  const Status refusal = client_->ListHours(bucket_, EpochsFrom(0, 1)).status();
  return Labelled(refusal.ok() ? Unavailable("bucket '{}' is being created", bucket_) : refusal);
}

StatusOr<SideHours> ClusterSide::ListHours(const EpochRange& range) {
  ASSIGN_OR_RETURN(auto tokens, Labelled(store_.ListTokens(bucket_, range)));
  SideHours hours;
  for (auto& [hour, token] : tokens) hours.tokens[hour.value() / kHourSeconds] = std::move(token);
  return hours;
}

StatusOr<SidePage> ClusterSide::List(const EpochRange& range, const CopyFilter& filter,
                                     Detail detail, bool separate_lost) {
  const ListQuery query{.bucket = bucket_,
                        .range = range,
                        .filter = {.dc = filter.dc, .type = filter.type},
                        .omit_chunks = detail == Detail::kDigests,
                        .separate_lost = separate_lost};
  ASSIGN_OR_RETURN(SecondsPage listed, Labelled(store_.List(query)));
  SidePage page{.next_from = listed.next_from,
                .watermarks = {listed.watermarks.begin(), listed.watermarks.end()},
                .idle_dcs = std::move(listed.idle_dcs)};
  auto removed = listed.removed.begin();
  for (std::size_t i = 0; i < listed.seconds.size(); ++i) {
    Second& second = listed.seconds[i];
    SideSecond one{.epoch = second.epoch, .dc = second.dc, .chunks = std::move(second.chunks)};
    for (; removed != listed.removed.end() && IsOfSecond(*removed, second); ++removed) {
      one.removed_crcs.insert(listed.removed_crcs.extract(*removed));
      one.removed.push_back(std::move(*removed));
    }
    one.digest = query.omit_chunks ? listed.digests[i] : DigestOfListed(one.chunks, one.removed);
    page.seconds.push_back(std::move(one));
  }
  AddLostChunks(std::move(listed.lost), &page.seconds);
  return page;
}

Status ClusterSide::ReadValues(const std::vector<ChunkInfo>& chunks, const TakeValue& take) {
  Status taken;
  const Status read =
      client_->ReadChunks(bucket_, chunks, [&](std::size_t i, StatusOr<Bytes> value) {
        taken = value.ok() ? take(i, SharedBytes(*std::move(value)))
                           : take(i, Labelled(value.status()));
        return taken.ok();
      });
  return taken.ok() ? Labelled(read) : taken;
}

StatusOr<Bytes> ClusterSide::ReadDictionary(const ChunkKey& key) {
  return Labelled(client_->GetChunk(kDictionaryBucket, key));
}

StatusOr<std::uint64_t> ClusterSide::GetRemovalTime() {
  ASSIGN_OR_RETURN(const auto removal, Labelled(catalog_->GetBucketRemoval(bucket_)));
  return removal.removed_at();
}

StatusOr<Epoch> ClusterSide::GetFirstShown() {
  ASSIGN_OR_RETURN(const NamedBucket found, GetBucket());
  return found.edges ? found.edges->shown : Epoch();
}

StatusOr<BucketChanges> ClusterSide::ListChanges(const std::string& cursor) {
  return Labelled(client_->ListChanges(bucket_, cursor));
}

StatusOr<std::set<ChunkKey>> ClusterSide::ListDictionaries() {
  std::set<ChunkKey> keys;
  const auto page = store_.ListSeconds(kDictionaryBucket, kDictionarySecond, {.subtype = bucket_});
  if (page.status().code() == StatusCode::kNotFound) return keys;  // no such bucket yet
  RETURN_IF_ERROR(Labelled(page.status()));
  for (const StoredDictionary& one : DictionariesOf(page->seconds)) keys.insert(one.chunk.key);
  return keys;
}

Status ClusterSide::StoreDictionary(const ChunkKey& key, const Bytes& bytes) {
  return Labelled(carillon::StoreDictionary(client_, key, bytes));
}

std::function<void(Status)> ClusterSide::Admit(std::size_t bytes, std::size_t max_requests) {
  std::unique_lock lock(mutex_);
  answered_.wait(lock, [&] {
    return requests_under_way_ == 0 ||
           (requests_under_way_ < max_requests && bytes_under_way_ + bytes <= kMaxBytesUnderWay);
  });
  results_.push_back(outage_);
  if (!outage_.ok()) return nullptr;
  ++requests_under_way_;
  bytes_under_way_ += bytes;
  return [this, bytes, index = results_.size() - 1](const Status& status) {
    const std::lock_guard done(mutex_);
    results_[index] = Labelled(status);
    if (outage_.ok() && IsAway(status)) outage_ = results_[index];
    --requests_under_way_;
    bytes_under_way_ -= bytes;
    answered_.notify_one();
  };
}

std::vector<Status> ClusterSide::Drain() {
  std::unique_lock lock(mutex_);
  answered_.wait(lock, [&] { return requests_under_way_ == 0; });
  outage_ = OkStatus();
  return std::exchange(results_, {});
}

void ClusterSide::StartPut(const ChunkInfo& chunk, SharedBytes value) {
  auto done = Admit(value.size(), kMaxPutsUnderWay);
  if (!done) return;
  // A put that the quota refuses until its timeout would have its value read again.
  if (const Instant now = environment_->Now(); now < quota_.free_at()) {
    environment_->Sleep(quota_.free_at() - now);
  }
  quota_.Use(value.size(), environment_->Now());
  client_->PutChunkAsync(
      bucket_, chunk.key, std::move(value),
      [done = std::move(done)](const StatusOr<PutReply>& reply) { done(reply.status()); });
}

std::vector<Status> ClusterSide::CommitAll(const std::vector<Commit>& commits) {
  for (const Commit& commit : commits) {
    if (auto done = Admit(0, kMaxCommitsUnderWay)) client_->CommitSecondAsync(commit, done);
  }
  return Drain();
}

}  // namespace carillon
