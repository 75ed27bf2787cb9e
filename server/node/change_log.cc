#include "server/node/change_log.h"

#include <utility>

namespace carillon {

void ChangeLog::Begin(OperationId write, const std::string& bucket, Epoch epoch) {
  under_way_.emplace(write, Entry{.bucket = bucket, .epoch = epoch});
}

void ChangeLog::End(OperationId write) {
  auto found = under_way_.extract(write);
  if (found.empty()) return;
  ended_.push_back(std::move(found.mapped()));
  if (ended_.size() <= kMaxEntries) return;
  ended_.pop_front();
  ++first_;
}

ChangesReply ChangeLog::Read(const ReplicaChanges& request, std::uint64_t boot) const {
  const std::uint64_t end = first_ + ended_.size();
  const LogPosition& since = request.since;
  ChangesReply reply{
      .position = {.boot = boot, .sequence = end},
      .has_gap = since.boot != boot || since.sequence < first_ || since.sequence > end,
      .changed = {}};
  const auto add = [&](const Entry& entry) {
    if (!request.bucket.empty() && entry.bucket != request.bucket) return;
    reply.changed[entry.bucket].Add(EpochsFrom(entry.epoch.value(), entry.epoch.value() + 1));
  };
  for (std::uint64_t at = reply.has_gap ? end : since.sequence; at < end; ++at) {
    add(ended_[at - first_]);
  }
  for (const auto& [write, entry] : under_way_) add(entry);
  return reply;
}

}  // namespace carillon
