#include "feed/services/cluster/refill_target.h"

#include <algorithm>
#include <utility>

#include "base/chunk/chunk_codec.h"
#include "base/model/event_origin.h"
#include "base/time/backoff.h"
#include "feed/services/cluster/send_refill.h"
#include "feed/services/copy/repeat_commits.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxRefusedChunks = 100'000;
constexpr std::size_t kMaxRemovedDictionaries = 1000;

}  // namespace

RefillTarget::RefillTarget(Environment* environment, Client* client, Catalog* catalog,
                           RefillRequest request, WrittenAt written_at, std::string label)
    : ClusterSide(environment, client, request.bucket, catalog, std::move(label)),
      refill_calls_(catalog),
      request_(std::move(request)),
      written_at_(std::move(written_at)) {}

// The dictionary went because no readable chunk needed it any more.
bool RefillTarget::TakeRemovedDictionary(const ChunkKey& chunk, const Bytes& bytes) {
  const auto dictionary = Dictionary::Load(bytes);
  if (!dictionary.ok() || !edges() || chunk.epoch >= edges()->whole) return false;
  if (removed_dictionaries_.size() >= kMaxRemovedDictionaries) removed_dictionaries_.clear();
  removed_dictionaries_[DictionaryKeyOf(chunk, bucket(), (*dictionary)->id())] = *dictionary;
  return true;
}

std::vector<ChunkKey> RefillTarget::FindRefused(const ChunkKey& chunk) const {
  std::vector<ChunkKey> found;
  for (auto one = refused_.lower_bound({.epoch = chunk.epoch});
       one != refused_.end() && one->first.epoch == chunk.epoch; ++one) {
    const ChunkKey& key = one->first;
    if (key == chunk || IsRemainderOf(key, chunk) || IsRemainderOf(chunk, key)) {
      found.push_back(key);
    }
  }
  return found;
}

StatusOr<std::optional<OldChunk>> RefillTarget::ToRefill(const ChunkInfo& chunk,
                                                         const SharedBytes& value) {
  if (!edges()) RETURN_IF_ERROR(GetBucket().status());
  const auto removed = removed_dictionaries_.find(
      DictionaryKeyOf(chunk.key, bucket(), DictionaryIdOf(value.view())));
  const bool lacks_dictionary = removed != removed_dictionaries_.end();
  const bool may_be_lost =
      edges()->MayHaveForgottenAt(chunk.key.epoch) || !FindRefused(chunk.key).empty();
  const std::optional<std::uint64_t> written_at =
      written_at_ ? written_at_(chunk.key) : std::optional<std::uint64_t>(0);
  if (!written_at || !(may_be_lost || lacks_dictionary)) return std::optional<OldChunk>();
  OldChunk old{.info = chunk, .value = value, .written_at = *written_at};
  if (lacks_dictionary) {
    ASSIGN_OR_RETURN(const Bytes events, DecodeChunkValue(value.view(), removed->second.get()));
    old.value = SharedBytes(EncodeChunkValue(events));
  }
  return std::optional(std::move(old));
}

void RefillTarget::StartPut(const ChunkInfo& chunk, SharedBytes value) {
  if (puts_.empty()) refilled_.clear();
  StatusOr<std::optional<OldChunk>> old = ToRefill(chunk, value);
  if (old.ok() && !*old) {
    puts_.emplace_back();
    return ClusterSide::StartPut(chunk, std::move(value));
  }
  puts_.emplace_back(old.status());
  if (!old.ok()) return;
  waiting_bytes_ += (*old)->value.size();
  waiting_.push_back(**std::move(old));
  waiting_puts_.push_back(puts_.size() - 1);
  if (waiting_.size() >= kMaxRefillChunks || waiting_bytes_ >= kMaxRefillBytes) SendWaiting();
}

// After an outage, the rest of the batch fails without waiting for it again.
void RefillTarget::SendWaiting() {
  const std::vector<OldChunk> chunks = std::exchange(waiting_, {});
  const std::vector<std::size_t> puts = std::exchange(waiting_puts_, {});
  waiting_bytes_ = 0;
  const std::vector<StatusOr<Refilled>> results =
      refill_outage_.ok() ? SendRefill(environment(), refill_calls_, request_, chunks)
                          : std::vector<StatusOr<Refilled>>(chunks.size(), refill_outage_);
  for (std::size_t i = 0; i < chunks.size(); ++i) {
    puts_[puts[i]] = Labelled(results[i].status());
    if (IsAway(results[i].status())) refill_outage_ = results[i].status();
    if (!results[i].ok()) continue;
    refilled_.insert(chunks[i].info.key);
    deleted_events_ += results[i]->deleted_events;
    for (const ChunkKey& key : FindRefused(chunks[i].info.key)) refused_.erase(key);
  }
}

std::vector<Status> RefillTarget::FinishPuts() {
  SendWaiting();
  refill_outage_ = OkStatus();
  const std::vector<Status> sent = ClusterSide::FinishPuts();
  auto next = sent.begin();
  std::vector<Status> results;
  for (const std::optional<Status>& put : std::exchange(puts_, {})) {
    results.push_back(put ? *put : *next++);
  }
  return results;
}

// RepeatCommits ends with a commit of each lost chunk by itself.
void RefillTarget::NoteCommit(const Commit& commit, const Status& result) {
  if (result.ok() && !refused_.empty()) {
    for (const ChunkInfo& line : commit.chunks) refused_.erase(RemovedBy(line.key));
  }
  if (!SaysNotStored(result) || refused_.size() >= kMaxRefusedChunks) return;
  const auto adds = [](const ChunkInfo& line) { return !IsRemoval(line.key); };
  if (std::ranges::count_if(commit.chunks, adds) != 1) return;
  const ChunkInfo& chunk = *std::ranges::find_if(commit.chunks, adds);
  refused_[chunk.key] = chunk;
}

std::vector<Status> RefillTarget::CommitAll(const std::vector<Commit>& commits) {
  std::vector<Commit> sent;
  std::vector<std::size_t> origins;  // of `sent` in `commits`
  for (std::size_t i = 0; i < commits.size(); ++i) {
    Commit rest = commits[i];
    std::erase_if(rest.chunks, [&](const ChunkInfo& line) { return refilled_.contains(line.key); });
    if (rest.chunks.empty() && !rest.seal) continue;
    sent.push_back(std::move(rest));
    origins.push_back(i);
  }
  const std::vector<Status> answers = ClusterSide::CommitAll(sent);
  std::vector<Status> results(commits.size());
  for (std::size_t i = 0; i < sent.size(); ++i) {
    NoteCommit(sent[i], answers[i]);
    results[origins[i]] = answers[i];
  }
  if (std::ranges::all_of(results, &Status::ok)) refilled_.clear();
  return results;
}

}  // namespace carillon
