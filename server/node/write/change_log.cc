#include "server/node/write/change_log.h"

#include <algorithm>
#include <utility>

namespace carillon {

void ChangeLog::Begin(OperationId write, const CommitWrite& lines) {
  Write begun{.bucket = lines.commit.bucket, .epoch = lines.commit.epoch, .added = {}};
  for (const ChunkInfo& chunk : lines.commit.chunks) {
    if (!lines.merges && !IsRemoval(chunk.key)) begun.added.push_back(ChunkKeyHash(chunk.key));
  }
  under_way_.emplace(write, std::move(begun));
}

void ChangeLog::End(const WriteDone& write) {
  const auto found = under_way_.extract(write.operation);
  if (found.empty()) return;
  Write& ended = found.mapped();
  const std::uint64_t first_added = added_.end();
  if (write.status.ok() && !write.already_stored) {
    for (const std::uint64_t hash : ended.added) added_.Append(hash);
  }
  if (ended_.end() >= kMaxEntries) {
    const auto evicted = ended_[ended_.first()].bucket;
    if (--evicted->second == 0) buckets_.erase(evicted);
  }
  const auto bucket = buckets_.try_emplace(std::move(ended.bucket)).first;
  ++bucket->second;
  ended_.Append({.bucket = bucket, .epoch = ended.epoch, .first_added = first_added});
}

ChangesReply ChangeLog::Read(const ReplicaChanges& request, std::uint64_t boot) const {
  const std::uint64_t first = ended_.first();
  const std::uint64_t end = ended_.end();
  const LogPosition& since = request.since;
  ChangesReply reply{
      .position = {.boot = boot, .sequence = end},
      .has_gap = since.boot != boot || since.sequence < first || since.sequence > end,
      .changed = {}};
  const auto add = [&](const std::string& bucket, Epoch epoch) {
    if (!request.bucket.empty() && bucket != request.bucket) return;
    reply.changed[bucket].Add(EpochsFrom(epoch.value(), epoch.value() + 1));
  };
  // Whoever has no position begins now. For anybody else, all after the gap is news.
  std::uint64_t at = since.boot == boot ? std::clamp(since.sequence, first, end) : first;
  if (reply.has_gap && since == LogPosition()) at = end;
  for (; at < end; ++at) {
    const Entry& entry = ended_[at];
    add(entry.bucket->first, entry.epoch);
    if (entry.first_added < added_.first()) {
      if (!request.bucket.empty()) reply.has_gap = true;
    } else if (entry.bucket->first == request.bucket) {
      const std::uint64_t end_added = at + 1 < end ? ended_[at + 1].first_added : added_.end();
      for (std::uint64_t hash = entry.first_added; hash < end_added; ++hash) {
        reply.added[entry.epoch].insert(added_[hash]);
      }
    }
  }
  for (const auto& [operation, write] : under_way_) add(write.bucket, write.epoch);
  return reply;
}

}  // namespace carillon
