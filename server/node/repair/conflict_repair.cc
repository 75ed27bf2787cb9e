#include "server/node/repair/conflict_repair.h"

#include <algorithm>
#include <utility>

namespace carillon {

void ConflictRepair::Hear(const std::string& bucket, const ChunkKey& key, Outbox* out) {
  const SecondName name(bucket, key.epoch, key.dc);
  if (state_ != State::kIdle && name == name_ && work_.keys.contains(key)) return;
  if (keys_ >= kMaxKeys) return;
  auto [second, fresh] = seconds_.try_emplace(name);
  if (fresh) second->second.due = out->scene().time.now;
  if (second->second.keys.insert(key).second) ++keys_;
  if (state_ == State::kIdle) Next(out);
}

void ConflictRepair::Next(Outbox* out) {
  const ClusterState& state = *out->scene().state;
  state_ = State::kIdle;
  if (out->scene().self == kNoMember) return;
  std::erase_if(seconds_, [&](const auto& second) {
    const bool is_gone = state.FindBucket(std::get<0>(second.first)) == nullptr;
    if (is_gone) keys_ -= second.second.keys.size();
    return is_gone;
  });
  const auto first =
      std::min_element(seconds_.begin(), seconds_.end(),
                       [](const auto& a, const auto& b) { return a.second.due < b.second.due; });
  if (first == seconds_.end()) return;
  if (first->second.due > out->scene().time.now) return out->WakeAt(first->second.due);
  name_ = first->first;
  work_ = std::move(first->second);
  seconds_.erase(first);
  keys_ -= work_.keys.size();
  const auto& [bucket, epoch, dc] = name_;
  state_ = State::kScanning;
  manifests_.Start(bucket, {.first = epoch, .limit = Epoch(epoch.value() + 1)}, dc,
                   kMaxListedChunks, out);
  HandleScanned(out);
}

// Looks at the keys under way again. Keys of that second that were heard of meanwhile wait with
// them.
void ConflictRepair::Postpone(Duration pause, bool undecided, Outbox* out) {
  Work& later = seconds_[name_];
  const std::size_t before = later.keys.size();
  later.keys.merge(work_.keys);
  keys_ += later.keys.size() - before;
  later.due = out->scene().time.now + pause;
  later.was_undecided = undecided;
}

void ConflictRepair::HandleScanned(Outbox* out) {
  if (state_ != State::kScanning || !manifests_.done()) return;
  if (manifests_.stale_ring() || !manifests_.status().ok() || manifests_.partial()) {
    Postpone(kRetryAfter, work_.was_undecided, out);
    return Next(out);
  }
  std::vector<ChunkInfo> chunks;
  committed_.clear();
  for (Second& second : manifests_.TakeSeconds()) {
    for (ChunkInfo& chunk : second.chunks) {
      if (work_.keys.erase(chunk.key) == 0) continue;
      committed_.insert(chunk.key);
      chunks.push_back(std::move(chunk));
    }
  }
  if (!work_.keys.empty() && !work_.was_undecided) {
    Postpone(kUndecidedFor, /*undecided=*/true, out);
    work_.keys.clear();
  }
  // No chunk is empty: whatever homes have is other bytes than these.
  for (const ChunkKey& key : work_.keys) chunks.push_back({.key = key});
  work_.keys.insert(committed_.begin(), committed_.end());
  if (chunks.empty()) return Next(out);
  state_ = State::kAsking;
  stats_.Start(std::get<0>(name_), std::move(chunks), StatRounds::Scope::kHolders, out);
}

// The bytes that win where nothing is committed; nullopt: that cannot be said yet.
std::optional<ChunkFound> ConflictRepair::ChosenOf(std::size_t chunk) const {
  const std::vector<MemberIndex> homes = stats_.Homes(chunk);
  std::map<std::pair<std::uint32_t, std::uint32_t>, std::size_t> votes;  // by crc, size
  std::size_t answers = 0;
  for (const auto& [member, found] : stats_.Others(chunk)) {
    if (std::find(homes.begin(), homes.end(), member) == homes.end()) continue;
    ++votes[{found.value_crc, found.value_bytes}];
    ++answers;
  }
  for (const auto& [value, count] : votes) {
    if (count > homes.size() / 2) {
      return ChunkFound{.value_bytes = value.second, .value_crc = value.first};
    }
  }
  if (votes.empty() || answers < homes.size()) return std::nullopt;
  const auto& least = votes.begin()->first;
  return ChunkFound{.value_bytes = least.second, .value_crc = least.first};
}

void ConflictRepair::HandleAsked(Outbox* out) {
  if (state_ != State::kAsking || !(stats_.stale_ring() || stats_.idle())) return;
  std::vector<ChunkRepairs::Order> orders;
  for (std::size_t i = 0; i < stats_.chunks().size() && !stats_.stale_ring(); ++i) {
    ChunkRepairs::Order order{.id = i, .info = stats_.chunks()[i], .replaces = true};
    if (committed_.contains(order.info.key)) {
      order.from = stats_.Having(i);
      order.to = stats_.HomesDiffering(i);
    } else if (const auto chosen = ChosenOf(i)) {
      order.info.value_bytes = chosen->value_bytes;
      order.info.value_crc = chosen->value_crc;
      order.to = stats_.HomesDiffering(i);
      for (const auto& [member, found] : stats_.Others(i)) {
        if (found.value_crc != chosen->value_crc || found.value_bytes != chosen->value_bytes) {
          continue;
        }
        order.from.push_back(member);
        std::erase(order.to, member);
      }
    }
    if (!order.from.empty() && !order.to.empty()) orders.push_back(std::move(order));
  }
  state_ = State::kRepairing;
  repairs_.Add(std::get<0>(name_), std::move(orders), out);
  HandleRepaired(out);
}

void ConflictRepair::HandleRepaired(Outbox* out) {
  if (state_ != State::kRepairing || !repairs_.done()) return;
  for (const ChunkRepairs::Result& result : repairs_.TakeResults()) {
    repaired_ += result.status.ok() ? 1 : 0;
  }
  Next(out);
}

void ConflictRepair::Handle(ScanDone done, Outbox* out) {
  if (state_ != State::kScanning) return;
  manifests_.Handle(std::move(done), out);
  HandleScanned(out);
}

void ConflictRepair::Handle(StatDone done, Outbox* out) {
  if (state_ != State::kAsking) return;
  stats_.Handle(std::move(done), out);
  HandleAsked(out);
}

void ConflictRepair::Handle(ReadDone done, Outbox* out) {
  repairs_.Handle(std::move(done), out);
  HandleRepaired(out);
}

void ConflictRepair::Handle(const WriteDone& done, Outbox* out) {
  repairs_.Handle(done, out);
  HandleRepaired(out);
}

void ConflictRepair::HandleTime(Outbox* out) {
  if (state_ == State::kIdle) return Next(out);
  if (state_ == State::kScanning) {
    manifests_.HandleTime(out);
    return HandleScanned(out);
  }
  if (state_ != State::kAsking) return;
  stats_.HandleTime(out);
  HandleAsked(out);
}

void ConflictRepair::HandleNewState(Outbox* out) {
  if (state_ == State::kIdle) return;
  Postpone(kRetryAfter, work_.was_undecided, out);
  manifests_ = ManifestReads();
  stats_ = StatRounds();
  repairs_ = ChunkRepairs();
  Next(out);
}

}  // namespace carillon
