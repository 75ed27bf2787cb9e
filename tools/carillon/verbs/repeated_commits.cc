#include "tools/carillon/verbs/repeated_commits.h"

#include <set>

#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "base/model/removed_chunk.h"
#include "base/text/units.h"
#include "client/write/dictionary_store.h"
#include "feed/services/cluster/cluster_side.h"
#include "feed/services/copy/difference.h"
#include "feed/services/copy/repeat_commits.h"
#include "feed/services/copy/replacement.h"

namespace carillon {

Status RepeatedCommits::Add(const ChunkInfo& chunk, const std::vector<std::uint64_t>& removed,
                            ByteSpan events) {
  constexpr std::size_t kMaxRepeatedLines = 10'000;
  lines_.emplace(chunk.key, chunk);
  events_.emplace(chunk.key, events);
  event_bytes_ += events.size();
  for (const std::uint64_t number : removed) {
    ChunkKey key = chunk.key;
    key.number = number;
    lines_.emplace(RemovalOf(key), RemovalLine(key));
  }
  return lines_.size() < kMaxRepeatedLines && event_bytes_ < kMaxLineBytes ? OkStatus() : Flush();
}

Status RepeatedCommits::Flush() {
  std::vector<SideSecond> seconds;
  const std::map<ChunkKey, ChunkInfo> lines = std::exchange(lines_, {});
  const std::map<ChunkKey, Bytes> events = std::exchange(events_, {});
  event_bytes_ = 0;
  dictionaries_.clear();
  for (const auto& [key, line] : lines) {
    if (seconds.empty() || seconds.back().epoch != key.epoch || seconds.back().dc != key.dc) {
      seconds.push_back({.epoch = key.epoch, .dc = key.dc});
    }
    if (IsRemoval(key)) {
      seconds.back().removed.push_back(RemovedBy(key));
    } else {
      seconds.back().chunks.push_back(line);
    }
  }
  ClusterSide target(SystemEnvironment(), client_, bucket_);
  ASSIGN_OR_RETURN(const std::set<ChunkKey> lost, RepeatCommits(seconds, &target));
  std::vector<Refill> refills;
  for (const ChunkKey& key : lost) {
    if (events.at(key).empty()) {
      return DataLoss("chunk {} was lost during the load: run it again", ToString(key));
    }
    ASSIGN_OR_RETURN(Refill refill, RefillOf(lines.at(key), events.at(key)));
    lost_events_ += refill.chunk.events;
    refills.push_back(std::move(refill));
  }
  return PutBack(std::move(refills), &target);
}

// Only active dictionaries are tried, because a node may remove a retired one at any moment.
StatusOr<RepeatedCommits::Refill> RepeatedCommits::RefillOf(const ChunkInfo& lost,
                                                            ByteSpan events) {
  Replacement plain = ReplacementOf(lost, events);
  if (HasSameBytes(plain.chunk, lost)) return Refill{lost, std::move(plain.value), {lost}};
  const ChunkKey place = DictionaryKeyOf(lost.key, bucket_, 0);
  if (!dictionaries_.contains(place)) {
    ASSIGN_OR_RETURN(dictionaries_[place], FindDictionaries(client_, place));
  }
  for (const auto& dictionary : dictionaries_[place]) {
    Bytes value = EncodeChunkValue(events, dictionary.get());
    if (value.size() == lost.value_bytes && Crc32c(value) == lost.value_crc) {
      return Refill{lost, std::move(value), {lost}};
    }
  }
  return Refill{plain.chunk, std::move(plain.value), std::move(plain.lines)};
}

Status RepeatedCommits::PutBack(std::vector<Refill> refills, CopySide* target) {
  for (Refill& one : refills) target->StartPut(one.chunk, SharedBytes(std::move(one.value)));
  std::vector<Status> results = target->FinishPuts();
  std::vector<Commit> commits;
  std::vector<std::size_t> stored;  // for each commit, the index of its refill
  for (std::size_t i = 0; i < refills.size(); ++i) {
    if (!results[i].ok()) continue;
    const ChunkKey& key = refills[i].chunk.key;
    commits.push_back({bucket_, key.epoch, key.dc, std::move(refills[i].lines)});
    stored.push_back(i);
  }
  const std::vector<Status> committed = target->CommitAll(commits);
  for (std::size_t i = 0; i < stored.size(); ++i) results[stored[i]] = committed[i];
  Status failure;
  for (std::size_t i = 0; i < refills.size(); ++i) {
    if (results[i].ok()) {
      refilled_.Add(refills[i].chunk);
    } else if (results[i].code() != StatusCode::kOutOfRange) {  // it has not expired meanwhile
      failure.Update(Annotate(results[i], fmt::format("cannot put back the lost chunk {}",
                                                      ToString(refills[i].chunk.key))));
    }
  }
  return failure;
}

StatusOr<bool> RepeatedCommits::ReplaceIfLost(const ChunkKey& remainder, ByteSpan events) {
  const Status read = client_->GetChunk(bucket_, remainder).status();
  const bool is_missing = read.code() == StatusCode::kNotFound && !SaysRemoved(read);
  if (!is_missing && read.code() != StatusCode::kDataLoss) return false;
  Replacement whole = ReplacementOf({.key = remainder, .raw_bytes = events.size()}, events);
  ClusterSide target(SystemEnvironment(), client_, bucket_);
  RETURN_IF_ERROR(
      PutBack({{whole.chunk, std::move(whole.value), std::move(whole.lines)}}, &target));
  return true;
}

std::vector<std::string> RepeatedCommits::DescribeRefill() const {
  if (refilled_.chunks == 0) return {};
  ClusterSide target(SystemEnvironment(), client_, bucket_);
  std::vector<std::string> sentences = DescribeRemainingLoss(&target, refilled_.seconds, {}, {});
  sentences.insert(sentences.begin(),
                   fmt::format("put back {} in {}", Counted(refilled_.events, "event"),
                               Counted(refilled_.chunks, "lost chunk")));
  return sentences;
}

}  // namespace carillon
